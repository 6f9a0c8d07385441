// CREATE VIEW and the other statements about views and materialized views.
#include <algorithm>

#include "orrery/sql/catalog/changeable_views.h"
#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/parser/parsed_views.h"
#include "orrery/sql/parser/parser.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/ddl/storage_parameters.h"
#include "sql/binder/ddl/view_ddl_binder.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/query/table_binder.h"

namespace orrery::sql {

namespace {

BoundDdl ViewDdl(decltype(ViewCommand::what) what) {
  return BoundDdl{std::make_shared<const ViewCommand>(ViewCommand{std::move(what)}), {}};
}

std::vector<TableName> ViewNames(const std::vector<ParsedTableName>& names) {
  std::vector<TableName> out;
  for (const ParsedTableName& name : names) out.push_back({name.schema, name.name});
  return out;
}

// The query of the statement, whose tree nobody else has. A view `name` may be a part of CREATE SCHEMA.
ParsedSelect* QueryOf(const std::vector<ParsedStatement>& statements, const std::string& name) {
  if (statements.size() != 1) return nullptr;
  const auto* views = std::get_if<ViewStatementPtr>(&statements[0].node);
  const auto* const names = std::get_if<NameStatementPtr>(&statements[0].node);
  const auto* const schema = names ? std::get_if<CreateSchema>(&(*names)->action) : nullptr;
  for (size_t i = 0; schema && i < schema->elements.size(); ++i) {
    const auto* const part = std::get_if<ViewStatementPtr>(&schema->elements[i]->node);
    const auto* const view = part ? std::get_if<CreateView>(&(*part)->what) : nullptr;
    if (view && view->view.name == name) views = part;
  }
  if (!views) return nullptr;
  if (const auto* view = std::get_if<CreateView>(&(*views)->what)) return view->query.get();
  const auto* const table = std::get_if<CreateTableAs>(&(*views)->what);
  return table ? table->query.get() : nullptr;
}

}  // namespace

// Bound once more, for the notes: the statement's own tree stays as it is.
Status ViewDdlBinder::Keep(const ParsedStatement& statement, CreateViewCommand& command) {
  ASSIGN_OR_RETURN(const std::vector<ParsedStatement> again, Parse(statement.text(), {}, statement.dialect));
  ParsedSelect* const query = QueryOf(again, command.descriptor.name);
  if (!query) return InternalError("the query of a view is not found again");
  TableDescriptor& view = command.descriptor;
  QueryNotes notes;
  context_.mode().notes = &notes;
  context_.mode().places = context_.mode().folds = false;
  const Status bound = queries_.Select(*query, nullptr, Unknowns::kToText).status();
  context_.mode().notes = nullptr;
  RETURN_IF_ERROR(bound);
  RETURN_IF_ERROR(notes.WriteInto(*query));
  auto stored =
      WriteStoredQuery(*query, LookupIn(context_.runtime_context(), context_.options().catalog), QueryForm::kIds);
  if (!stored.ok() && stored.status().code() == Code::kNotFound)
    return UnsupportedError("a part of this query in a view");
  ASSIGN_OR_RETURN(view.view.query_sql, std::move(stored));
  command.needs = notes.Needs();
  // What has been written has to mean the same.
  const Table read{.descriptor = view};
  const auto output = queries_.ViewOutput(read, {});
  if (output.ok() && output->result.size() == size_t(std::count_if(view.columns.begin(), view.columns.end(),
                                                                   [](const auto& column) { return !column.hidden; })))
    return OkStatus();
  if (!output.ok() && output.status().code() != Code::kInvalidArgument && output.status().code() != Code::kInternal &&
      output.status().code() != Code::kNotFound)
    return output.status();
  return UnsupportedError("a part of this query in a view");
}

StatusOr<std::vector<std::string>> ViewDdlBinder::ViewOptions(const std::vector<ParsedOption>& options) const {
  std::vector<std::string> out;
  for (const ParsedOption& option : options) {
    const bool is_switch = option.name == "security_barrier" || option.name == "security_invoker";
    if (option.name == "check_option") {
      if (option.value != "local" && option.value != "cascaded")
        return context_.Error("22023", "invalid value for enum option \"check_option\": " + option.value)
            .WithDetail("Valid values are \"local\" and \"cascaded\".");
    } else if (!is_switch) {
      return context_.Error("22023", "unrecognized parameter \"" + option.name + "\"");
    }
    const std::string value = option.has_value ? option.value : "true";
    static constexpr std::string_view kSwitches[] = {"true", "false", "on", "off", "yes", "no", "1", "0"};
    if (is_switch && std::find(std::begin(kSwitches), std::end(kSwitches), value) == std::end(kSwitches))
      return context_.Error("22023", "invalid value for boolean option \"" + option.name + "\": " + value);
    out.push_back(option.name + "=" + value);
  }
  return out;
}

namespace {
bool ChangesData(const ParsedSelect& query) {
  return std::any_of(query.ctes.begin(), query.ctes.end(), [](const ParsedCte& cte) { return cte.change != nullptr; });
}
}  // namespace

StatusOr<BoundDdl> ViewDdlBinder::View(const CreateView& create, const ParsedStatement& statement) {
  if (ChangesData(*create.query))
    return context_.Error("0A000", "views must not contain data-modifying statements in WITH");
  context_.mode().keeps = true;
  ASSIGN_OR_RETURN(const Output output, queries_.Select(*create.query, nullptr, Unknowns::kToText));
  if (create.columns.size() > output.result.size())
    return context_.Error("42601", "CREATE VIEW specifies more column names than columns");
  CreateViewCommand command;
  command.schema = create.view.schema;
  command.replace = create.replace;
  command.descriptor.name = create.view.name;
  command.descriptor.kind = RelationKind::kView;
  ASSIGN_OR_RETURN(command.descriptor.options, ViewOptions(create.options));
  if (create.check != 0)
    command.descriptor.options.push_back(create.check == 'l' ? "check_option=local" : "check_option=cascaded");
  RETURN_IF_ERROR(AddResultColumns(output.result, create.columns, command.descriptor));
  RETURN_IF_ERROR(Keep(statement, command));
  const bool is_checked = std::any_of(command.descriptor.options.begin(), command.descriptor.options.end(),
                                      [](const std::string& option) { return option.starts_with("check_option="); });
  if (!is_checked) return ViewDdl(std::move(command));
  ASSIGN_OR_RETURN(const ParsedSelectPtr kept, ParseQuery(command.descriptor.view.query_sql));
  const std::string_view hindrance = HindranceTo(*kept, context_.options().functions, [this](const ParsedExpr& call) {
    return functions_.ReturnsSet(call.names.back());
  });
  if (hindrance.empty()) return ViewDdl(std::move(command));
  return context_.Error("0A000", "WITH CHECK OPTION is supported only on automatically updatable views")
      .WithHint(hindrance);
}

StatusOr<BoundDdl> ViewDdlBinder::MaterializedView(const CreateTableAs& create, const ParsedStatement& statement) {
  if (ChangesData(*create.query))
    return context_.Error("0A000", "materialized views must not use data-modifying statements in WITH");
  context_.mode().keeps = true;
  ASSIGN_OR_RETURN(const Output output, queries_.Select(*create.query, nullptr, Unknowns::kToText));
  if (create.columns.size() > output.result.size())
    return context_.Error("42601", "too many column names were specified");
  CreateViewCommand command;
  command.schema = create.table.schema;
  command.if_not_exists = create.if_not_exists;
  command.descriptor.name = create.table.name;
  command.descriptor.kind = RelationKind::kMaterializedView;
  command.descriptor.view.awaits_refresh = !create.with_data;
  ASSIGN_OR_RETURN(command.descriptor.options, ReadStorageParameters(create.options));
  RETURN_IF_ERROR(AddResultColumns(output.result, create.columns, command.descriptor));
  RETURN_IF_ERROR(Keep(statement, command));
  AddRowId(command.descriptor);
  return ViewDdl(std::move(command));
}

StatusOr<BoundDdl> ViewDdlBinder::Alter(const AlterView& alter) const {
  AlterViewCommand command{.view = {alter.view.schema, alter.view.name},
                           .materialized = alter.materialized,
                           .if_exists = alter.if_exists,
                           .column = alter.column,
                           .new_name = alter.new_name,
                           .owner = alter.owner};
  ASSIGN_OR_RETURN(command.set, alter.materialized ? ReadStorageParameters(alter.set) : ViewOptions(alter.set));
  for (const ParsedOption& option : alter.reset) command.reset.push_back(option.name);
  return ViewDdl(std::move(command));
}

// A DELETE of all rows of a materialized view: new ones follow.
StatusOr<BoundDdl> ViewDdlBinder::NoRowsOf(const TablePtr& view) {
  Scope scope;
  ASSIGN_OR_RETURN(const RelationPtr scan, tables_.ScanOf(view, view->name(), 0, scope));
  scan->lock = {RowLock::kUpdate, RowWait::kBlock};
  BoundDelete deletion;
  deletion.table = view;
  deletion.input = scan;
  for (const RelationColumn& column : scan->columns) deletion.old_row.push_back(column.id);
  ASSIGN_OR_RETURN(deletion.rules, rows_.RowRules(view, deletion.old_row, RowBinder::RowChange::kDelete));
  auto rows = std::make_shared<BoundStatement>();
  rows->command = "DELETE";
  rows->node = std::move(deletion);
  rows->uses = std::move(context_.uses());
  rows->cacheable = false;
  BoundDdl out;
  out.rows = std::move(rows);
  return out;
}

StatusOr<std::optional<BoundDdl>> ViewDdlBinder::Refresh(const RefreshView& refresh, SchemaSteps& steps, int step) {
  const TableName name{refresh.view.schema, refresh.view.name};
  if (refresh.concurrently && !refresh.with_data)
    return context_.Error("42601", "CONCURRENTLY and WITH NO DATA options cannot be used together");
  const int last = !refresh.with_data ? 0 : refresh.concurrently ? 2 : 1;
  if (step > last) return std::optional<BoundDdl>();
  if (step == 0) return std::optional(ViewDdl(RefreshViewCommand{name, refresh.with_data, refresh.concurrently}));
  if (step < last) {
    ASSIGN_OR_RETURN(BoundDdl rows, NoRowsOf(steps.made));
    return std::optional(std::move(rows));
  }
  ASSIGN_OR_RETURN(Output output, queries_.ViewOutput(*steps.made, {}));
  ASSIGN_OR_RETURN(BoundDdl rows, RowsOf(std::move(output), steps.made));
  return std::optional(std::move(rows));
}

StatusOr<std::optional<BoundDdl>> ViewDdlBinder::ViewStep(const ParsedStatement& statement, SchemaSteps& steps) {
  const ViewStatement& view = *std::get<ViewStatementPtr>(statement.node);
  const int step = steps.next++;
  const auto only = [&](StatusOr<BoundDdl> ddl) -> StatusOr<std::optional<BoundDdl>> {
    if (!ddl.ok()) return ddl.status();
    return std::optional(std::move(*ddl));
  };
  if (const auto* refresh = std::get_if<RefreshView>(&view.what)) return Refresh(*refresh, steps, step);
  if (const auto* create = std::get_if<CreateTableAs>(&view.what)) {
    if (step > 1 || (step == 1 && !create->with_data)) return std::optional<BoundDdl>();
    if (create->materialized_view && step == 0) return only(MaterializedView(*create, statement));
    queries_.set_top_ctes(&create->query->ctes);
    if (step == 0) return only(TableAs(*create));
    ASSIGN_OR_RETURN(Output output, create->materialized_view
                                        ? queries_.ViewOutput(*steps.made, {})
                                        : queries_.Select(*create->query, nullptr, Unknowns::kToText));
    return only(RowsOf(std::move(output), steps.made));
  }
  if (step > 0) return std::optional<BoundDdl>();
  if (const auto* create = std::get_if<CreateView>(&view.what)) return only(View(*create, statement));
  if (const auto* alter = std::get_if<AlterView>(&view.what)) return only(Alter(*alter));
  const auto& drop = std::get<DropViews>(view.what);
  return only(ViewDdl(DropViewsCommand{ViewNames(drop.views), drop.materialized, drop.if_exists, drop.cascade}));
}

}  // namespace orrery::sql
