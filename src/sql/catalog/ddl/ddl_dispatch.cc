#include "sql/catalog/ddl/ddl_dispatch.h"

#include <type_traits>
#include <variant>

#include "orrery/sql/parser/parsed_grants.h"
#include "orrery/sql/parser/parsed_names.h"
#include "sql/catalog/ddl/alter_table_ddl.h"
#include "sql/catalog/ddl/collation_ddl.h"
#include "sql/catalog/ddl/comment_ddl.h"
#include "sql/catalog/ddl/database_ddl.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/ddl/extension_ddl.h"
#include "sql/catalog/ddl/grant_ddl.h"
#include "sql/catalog/ddl/index_ddl.h"
#include "sql/catalog/ddl/policy_ddl.h"
#include "sql/catalog/ddl/role_ddl.h"
#include "sql/catalog/ddl/schema_ddl.h"
#include "sql/catalog/ddl/sequence_ddl.h"
#include "sql/catalog/ddl/table_ddl.h"
#include "sql/catalog/ddl/type_ddl.h"
#include "sql/catalog/ddl/view_ddl.h"
#include "sql/catalog/partitions/hierarchy_ddl.h"
#include "sql/catalog/partitions/inherited_parts.h"
#include "sql/catalog/replication/replication_ddl.h"
#include "sql/catalog/routines/routine_ddl.h"
#include "sql/catalog/statistics/statistics_objects.h"
#include "sql/catalog/writers/access_writer.h"

namespace orrery::sql {

namespace {

template <class Command, class... Candidates>
constexpr bool kIsOneOf = (std::is_same_v<Command, Candidates> || ...);

template <class Action>
Status DispatchNameAction(const DdlContext& ddl, const NameStatement& statement, const Action& action) {
  if constexpr (kIsOneOf<Action, CreateSchema, DropSchemas, RenameSchema, MoveToSchema>) {
    return SchemaDdl(ddl).Run(action);
  } else if constexpr (kIsOneOf<Action, CreateDatabase, AlterDatabase, RenameDatabase, DropDatabase>) {
    return DatabaseDdl(ddl, statement).Run(action);
  } else if constexpr (kIsOneOf<Action, CreateCollation, AlterCollation, DropCollations>) {
    return CollationDdl(ddl).Run(action);
  } else if constexpr (kIsOneOf<Action, DropExtensions>) {
    return ExtensionDdl(ddl).Run(action);
  } else {
    return CommentDdl(ddl).Run(action);
  }
}

template <class Action>
Status DispatchGrantAction(const DdlContext& ddl, const AccessPtr& access, const Action& action) {
  if constexpr (kIsOneOf<Action, ChangePolicy, DropPolicy>) {
    return PolicyDdl(ddl, access).Run(action);
  } else {
    return GrantDdl(ddl, access).Run(action);
  }
}

Status Dispatch(const DdlContext& ddl, const CreateTableCommand& command) { return TableDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const DropTablesCommand& command) { return TableDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const TruncateTablesCommand& command) { return TableDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const RenameCommand& command) { return TableDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const AlterTableCommand& command) { return AlterTableDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const LinkTablesCommand& command) { return HierarchyDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const DropIndexesCommand& command) { return IndexDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const AlterIndexCommand& command) { return IndexDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const ReindexCommand& command) { return IndexDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const CreateSequenceCommand& command) { return SequenceDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const AlterSequenceCommand& command) { return SequenceDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const DropSequencesCommand& command) { return SequenceDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const RoleStatementPtr& command) { return RoleDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const ViewCommandPtr& command) { return ViewDdl(ddl).Run(command); }
Status Dispatch(const DdlContext& ddl, const TypeCommandPtr& command) { return TypeDdl::Execute(ddl, *command); }
Status Dispatch(const DdlContext& ddl, const StatisticsCommand& command) { return RunStatisticsCommand(ddl, command); }
Status Dispatch(const DdlContext& ddl, const RoutineCommandPtr& command) { return RunRoutineCommand(ddl, *command); }
Status Dispatch(const DdlContext& ddl, const ReplicationStatementPtr& command) {
  return RunReplicationCommand(ddl, *command);
}

Status Dispatch(const DdlContext& ddl, const NameStatementPtr& statement) {
  RETURN_IF_ERROR(ddl.scope.CheckHasNames());
  return std::visit([&](const auto& action) { return DispatchNameAction(ddl, *statement, action); }, statement->action);
}

Status Dispatch(const DdlContext& ddl, const GrantStatementPtr& statement) {
  if (!ddl.scope.catalog().has_access()) RETURN_IF_ERROR(AccessWriter(ddl).FindAccessForChange().status());  // 55000
  ASSIGN_OR_RETURN(const AccessPtr access, ddl.schemas.FindAccess(ddl.context));
  return std::visit([&](const auto& action) { return DispatchGrantAction(ddl, access, action); }, statement->what);
}

}  // namespace

Status DispatchDdl(const DdlContext& ddl, const DdlCommand& command) {
  const size_t change_count = ddl.changes.size();
  RETURN_IF_ERROR(std::visit([&](const auto& one) { return Dispatch(ddl, one); }, command));
  return PropagateToChildren(ddl, change_count);
}

}  // namespace orrery::sql
