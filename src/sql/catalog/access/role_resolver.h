// RoleResolver resolves the role names in a statement on behalf of the current role. It does no I/O and is immutable.
// `access` must outlive it.
#pragma once

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"

namespace orrery::sql {

struct ParsedRoleName;

class RoleResolver {
 public:
  RoleResolver(const Access& access, RoleId current) : access_(access), current_(current) {}

  // PUBLIC resolves to kEverybody. 42704 for an unknown name.
  StatusOr<RoleId> Find(const ParsedRoleName& role) const;
  // 42501 unless the current role is a member of `role`.
  Status CheckMember(RoleId role) const;

 private:
  const Access& access_;
  const RoleId current_;
};

}  // namespace orrery::sql
