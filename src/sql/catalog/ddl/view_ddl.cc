#include "sql/catalog/ddl/view_ddl.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/catalog/ddl/alter_table_ddl.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/table_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/deparse/definition_forms.h"
#include "sql/catalog/dependencies/drop_objects.h"
#include "sql/catalog/records.h"
#include "sql/catalog/txn/descriptor_lookup.h"
#include "sql/catalog/writers/dependency_graph.h"
#include "sql/catalog/writers/descriptor_writer.h"
#include "sql/catalog/writers/residency.h"
#include "sql/catalog/writers/schema_locks.h"

namespace orrery::sql {

namespace {

std::string ViewKind(bool materialized) { return materialized ? "materialized view" : "view"; }

Status NotReplaceable(const std::string& message) { return {Code::kInvalidArgument, "42P16", message}; }

// CREATE OR REPLACE VIEW may add columns and change nothing of those that are there.
Status CheckColumns(const TableDescriptor& before, const TableDescriptor& after) {
  if (after.columns.size() < before.columns.size()) return NotReplaceable("cannot drop columns from view");
  for (size_t i = 0; i < before.columns.size(); ++i) {
    const ColumnDescriptor& old = before.columns[i];
    const ColumnDescriptor& now = after.columns[i];
    if (old.name != now.name) {
      return NotReplaceable("cannot change name of view column \"" + old.name + "\" to \"" + now.name + "\"")
          .WithHint("Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.");
    }
    if (old.full_type() != now.full_type()) {
      return NotReplaceable("cannot change data type of view column \"" + old.name + "\" from " +
                            FormatType(old.full_type()) + " to " + FormatType(now.full_type()));
    }
  }
  return OkStatus();
}

// "security_barrier=true" as the view's own fields.
void ReadViewOptions(TableDescriptor& view) {
  const auto is_on = [&](std::string_view name) {
    for (const std::string& option : view.options) {
      if (!option.starts_with(name) || option.size() <= name.size() || option[name.size()] != '=') continue;
      const std::string_view value = std::string_view(option).substr(name.size() + 1);
      return value == "true" || value == "on" || value == "1" || value == "yes";
    }
    return false;
  };
  view.view.security_barrier = is_on("security_barrier");
  view.view.security_invoker = is_on("security_invoker");
  view.view.check = ViewDescriptor::Check::kNone;
  for (const std::string& option : view.options) {
    if (option == "check_option=local") view.view.check = ViewDescriptor::Check::kLocal;
    if (option == "check_option=cascaded") view.view.check = ViewDescriptor::Check::kCascaded;
  }
}

}  // namespace

Status ViewDdl::Run(const ViewCommandPtr& command) {
  if (!ddl_.scope.catalog().has_names()) {
    return Status(Code::kFailedPrecondition, "55000", "views have to wait until every node runs this release")
        .WithHint("A node of an older release would take them for tables.");
  }
  return std::visit([&](const auto& what) { return Run(what); }, command->what);
}

Status ViewDdl::ReplaceView(const TablePtr& before, const CreateViewCommand& command) {
  if (!before->is_view()) return {Code::kInvalidArgument, "42809", "\"" + before->name() + "\" is not a view"};
  RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *before));
  RETURN_IF_ERROR(CheckColumns(before->descriptor, command.descriptor));
  TableDescriptor after = before->descriptor;
  after.view = command.descriptor.view;
  after.options = command.descriptor.options;
  ReadViewOptions(after);
  for (size_t i = after.columns.size(); i < command.descriptor.columns.size(); ++i)
    after.columns.push_back(command.descriptor.columns[i]);
  after.next_column_id = command.descriptor.next_column_id;
  RETURN_IF_ERROR(DependencyGraph(ddl_).NoteNeeds(before->id(), command));
  if (after.columns.size() > before->columns().size() && ddl_.scope.catalog().has_definition_ids())
    RETURN_IF_ERROR(DefinitionForms(ddl_).KeepMeanings(*before, after));
  return writer_.Replace(before, std::move(after)).status();
}

Status ViewDdl::Run(const CreateViewCommand& command) {
  bool becomes_temporary = false;  // as what it reads
  for (const CatalogReader::Dependency& need : command.needs) {
    ASSIGN_OR_RETURN(const TablePtr needed, ddl_.lookup.LoadById(ddl_.context, need.needed));
    if (needed && needed->descriptor.temporary) becomes_temporary = !ddl_.scope.IsTemporary(command.schema);
  }
  if (becomes_temporary && command.descriptor.kind == RelationKind::kMaterializedView)
    return {Code::kUnimplemented, "0A000", "materialized views must not use temporary tables or views"};
  if (becomes_temporary && !command.schema.empty())
    return {Code::kInvalidArgument, "42P16", "cannot create temporary relation in non-temporary schema"};
  if (becomes_temporary)
    ddl_.result.notices.push_back(
        {"NOTICE", "00000", "view \"" + command.descriptor.name + "\" will be a temporary view"});
  ASSIGN_OR_RETURN(const std::string schema,
                   SchemaLocks(ddl_).SchemaForCreation(becomes_temporary ? "pg_temp" : command.schema));
  const std::string& name = command.descriptor.name;
  ASSIGN_OR_RETURN(const NamespaceRecord existing, ddl_.lookup.FindRelation(ddl_.context, schema, name));
  ddl_.result.NoteReused(existing.id, name);
  if (existing.id && command.replace && !existing.table) {
    ASSIGN_OR_RETURN(const TablePtr before, ddl_.lookup.LoadFrom(ddl_.context, schema, name));
    if (before) return ReplaceView(before, command);
  }
  if (existing.id) {
    const std::string taken = "relation \"" + name + "\" already exists";
    if (!command.if_not_exists) return {Code::kAlreadyExists, "42P07", taken};
    ddl_.result.notices.push_back(Skipping("42P07", taken));
    ddl_.result.skipped = true;
    return OkStatus();
  }
  TableDescriptor descriptor = command.descriptor;
  ASSIGN_OR_RETURN(descriptor.id, ddl_.scope.NewId(ddl_.context));
  descriptor.schema = ddl_.schemas.FindSchema(schema);
  descriptor.storage = descriptor.id;
  RETURN_IF_ERROR(PlaceStorage(ddl_, descriptor));
  ReadViewOptions(descriptor);
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  if (descriptor.kind == RelationKind::kMaterializedView)
    descriptor.collation = access->CollationOf(ddl_.scope.database());
  RETURN_IF_ERROR(ddl_.privileges.GiveOwner(ddl_.context, ddl_.scope.role(), descriptor));
  ddl_.changes.NoteCreated(descriptor.id);
  RETURN_IF_ERROR(DependencyGraph(ddl_).NoteNeeds(descriptor.id, command));
  ASSIGN_OR_RETURN(ddl_.result.made, writer_.Publish(nullptr, std::move(descriptor), RowStorage::kEmpty));
  return OkStatus();
}

StatusOr<TablePtr> ViewDdl::FindView(const TableName& name, bool materialized, bool if_exists) {
  const auto kind = materialized ? RelationKind::kMaterializedView : RelationKind::kView;
  ASSIGN_OR_RETURN(TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, name));
  const Status other_kind(Code::kInvalidArgument, "42809", "\"" + name.name + "\" is not a " + ViewKind(materialized));
  if (table && table->descriptor.kind == kind) return table;
  if (table) return other_kind.WithHint(HintToDrop(*table));
  ASSIGN_OR_RETURN(const FoundIndex index, ddl_.lookup.FindIndexForChange(ddl_.context, name));
  if (index.table) return other_kind.WithHint("Use DROP INDEX to remove an index.");
  ASSIGN_OR_RETURN(const bool is_skipped, ddl_.schemas.SkipsSchema(name, if_exists, ddl_.result));
  if (is_skipped) return TablePtr();
  const std::string message = ViewKind(materialized) + " \"" + name.name + "\" does not exist";
  if (!if_exists) return Status(Code::kNotFound, "42P01", message);
  ddl_.result.notices.push_back(Skipping("00000", message));
  return TablePtr();
}

Status ViewDdl::Run(const DropViewsCommand& command) {
  DropRequest request{.cascade = command.cascade};
  for (const TableName& name : command.views) {
    ASSIGN_OR_RETURN(const TablePtr view, FindView(name, command.materialized, command.if_exists));
    if (!view) continue;
    RETURN_IF_ERROR(ddl_.privileges.CheckMayDrop(ddl_.context, *view));
    request.objects.emplace_back(ObjectClass::kRelation, view->id());
  }
  return DropObjects(ddl_, request);
}

Status ViewDdl::Run(const AlterViewCommand& command) {
  const auto kind = command.materialized ? RelationKind::kMaterializedView : RelationKind::kView;
  ASSIGN_OR_RETURN(const TablePtr view, ddl_.lookup.LoadForChange(ddl_.context, command.view));
  if (!view) {
    if (!command.if_exists) return ddl_.schemas.NoTable(command.view);
    ddl_.result.notices.push_back(Skipping("00000", "relation \"" + command.view.name + "\" does not exist"));
    return OkStatus();
  }
  if (view->descriptor.kind != kind)
    return {Code::kInvalidArgument, "42809", "\"" + view->name() + "\" is not a " + ViewKind(command.materialized)};
  const TableName name{view->schema_name, view->name()};
  if (!command.new_name.empty())
    return TableDdl(ddl_).Run(RenameCommand{.table = name, .column = command.column, .new_name = command.new_name});
  if (command.owner)
    return AlterTableDdl(ddl_).Run(AlterTableCommand{.table = name, .actions = {SetOwnerCommand{*command.owner}}});
  RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *view));
  TableDescriptor after = view->descriptor;
  const auto take = [&](std::string_view option) {
    const std::string prefix = std::string(option.substr(0, option.find('='))) + "=";
    std::erase_if(after.options, [&](const std::string& other) { return other.starts_with(prefix); });
  };
  for (const std::string& option : command.reset) take(option);
  for (const std::string& option : command.set) {
    take(option);
    after.options.push_back(option);
  }
  if (view->is_view()) ReadViewOptions(after);
  return writer_.Replace(view, std::move(after)).status();
}

// The statement's lock mode is EXCLUSIVE, which admits readers.
Status ViewDdl::CheckConcurrentRefresh(const TableName& name) {
  ASSIGN_OR_RETURN(const TableUse use, ddl_.scope.catalog().leases().has_lock_modes()
                                           ? ddl_.lookup.FindTableForChange(ddl_.context, name.schema, name.name)
                                           : ddl_.lookup.FindTable(ddl_.context, name.schema, name.name));
  ddl_.scope.txn()->BeginStatement();  // it may have waited for another refresh
  if (!use.table) return ddl_.schemas.NoTable(name);
  const Table& view = *use.table;
  if (view.descriptor.kind != RelationKind::kMaterializedView)
    return {Code::kUnimplemented, "0A000", "\"" + view.name() + "\" is not a materialized view"};
  RETURN_IF_ERROR(ddl_.privileges.CheckMayMaintain(ddl_.context, view));
  if (view.descriptor.view.awaits_refresh) {
    return {Code::kUnimplemented, "0A000", "CONCURRENTLY cannot be used when the materialized view is not populated"};
  }
  const bool has_key = std::any_of(view.indexes.begin() + 1, view.indexes.end(), [](const Table::Index& index) {
    return index.descriptor.unique && index.is_plain();
  });
  if (!has_key) {
    return Status(Code::kFailedPrecondition, "55000",
                  "cannot refresh materialized view \"" + view.schema_name + "." + view.name() + "\" concurrently")
        .WithHint("Create a unique index with no WHERE clause on one or more columns of the materialized view.");
  }
  ddl_.result.made = use.table;
  return OkStatus();
}

Status ViewDdl::Run(const RefreshViewCommand& command) {
  if (command.concurrently) return CheckConcurrentRefresh(command.view);
  ASSIGN_OR_RETURN(const TablePtr view, ddl_.lookup.LoadForChange(ddl_.context, command.view));
  if (!view) return ddl_.schemas.NoTable(command.view);
  if (view->descriptor.kind != RelationKind::kMaterializedView)
    return {Code::kUnimplemented, "0A000", "\"" + view->name() + "\" is not a materialized view"};
  RETURN_IF_ERROR(ddl_.privileges.CheckMayMaintain(ddl_.context, *view));
  RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *view));
  TableDescriptor after = view->descriptor;
  ++after.version;
  after.rows_since = {};
  after.view.awaits_refresh = !command.with_data;
  RETURN_IF_ERROR(RenewStorage(ddl_, after));
  ASSIGN_OR_RETURN(ddl_.result.made, writer_.Publish(view, std::move(after), RowStorage::kEmpty));
  return OkStatus();
}

Status ViewDdl::Run(const UpgradeDefinitionsCommand& command) { return DefinitionForms(ddl_).Run(command); }

}  // namespace orrery::sql
