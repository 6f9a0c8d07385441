// Functions in FROM: set-returning ones and any other, ROWS FROM, column definition lists.
#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <utility>

#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/routine_caller.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/user_types.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/collations.h"
#include "sql/binder/expr/domain_rules.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/query/table_forms.h"
#include "sql/binder/routines/sql_functions.h"
#include "sql/binder/stored_types.h"

namespace orrery::sql {

// json_populate_record(NULL::t, …) with t a table: the same as json_to_record(…) with its columns.
StatusOr<TablePtr> QueryBinder::PopulatedTable(const ParsedExpr& call) {
  TablePtr out;
  const bool is_populate =
      call.kind == ParsedExpr::Kind::kFunction && call.names.back().find("_populate_record") != std::string::npos;
  if (!is_populate || call.args.size() < 2 || call.args[0]->kind != ParsedExpr::Kind::kCast ||
      call.args[0]->args[0]->kind != ParsedExpr::Kind::kNull)
    return out;
  const std::vector<std::string>& type = call.args[0]->type.names;
  const std::string schema = type.size() > 1 ? type[type.size() - 2] : "";
  const ExtensionType* const brought = FindExtensionType(type.back());
  const bool is_absent = brought != nullptr && !context_.options().functions.FindFunction(brought->function);
  if (schema == "pg_catalog" || (FindTypeByName(type.back()) && !is_absent)) return out;
  if (schema != kRelationsById) {
    ASSIGN_OR_RETURN(const Oid made, catalog_.MadeType(call.args[0]->type));
    if (made != oid::kInvalid) return out;
  }
  ASSIGN_OR_RETURN(out, catalog_.FindTable({.schema = schema, .name = type.back(), .position = call.position}));
  if (context_.mode().notes) context_.mode().notes->RowType(call.args[0]->type, *out);
  return out;
}

// The functions that one call in FROM stands for: unnest of several arrays is one for each.
StatusOr<std::vector<ExprPtr>> QueryBinder::FunctionCalls(const ParsedExpr& call, const Scope& scope) {
  const ParsedExpr* const outer = std::exchange(context_.nesting().expr, &call);
  const absl::Cleanup restore = [&] { context_.nesting().expr = outer; };
  std::vector<ExprPtr> out;
  const bool is_of_several_arrays = call.names.size() == 1 && call.names[0] == "unnest" && call.args.size() > 1;
  if (call.kind == ParsedExpr::Kind::kFunction && !call.over && !is_of_several_arrays) {
    ASSIGN_OR_RETURN(ExpressionBinder::BoundCall routine, expressions_.ResolveCall(call, scope));
    if (routine.call != nullptr && !routine.call->aggregate) {
      RETURN_IF_ERROR(functions_.NoAggregateSyntax(call));
      const auto rows = std::make_shared<Expr>(*expressions_.RowsOfCall(call, std::move(routine)));
      if (std::ranges::none_of(rows->args, [](const ExprPtr& arg) { return IsCollatable(arg->type.oid); })) {
        ASSIGN_OR_RETURN(rows->type.collation, catalog_.CollationOf(rows->type));
      }
      return std::vector<ExprPtr>{rows};
    }
  }
  if (call.kind != ParsedExpr::Kind::kFunction || !functions_.ReturnsSet(call.names.back()) || call.over) {
    ASSIGN_OR_RETURN(const ExprPtr value, expressions_.Bind(call, scope));
    ASSIGN_OR_RETURN(ExprPtr known, coercer_.KnownType(value));
    out.push_back(std::move(known));
    return out;
  }
  if (call.names.back() == "_pg_expandarray")
    return context_.At(UnsupportedError("_pg_expandarray in FROM"), call.position);
  RETURN_IF_ERROR(functions_.NoAggregateSyntax(call));
  ASSIGN_OR_RETURN(std::vector<ExprPtr> args, expressions_.Arguments(call, scope));
  if (call.names.back() != "unnest" || args.size() < 2) {
    ASSIGN_OR_RETURN(ExprPtr set, functions_.SetFunctionOf(call, std::move(args)));
    out.push_back(std::move(set));
    return out;
  }
  for (ExprPtr& arg : args) {
    ASSIGN_OR_RETURN(ExprPtr set, functions_.SetFunctionOf(call, {std::move(arg)}));
    out.push_back(std::move(set));
  }
  return out;
}

// Where a list of columns may stand at all.
Status QueryBinder::CheckDefinitions(const ParsedFrom& item) const {
  if (!item.defines_all) return OkStatus();
  const ParsedExpr& call = *item.functions[0];
  if (item.functions.size() > 1)
    return context_
        .Error("42601", "ROWS FROM() with multiple functions cannot have a column definition list", call.position)
        .WithHint("Put a separate column definition list for each function inside ROWS FROM().");
  if (call.kind == ParsedExpr::Kind::kFunction && call.names.back() == "unnest" && call.args.size() > 1)
    return context_
        .Error("42601", "UNNEST() with multiple arguments cannot have a column definition list", call.position)
        .WithHint("Use separate UNNEST() calls inside ROWS FROM(), and attach a column definition list to each one.");
  if (item.with_ordinality)
    return context_.Error("42601", "WITH ORDINALITY cannot be used with a column definition list", call.position)
        .WithHint("Put the column definition list inside ROWS FROM().");
  return OkStatus();
}

StatusOr<std::vector<RowColumn>> QueryBinder::DefinedColumns(std::span<const ParsedFrom::Definition> definitions) {
  std::vector<RowColumn> out;
  for (const ParsedFrom::Definition& definition : definitions) {
    ASSIGN_OR_RETURN(Type type, catalog_.ResolveType(definition.type));
    ASSIGN_OR_RETURN(type.collation, catalog_.CollationOf(type));
    if (context_.mode().notes) context_.mode().notes->DefinedTypes(definition.type, type);
    const auto same = [&](const RowColumn& column) { return column.name == definition.name; };
    if (std::any_of(out.begin(), out.end(), same))
      return context_.Error("42701", "column name \"" + definition.name + "\" specified more than once");
    out.push_back({definition.name, type});
  }
  return out;
}

// The columns that a function gives, which AS (a int, b text) says of one that returns records of any kind.
Status QueryBinder::SetColumns(const ParsedExpr& call, std::span<const RowColumn> defined, SetCall& set) {
  const sql::Function* const function = set.kind == SetFunction::kRows ? set.function : nullptr;
  const size_t known = function ? function->outputs.size() : 0;
  const bool is_open = function && function->result == oid::kRecord && known == 0;
  if (is_open && defined.empty())
    return context_.Error("42601", "a column definition list is required for functions returning \"record\"",
                          call.position);
  if (!is_open && !defined.empty())
    return context_.Error("42601",
                          known > 1 ? "a column definition list is redundant for a function with OUT parameters"
                                    : "a column definition list is only allowed for functions returning \"record\"",
                          call.position);
  if (is_open) {
    for (const RowColumn& column : defined) set.outputs.push_back({context_.NewColumn(), column.name, column.type});
    set.args.push_back(MakeConstant({oid::kBytea}, PackColumns(defined)));
  }
  for (size_t i = 0; i < known; ++i) {
    Type type{function->outputs[i].type};
    ASSIGN_OR_RETURN(type.collation, catalog_.CollationOf(type));
    if (known == 1 && type.collation == 0 && IsCollatable(type.oid) && function->rows.routine() != nullptr)
      type.collation = function->rows.routine()->collation;
    set.outputs.push_back({context_.NewColumn(), std::string(function->outputs[i].name), type});
  }
  return OkStatus();
}

// Checks the domains in the columns that functions build from JSON.
StatusOr<RelationPtr> QueryBinder::WithDomainsChecked(RelationPtr relation) {
  std::vector<bool> is_unchecked;
  for (const SetCall& set : relation->sets)
    is_unchecked.insert(is_unchecked.end(), set.outputs.size(), set.function && BuildsUncheckedValues(*set.function));
  is_unchecked.resize(relation->columns.size());
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = relation->columns;
  bool checks = false;
  for (size_t i = 0; i < project->columns.size(); ++i) {
    RelationColumn& column = project->columns[i];
    ExprPtr& value = project->exprs.emplace_back(MakeColumn(column.id, column.type, column.name));
    ASSIGN_OR_RETURN(const ExprPtr checked, is_unchecked[i] ? coercer_.Ruled(value) : StatusOr<ExprPtr>(value));
    if (checked == value) continue;
    auto call = New(Expr::Kind::kFunction, column.type, -1);
    call->function = &AlwaysEvaluated();
    call->args = {checked};
    value = std::move(call);
    column.id = context_.NewColumn();
    checks = true;
  }
  if (!checks) return relation;
  project->inputs = {std::move(relation)};
  return project;
}

// A function that returns a composite type has its fields as columns. A column of a definition list stays whole;
// `is_whole` tells those by position.
RelationPtr QueryBinder::WithFieldsApart(RelationPtr relation, const std::vector<bool>& is_whole) {
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  bool spreads = false;
  for (size_t at = 0; at < relation->columns.size(); ++at) {
    const RelationColumn& column = relation->columns[at];
    const ExprPtr value = MakeColumn(column.id, column.type, column.name);
    const bool is_row = RepresentedAs(column.type.oid) == oid::kRecord && !is_whole[at];
    const UserType* const type = is_row ? FindUserType(BaseTypeOf(column.type.oid)) : nullptr;
    if (!type) {
      project->columns.push_back(column);
      project->exprs.push_back(value);
      continue;
    }
    spreads = true;
    context_.MarkNamesTypes();
    for (size_t i = 0; i < type->fields.size(); ++i) {
      if (type->fields[i].dropped) continue;
      auto field = New(Expr::Kind::kFunction, type->fields[i].type, -1);
      field->function = &RecordField();
      field->args = {value, MakeConstant({oid::kInt4}, Datum::Int(int64_t(i)))};
      project->columns.push_back({context_.NewColumn(), type->fields[i].name, field->type});
      project->exprs.push_back(std::move(field));
    }
  }
  if (!spreads) return relation;
  project->inputs = {std::move(relation)};
  return project;
}

// The names of a function's columns, and which of them are attributes.
void QueryBinder::NoteColumns(const ParsedFrom& item, const Relation& rows, const Table* row_type, size_t first,
                              Scope& scope) {
  std::vector<std::string> names, attributes;
  for (size_t i = first; i < scope.columns.size(); ++i) names.push_back(scope.columns[i].name);
  for (const ExprPtr& expr : rows.exprs) attributes.push_back(StoredAttribute(*expr));
  if (row_type != nullptr) {  // the query depends on those of the table's columns that it reads
    attributes.clear();
    for (const ColumnDescriptor& column : row_type->columns()) {
      if (column.hidden) continue;
      ScopeColumn& output = scope.columns[first + attributes.size()];
      output.table_oid = Oid(row_type->id().value());
      output.number = uint16_t(column.id);
      attributes.push_back(PartName({output.table_oid, column.id}));
    }
  }
  context_.mode().notes->Columns(item, scope.tables.back().alias, std::move(names));
  context_.mode().notes->Attributes(item, std::move(attributes));
}

StatusOr<RelationPtr> QueryBinder::FromTableForm(const ParsedFrom& item, Scope& scope) {
  const ParsedExpr& call = *item.functions[0];
  scope.Enter("functions in FROM");
  ASSIGN_OR_RETURN(Output output, BindTableForm(context_, expressions_, call, scope));
  scope.Enter("FROM");
  const size_t first = scope.columns.size();
  RETURN_IF_ERROR(AddOutput(output, item.alias, call.names.back(), scope));
  if (context_.mode().notes) NoteColumns(item, *output.root, nullptr, first, scope);
  scope.tables.back().unlockable = "a table function";
  return WithPresence(std::move(output.root), scope);
}

StatusOr<RelationPtr> QueryBinder::FromFunction(const ParsedFrom& item, Scope& scope) {
  RETURN_IF_ERROR(CheckDefinitions(item));
  auto relation = std::make_shared<Relation>();
  relation->kind = Relation::Kind::kProjectSet;
  relation->with_ordinality = item.with_ordinality;
  scope.Enter("functions in FROM");
  std::vector<bool> is_whole;
  TablePtr row_type;
  for (size_t i = 0; i < item.functions.size(); ++i) {
    const ParsedExpr& call = *item.functions[i];
    ASSIGN_OR_RETURN(const TablePtr populated, PopulatedTable(call));
    std::vector<RowColumn> defined;
    std::vector<ExprPtr> values;
    if (populated) {
      for (const ColumnDescriptor& column : populated->columns())
        if (!column.hidden) defined.push_back({column.name, column.full_type()});
      if (item.functions.size() == 1 && !populated->virtual_table) row_type = populated;
      std::string name = call.names.back();
      name.replace(name.find("populate"), std::string_view("populate").size(), "to");
      ASSIGN_OR_RETURN(ExprPtr json, expressions_.Bind(*call.args[1], scope));
      ASSIGN_OR_RETURN(ExprPtr set, functions_.RowsOf(name, call, {std::move(json)}));
      values.push_back(std::move(set));
    } else {
      ASSIGN_OR_RETURN(values, FunctionCalls(call, scope));
      if (i < item.definitions.size()) {
        ASSIGN_OR_RETURN(defined, DefinedColumns(item.definitions[i]));
      }
    }
    const std::string name = expressions_.TargetName(call);
    for (const ExprPtr& value : values) {
      SetCall& set = relation->sets.emplace_back();
      const bool is_set = value->kind == Expr::Kind::kSet;
      if (is_set) set.kind = SetFunction(value->index);
      set.function_name = name;
      set.function = is_set ? value->function : nullptr;
      set.args = is_set ? value->args : std::vector<ExprPtr>{value};
      RETURN_IF_ERROR(SetColumns(call, defined, set));
      is_whole.insert(is_whole.end(), set.outputs.size(), true);
      if (!set.outputs.empty()) continue;
      is_whole.push_back(false);
      // A column without a name of its own has that of the only function's alias.
      const bool has_alias = item.functions.size() == 1 && values.size() == 1 && !item.alias.name.empty();
      set.outputs.push_back({context_.NewColumn(), has_alias ? item.alias.name : name, value->type});
    }
  }
  scope.Enter("FROM");
  for (const SetCall& set : relation->sets)
    relation->columns.insert(relation->columns.end(), set.outputs.begin(), set.outputs.end());
  if (item.with_ordinality) relation->columns.push_back({context_.NewColumn(), "ordinality", {oid::kInt8}});
  if (const std::optional<Output> inlined = InlinedFunction(*relation)) {
    RETURN_IF_ERROR(AddOutput(*inlined, item.alias, relation->sets[0].function_name, scope));
    scope.tables.back().unlockable = "a function";
    return WithPresence(inlined->root, scope);
  }
  const bool is_value = relation->columns.size() == 1 && relation->sets[0].outputs.size() == 1 &&
                        item.definitions.empty() && RepresentedAs(relation->columns[0].type.oid) != oid::kRecord;
  const std::string name = relation->sets[0].function_name;
  ASSIGN_OR_RETURN(relation, WithDomainsChecked(std::move(relation)));
  relation = WithFieldsApart(std::move(relation), is_whole);
  Output output{relation, {}};
  for (const RelationColumn& column : relation->columns) output.result.push_back({column.name, column.type, 0, 0});
  const size_t first = scope.columns.size();
  RETURN_IF_ERROR(AddOutput(output, item.alias, name, scope));
  if (context_.mode().notes) NoteColumns(item, *relation, row_type.get(), first, scope);
  scope.tables.back().unlockable = "a function";
  scope.tables.back().is_value = is_value;
  return WithPresence(std::move(relation), scope);
}

std::optional<Output> QueryBinder::InlinedFunction(const Relation& rows) {
  const SetCall& set = rows.sets[0];
  if (rows.sets.size() > 1 || rows.with_ordinality || !set.function || !set.function->rows.routine())
    return std::nullopt;
  return InlineQuery(context_, *set.function->rows.routine(), set.args,
                     [&](const ParsedSelect& query) { return Select(query, nullptr, Unknowns::kToText); });
}

// Null if the running trigger has no transition table of that name.
StatusOr<RelationPtr> QueryBinder::FromTransitionTable(const ParsedFrom& item, Scope& scope) {
  static const sql::Function kRows{.name = "transition_table",
                                   .volatility = Volatility::kStable,
                                   .rows = [](EvalContext& context, std::span<const Datum> args, const EmitRow& emit) {
                                     using Rows = RoutineCaller::TriggerRows;
                                     return context.routines->EmitTriggerRows(
                                         args[0].as_bool() ? Rows::kNewTable : Rows::kOldTable, emit);
                                   }};
  if (context_.variables() == nullptr || !item.table.schema.empty()) return RelationPtr();
  const auto [table, is_new] = context_.variables()->FindTransitionTable(item.table.name);
  if (table == nullptr) return RelationPtr();
  Output output{std::make_shared<Relation>(), {}};
  output.root->kind = Relation::Kind::kProjectSet;
  for (const ColumnDescriptor& column : table->columns()) {
    if (column.hidden) continue;
    output.root->columns.push_back({context_.NewColumn(), column.name, column.full_type()});
    output.result.push_back({column.name, column.full_type()});
  }
  output.root->sets.push_back({SetFunction::kRows,
                               item.table.name,
                               &kRows,
                               {MakeConstant({oid::kBool}, Datum::Bool(is_new))},
                               output.root->columns});
  RETURN_IF_ERROR(AddOutput(output, item.alias, item.table.name, scope));
  return WithPresence(std::move(output.root), scope);
}

}  // namespace orrery::sql
