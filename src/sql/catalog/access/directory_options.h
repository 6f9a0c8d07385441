// The options of the authentication methods ldap and oidc (docs/design/directories.md). Pure.
#pragma once

#include <string>

#include "orrery/sql/catalog/authentication_rules.h"

namespace orrery::sql {

// Empty if they are valid, or if the rule has another method.
std::string FaultOfDirectoryOptions(const AuthenticationRule& rule);

}  // namespace orrery::sql
