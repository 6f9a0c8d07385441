// PolicyDdl runs CREATE, ALTER and DROP POLICY. Policies are part of their table's descriptor. An instance serves one
// command, in one task.
#pragma once

#include <utility>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/access/role_resolver.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

struct ChangePolicy;
struct DropPolicy;
struct ParsedRoleName;

struct ParsedTableName;

class PolicyDdl {
 public:
  PolicyDdl(const DdlContext& ddl, AccessPtr access) : ddl_(ddl), access_(std::move(access)) {}

  Status Run(const ChangePolicy& statement);
  Status Run(const DropPolicy& statement);

 private:
  StatusOr<TablePtr> TableOfPolicy(const ParsedTableName& name);
  StatusOr<std::vector<RoleId>> RolesOfPolicy(const std::vector<ParsedRoleName>& names);

  const DdlContext ddl_;
  const AccessPtr access_;
  const RoleResolver roles_{*access_, ddl_.scope.role()};
  const DescriptorWriter writer_{ddl_};
};

}  // namespace orrery::sql
