// ViewDdl creates, alters, refreshes and drops views and materialized views. An instance serves one command, in one
// task.
#pragma once

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/ddl/sequence_ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

struct AlterViewCommand;
struct CreateViewCommand;
struct DropViewsCommand;
struct RefreshViewCommand;
struct UpgradeDefinitionsCommand;

class ViewDdl {
 public:
  explicit ViewDdl(const DdlContext& ddl) : ddl_(ddl) {}

  Status Run(const ViewCommandPtr& command);
  Status Run(const CreateViewCommand& command);
  Status Run(const DropViewsCommand& command);
  Status Run(const AlterViewCommand& command);
  Status Run(const RefreshViewCommand& command);
  Status Run(const UpgradeDefinitionsCommand& command);

 private:
  Status ReplaceView(const TablePtr& before, const CreateViewCommand& command);
  // Null, with a notice, if IF EXISTS skips the name. 42P01, 42809.
  StatusOr<TablePtr> FindView(const TableName& name, bool materialized, bool if_exists);
  Status CheckConcurrentRefresh(const TableName& name);

  const DdlContext ddl_;
  const DescriptorWriter writer_{ddl_};
};

}  // namespace orrery::sql
