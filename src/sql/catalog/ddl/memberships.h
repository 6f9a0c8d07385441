// GRANT and REVOKE of roles. Pure functions.
//
// Under PostgreSQL 15 a role has one membership in another, which a holder of CREATEROLE may change. Under 17 it has
// one from each grantor, who must hold the ADMIN option for as long as the grant exists. Roles belong to the cluster,
// so each set of rules also meets the grants that the other has made.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/parser/parsed_roles.h"

namespace orrery::sql {

struct MembershipChange {
  RoleId role = 0;
  std::vector<RoleId> members = {};
  std::optional<RoleId> grantor = {};  // GRANTED BY
  bool revokes = false;
  bool cascade = false;
  MembershipOptions options = {};
};

struct MembershipActor {
  RoleId role = 0;
  Dialect dialect = Dialect::k15;
};

// Adds notices to `result`.
StatusOr<AccessPtr> ChangeMemberships(const AccessPtr& access, MembershipActor actor, const MembershipChange& change,
                                      DdlResult& result);

// ALTER ROLE … INHERIT. Under PostgreSQL 17 it affects only later grants.
void SetInheritAttribute(RoleDescriptor& role, bool inherits, Dialect dialect);

// The memberships that the role has granted, as the DETAIL of DROP ROLE lists them.
std::vector<std::string> DescribeGrantsBy(const Access& access, RoleId grantor);
AccessPtr WithoutGrantsBy(const AccessPtr& access, RoleId grantor);

// Whether a node before cluster version 26 would misread a membership.
bool HasLaterMemberships(const Access& access);

}  // namespace orrery::sql
