// Changes of views and materialized views.
#include <algorithm>

#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/dependents.h"
#include "sql/catalog/deparse/definition_forms.h"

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

Status CatalogTxnImpl::Run(const runtime::Context& context, const ViewCommandPtr& command, DdlResult& result) {
  if (!catalog_.has_names()) {
    return Status(Code::kFailedPrecondition, "55000", "views have to wait until every node runs this release")
        .WithHint("A node of an older release would take them for tables.");
  }
  return std::visit([&](const auto& what) { return Run(context, what, result); }, command->what);
}

Status CatalogTxnImpl::ReplaceView(const runtime::Context& context, const TablePtr& before,
                                   const CreateViewCommand& command) {
  if (!before->is_view()) return {Code::kInvalidArgument, "42809", "\"" + before->name() + "\" is not a view"};
  RETURN_IF_ERROR(CheckOwner(context, *before));
  RETURN_IF_ERROR(CheckColumns(before->descriptor, command.descriptor));
  TableDescriptor after = before->descriptor;
  after.view = command.descriptor.view;
  after.options = command.descriptor.options;
  ReadViewOptions(after);
  for (size_t i = after.columns.size(); i < command.descriptor.columns.size(); ++i)
    after.columns.push_back(command.descriptor.columns[i]);
  after.next_column_id = command.descriptor.next_column_id;
  RETURN_IF_ERROR(NoteNeeds(context, before->id(), command));
  if (after.columns.size() > before->columns().size() && catalog_.has_definition_ids())
    RETURN_IF_ERROR(Definitions(*this, context).KeepMeanings(*before, after));
  return Replace(context, before, std::move(after)).status();
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const CreateViewCommand& command, DdlResult& result) {
  bool becomes_temporary = false;  // as what it reads
  for (const Dependency& need : command.needs) {
    ASSIGN_OR_RETURN(const TablePtr needed, LoadById(context, need.needed));
    if (needed && needed->descriptor.temporary) becomes_temporary = !IsTemporary(command.schema);
  }
  if (becomes_temporary && command.descriptor.kind == RelationKind::kMaterializedView)
    return {Code::kUnimplemented, "0A000", "materialized views must not use temporary tables or views"};
  if (becomes_temporary && !command.schema.empty())
    return {Code::kInvalidArgument, "42P16", "cannot create temporary relation in non-temporary schema"};
  if (becomes_temporary)
    result.notices.push_back({"NOTICE", "00000", "view \"" + command.descriptor.name + "\" will be a temporary view"});
  ASSIGN_OR_RETURN(const std::string schema,
                   SchemaForCreation(context, becomes_temporary ? "pg_temp" : command.schema));
  const std::string& name = command.descriptor.name;
  ASSIGN_OR_RETURN(const NamespaceRecord existing, FindRelation(context, schema, name));
  if (existing.id && command.replace && !existing.table) {
    ASSIGN_OR_RETURN(const TablePtr before, LoadFrom(context, schema, name));
    if (before) return ReplaceView(context, before, command);
  }
  if (existing.id) {
    const std::string taken = "relation \"" + name + "\" already exists";
    if (!command.if_not_exists) return {Code::kAlreadyExists, "42P07", taken};
    result.notices.push_back(Skipping("42P07", taken));
    result.skipped = true;
    return OkStatus();
  }
  TableDescriptor descriptor = command.descriptor;
  ASSIGN_OR_RETURN(descriptor.id, NewId(context));
  descriptor.schema = SchemaIdOf(schema);
  descriptor.storage = descriptor.id;
  ReadViewOptions(descriptor);
  ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
  if (descriptor.kind == RelationKind::kMaterializedView) descriptor.collation = access->CollationOf(database_);
  RETURN_IF_ERROR(GiveOwner(context, role_, descriptor));
  drained_.emplace_back(descriptor.id, Timestamp());
  RETURN_IF_ERROR(NoteNeeds(context, descriptor.id, command));
  ASSIGN_OR_RETURN(result.made, Publish(context, nullptr, std::move(descriptor), Storage::kEmpty));
  return OkStatus();
}

StatusOr<TablePtr> CatalogTxnImpl::FindView(const runtime::Context& context, const TableName& name, bool materialized,
                                            bool if_exists, DdlResult& result) {
  const auto kind = materialized ? RelationKind::kMaterializedView : RelationKind::kView;
  ASSIGN_OR_RETURN(TablePtr table, LoadForChange(context, name));
  const Status other_kind(Code::kInvalidArgument, "42809", "\"" + name.name + "\" is not a " + ViewKind(materialized));
  if (table && table->descriptor.kind == kind) return table;
  if (table) return other_kind.WithHint(HintToDrop(*table));
  ASSIGN_OR_RETURN(const FoundIndex index, FindIndexForChange(context, name));
  if (index.table) return other_kind.WithHint("Use DROP INDEX to remove an index.");
  ASSIGN_OR_RETURN(const bool is_skipped, SkipsSchema(name, if_exists, result));
  if (is_skipped) return TablePtr();
  const std::string message = ViewKind(materialized) + " \"" + name.name + "\" does not exist";
  if (!if_exists) return Status(Code::kNotFound, "42P01", message);
  result.notices.push_back(Skipping("00000", message));
  return TablePtr();
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const DropViewsCommand& command, DdlResult& result) {
  std::vector<TablePtr> views;
  for (const TableName& name : command.views) {
    ASSIGN_OR_RETURN(const TablePtr view, FindView(context, name, command.materialized, command.if_exists, result));
    if (!view) continue;
    RETURN_IF_ERROR(CheckMayDrop(context, *view));
    const auto is_it = [&](const TablePtr& other) { return other->id() == view->id(); };
    if (std::none_of(views.begin(), views.end(), is_it)) views.push_back(view);
  }
  for (const TablePtr& view : views) RETURN_IF_ERROR(LockOut(context, *view));
  if (views.empty()) return OkStatus();
  Dependents dependents(*this, context, command.cascade);
  RETURN_IF_ERROR(dependents.AddOfRelations(views));
  const std::string object = views.size() > 1 ? std::string(kManyObjects) : Described(context, *views[0]);
  RETURN_IF_ERROR(dependents.Drop(object, result));
  for (const TablePtr& view : views) RETURN_IF_ERROR(Drop(context, view));
  return OkStatus();
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const AlterViewCommand& command, DdlResult& result) {
  const auto kind = command.materialized ? RelationKind::kMaterializedView : RelationKind::kView;
  ASSIGN_OR_RETURN(const TablePtr view, LoadForChange(context, command.view));
  if (!view) {
    if (!command.if_exists) return NoTable(command.view);
    result.notices.push_back(Skipping("00000", "relation \"" + command.view.name + "\" does not exist"));
    return OkStatus();
  }
  if (view->descriptor.kind != kind)
    return {Code::kInvalidArgument, "42809", "\"" + view->name() + "\" is not a " + ViewKind(command.materialized)};
  const TableName name{view->schema_name, view->name()};
  if (!command.new_name.empty())
    return Run(context, RenameCommand{.table = name, .column = command.column, .new_name = command.new_name}, result);
  if (command.owner)
    return Run(context, AlterTableCommand{.table = name, .actions = {SetOwnerCommand{*command.owner}}}, result);
  RETURN_IF_ERROR(CheckOwner(context, *view));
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
  return Replace(context, view, std::move(after)).status();
}

// Whoever reads the view goes on: it is used, and not locked.
Status CatalogTxnImpl::CheckConcurrentRefresh(const runtime::Context& context, const TableName& name,
                                              DdlResult& result) {
  ASSIGN_OR_RETURN(const TableUse use, FindTable(context, name.schema, name.name));
  if (!use.table) return NoTable(name);
  const Table& view = *use.table;
  if (view.descriptor.kind != RelationKind::kMaterializedView)
    return {Code::kUnimplemented, "0A000", "\"" + view.name() + "\" is not a materialized view"};
  RETURN_IF_ERROR(CheckOwner(context, view));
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
  result.made = use.table;
  return OkStatus();
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const RefreshViewCommand& command, DdlResult& result) {
  if (command.concurrently) return CheckConcurrentRefresh(context, command.view, result);
  ASSIGN_OR_RETURN(const TablePtr view, LoadForChange(context, command.view));
  if (!view) return NoTable(command.view);
  if (view->descriptor.kind != RelationKind::kMaterializedView)
    return {Code::kUnimplemented, "0A000", "\"" + view->name() + "\" is not a materialized view"};
  RETURN_IF_ERROR(CheckOwner(context, *view));
  RETURN_IF_ERROR(LockOut(context, *view));
  TableDescriptor after = view->descriptor;
  ++after.version;
  after.rows_since = {};
  after.view.awaits_refresh = !command.with_data;
  ASSIGN_OR_RETURN(after.storage, NewId(context));
  ASSIGN_OR_RETURN(result.made, Publish(context, view, std::move(after), Storage::kEmpty));
  return OkStatus();
}

}  // namespace orrery::sql
