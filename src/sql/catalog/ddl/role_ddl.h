// RoleDdl runs the statements about roles. RoleChanges computes their effect on the roles; this class applies their
// effect on relations and publishes the result. An instance serves one command, in one task.
#pragma once

#include <vector>

#include "orrery/base/status.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

struct DropRoles;

class RoleChanges;

class RoleDdl {
 public:
  explicit RoleDdl(const DdlContext& ddl) : ddl_(ddl) {}

  Status Run(const RoleStatementPtr& statement);

 private:
  Status DropRoles(const std::vector<RoleId>& roles, RoleChanges& changes);
  Status Reassign(const std::vector<RoleId>& from, RoleId to);
  Status RevokeFromRoles(const std::vector<RoleId>& roles, RoleChanges& changes);

  const DdlContext ddl_;
  const DescriptorWriter writer_{ddl_};
};

}  // namespace orrery::sql
