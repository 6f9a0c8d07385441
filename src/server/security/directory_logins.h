// The authentication methods ldap and oidc (docs/design/directories.md).
#pragma once

#include "orrery/sql/pgwire/gatekeeper.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::server {

// The result checks a password or token, and then grants and revokes the roles that the rule maps to groups. It is
// thread-safe, and `sessions` must outlive its calls.
sql::pgwire::CheckInDirectory NewDirectoryCheck(sql::SessionFactory& sessions,
                                                sql::pgwire::Gatekeeper::FindAccess find_access);

}  // namespace orrery::server
