// The catalogs of PostgreSQL 15 have no columns for the options INHERIT and SET of a membership. Pure.
#pragma once

#include "orrery/base/status.h"

namespace orrery::sql {

class Access;

// Fails with 0A000 if a dump of pg_auth_members in that shape would not restore every membership as it is.
Status CheckMembershipsAreShown(const Access& access);

}  // namespace orrery::sql
