// INSERT, UPDATE and DELETE.
#include <algorithm>
#include <utility>

#include "orrery/sql/binder/routine_binding.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/dml/assignment_binder.h"
#include "sql/binder/dml/dml_binder.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/dml/target_resolver.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/policy_binder.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/query/table_binder.h"
#include "sql/binder/rules/rule_rewriter.h"
#include "sql/binder/rules/rule_rows.h"

namespace orrery::sql {
namespace {

bool IsOfStoredDefinition(const ParsedSelect& query) {
  const ParsedSelect* first = &query;
  while (first->left) first = first->left.get();
  if (!first->values.empty()) return std::ranges::any_of(first->values[0], &ParsedExpr::is_stored);
  return std::ranges::any_of(first->targets, [](const ParsedTarget& target) { return target.expr->is_stored; });
}

}  // namespace

// Of VALUES: DEFAULT alone is right for a generated column.
Status DmlBinder::CheckGivenValues(const ParsedInsert& insert, const Table& table,
                                   std::span<const uint32_t> columns) const {
  if (!insert.source) return OkStatus();
  for (const auto& row : insert.source->values) {
    for (size_t i = 0; i < std::min(row.size(), columns.size()); ++i)
      if (row[i]->kind != ParsedExpr::Kind::kDefault)
        RETURN_IF_ERROR(rows_.CheckNotGenerated(table, columns.subspan(i, 1)));
  }
  return OkStatus();
}

// The first `values` target columns are written. Too many values are the caller's to report.
Status DmlBinder::NeedOfInsert(const ParsedInsert& insert, const Table& table, size_t values) {
  const std::vector<ColumnDescriptor>& all = (target_.through() ? *target_.through()->view() : table).columns();
  const bool has_names = !insert.columns.empty();
  if (values > (has_names ? insert.columns.size() : all.size())) return OkStatus();
  std::vector<const std::string*> name_of(table.columns().size());  // two columns of a view may be one of the table
  for (size_t i = 0; i < values && (has_names || !all[i].hidden); ++i) {
    const std::string& name = has_names ? insert.columns[i].name : all[i].name;
    ASSIGN_OR_RETURN(const int ordinal, target_.TargetOrdinal(table, name, privilege::kInsert));
    const std::string* const earlier = std::exchange(name_of[size_t(ordinal)], &name);
    if (earlier != nullptr && *earlier != name)
      return context_.Error("42601",
                            "multiple assignments to same column \"" + table.columns()[size_t(ordinal)].name + "\"");
    target_.NeedOfTarget(privilege::kInsert, table, name);
  }
  return OkStatus();
}

StatusOr<std::vector<ExprPtr>> DmlBinder::InsertDefaults(const ParsedInsert& insert, const Table& table) {
  std::vector<ExprPtr> row(table.columns().size());
  for (uint32_t i = 0; i < row.size(); ++i) {
    ASSIGN_OR_RETURN(row[i], rows_.Default(table, i));
  }
  RETURN_IF_ERROR(target_.AddViewDefaults(insert, table, row));
  return row;
}

const Scope* DmlBinder::RuleScopeOfValues() const {
  const RuleState& rule = context_.nesting().rule;
  return rule.rows != nullptr && rule.from == nullptr ? &rule.rows->scope : nullptr;
}

// VALUES are bound cell by cell against the column they go to: DEFAULT has a meaning here, and literals take
// the column's type.
StatusOr<RelationPtr> DmlBinder::InsertValues(const ParsedInsert& insert, const Table& table,
                                              std::span<const uint32_t> columns) {
  auto values = std::make_shared<Relation>();
  values->kind = Relation::Kind::kValues;
  for (const ColumnDescriptor& column : table.columns())
    values->columns.push_back({context_.NewColumn(), column.name, column.full_type()});
  ASSIGN_OR_RETURN(std::vector<ExprPtr> defaults, InsertDefaults(insert, table));
  if (!insert.source) {
    values->rows.push_back(std::move(defaults));
    return values;
  }
  Scope scope;
  scope.clause = "VALUES";
  scope.parent = RuleScopeOfValues();
  const auto& rows = insert.source->values;
  RETURN_IF_ERROR(NeedOfInsert(insert, table, rows[0].size()));
  if (rows.size() == 1) scope.allowed |= Scope::kSets;
  for (const auto& parsed_row : rows) {
    if (parsed_row.size() != rows[0].size())
      return context_.Error("42601", "VALUES lists must all be the same length",
                            parsed_row.empty() ? -1 : parsed_row[0]->position);
    if (parsed_row.size() > columns.size()) {
      const ParsedExpr& extra = *parsed_row[columns.size()];
      int position = extra.position;
      if (extra.kind != ParsedExpr::Kind::kDefault) {
        ASSIGN_OR_RETURN(const ExprPtr bound, expressions_.Bind(extra, scope));
        position = bound->position;
      }
      return context_.Error("42601", "INSERT has more expressions than target columns", position);
    }
    if (parsed_row.size() < columns.size() && !insert.columns.empty())
      return context_.Error("42601", "INSERT has more target columns than expressions",
                            insert.columns[parsed_row.size()].position);
    std::vector<ExprPtr>& row = values->rows.emplace_back(defaults);
    for (size_t i = 0; i < parsed_row.size(); ++i) {
      if (i < insert.columns.size() && !insert.columns[i].steps.empty()) {  // the rest is NULL, not the default
        const auto before = columns.begin() + ptrdiff_t(i);
        ExprPtr& cell = row[columns[i]];
        if (std::find(columns.begin(), before, columns[i]) == before) cell = nullptr;
        ASSIGN_OR_RETURN(cell, expressions_.AssignPart(cell,
                                                       {table.columns()[columns[i]], insert.columns[i].steps,
                                                        *parsed_row[i], insert.columns[i].position},
                                                       scope));
        continue;
      }
      if (parsed_row[i]->kind == ParsedExpr::Kind::kDefault) continue;
      const ColumnDescriptor& column = table.columns()[columns[i]];
      ASSIGN_OR_RETURN(const ExprPtr expr,
                       expressions_.BindAs(*parsed_row[i], scope, column.full_type(), CastContext::kAssignment));
      ASSIGN_OR_RETURN(const bool is_stored, rows_.TakesValue(insert.overriding, column));
      if (!is_stored) continue;
      ASSIGN_OR_RETURN(row[columns[i]], coercer_.Assign(expr, table.columns()[columns[i]], parsed_row[i]->position));
    }
  }
  return context_.nesting().sets > 0 && rows.size() == 1 ? queries_.ExpandRow(std::move(values)) : values;
}

StatusOr<RelationPtr> DmlBinder::InsertSelect(const ParsedInsert& insert, const Table& table,
                                              std::span<const uint32_t> columns) {
  ASSIGN_OR_RETURN(Output output, queries_.Select(*insert.source, RuleScopeOfValues(), Unknowns::kKeep));
  RETURN_IF_ERROR(NeedOfInsert(insert, table, output.result.size()));
  if (output.result.size() > columns.size())
    return context_.Error("42601", "INSERT has more expressions than target columns",
                          output.PositionOf(columns.size()));
  if (output.result.size() < columns.size() && !insert.columns.empty())
    return context_.Error("42601", "INSERT has more target columns than expressions",
                          insert.columns[output.result.size()].position);
  RETURN_IF_ERROR(rows_.CheckNotGenerated(table, columns.first(output.result.size())));
  // Literals of open type take the column's type where they stand.
  std::vector<Type> types;
  const auto is_part = [&](size_t i) { return i < insert.columns.size() && !insert.columns[i].steps.empty(); };
  std::vector<ExprPtr> literals(output.result.size());  // of parts, whose types are found later
  for (size_t i = 0; i < output.result.size(); ++i) {
    const bool is_open = output.result[i].type.oid == oid::kUnknown;
    if (is_open && is_part(i) && output.root->kind == Relation::Kind::kProject) literals[i] = output.root->exprs[i];
    types.push_back(!is_open ? output.result[i].type
                             : Type{is_part(i) ? oid::kText : table.columns()[columns[i]].type});
  }
  RETURN_IF_ERROR(coercer_.CoerceOutput(output, types, CastContext::kAssignment, "INSERT"));
  ASSIGN_OR_RETURN(std::vector<ExprPtr> exprs, InsertDefaults(insert, table));
  // Nodes before cluster version 26 do not know kInsertedQuery, so a rule stores no casts until then.
  const RoutineUses* const uses = context_.options().routine_uses;
  const bool has_older_nodes = uses != nullptr && !uses->has_version_26;
  QueryNotes* const notes = context_.DefinesRule() && has_older_nodes ? nullptr : context_.mode().notes;
  for (size_t i = 0; i < output.result.size(); ++i) {
    const RelationColumn& column = output.root->columns[i];
    ASSIGN_OR_RETURN(const bool is_stored, rows_.TakesValue(insert.overriding, table.columns()[columns[i]]));
    if (!is_stored) continue;
    ExprPtr value = BeginningAt(MakeColumn(column.id, column.type, column.name), output.PositionOf(i));
    if (is_part(i)) {
      ExprPtr& cell = exprs[columns[i]];
      if (std::ranges::count(columns.first(i), columns[i]) == 0) cell = nullptr;  // the rest is NULL, not the default
      const ParsedExpr of_result;
      const ExpressionBinder::AssignedPart part{table.columns()[columns[i]], insert.columns[i].steps, of_result,
                                                insert.columns[i].position};
      if (literals[i] && IsConstant(*literals[i])) value = literals[i];
      ASSIGN_OR_RETURN(cell, expressions_.AssignBoundPart(cell, part, value, Scope()));
      continue;
    }
    const Type wanted = table.columns()[columns[i]].full_type();
    if (output.root->kind == Relation::Kind::kProject && RowTypeOfWholeRow(*output.root->exprs[i]) == wanted.oid) {
      ASSIGN_OR_RETURN(value, coercer_.Coerce(value, wanted, CastContext::kAssignment));
    }
    const ColumnDescriptor& target = table.columns()[columns[i]];
    ASSIGN_OR_RETURN(exprs[columns[i]], IsOfStoredDefinition(*insert.source) ? coercer_.AssignStored(value, target)
                                                                             : coercer_.Assign(value, target, -1));
    if (notes != nullptr) notes->Inserted(*insert.source, i, value, exprs[columns[i]]);
  }
  return rows_.FullRow(table, std::move(output.root), std::move(exprs));
}

StatusOr<BoundNode> DmlBinder::WithoutRules(const ParsedNode& node) {
  ORRERY_ASSERT(context_.nesting().rule.applied != nullptr, "every data change passes the rewriter");
  if (const auto* insert = std::get_if<ParsedInsert>(&node)) return Insert(*insert);
  if (const auto* update = std::get_if<ParsedUpdate>(&node)) return Update(*update);
  return Delete(std::get<ParsedDelete>(node));
}

StatusOr<BoundNode> DmlBinder::Node(const ParsedNode& node, ChangePlace place) {
  if (const auto* merge = std::get_if<MergeStatementPtr>(&node)) return Merge(**merge);
  if (const auto* copy = std::get_if<ParsedCopy>(&node)) return Copy(*copy);
  if (const auto* unsupported = std::get_if<ParsedUnsupported>(&node)) return unsupported->status;
  return RuleRewriter(context_, expressions_, queries_, *this).Bind(node, place);
}

StatusOr<BoundNode> DmlBinder::Insert(const ParsedInsert& insert) {
  // WITH in front of INSERT: its names are used by the source query.
  CteFrames frames;
  RETURN_IF_ERROR(queries_.EnterWith(insert.ctes, nullptr, frames));
  ASSIGN_OR_RETURN(const TablePtr table, target_.FindTarget(insert.table, privilege::kInsert));
  const std::string alias = insert.alias.empty() ? target_.TargetName(*table) : insert.alias;
  ASSIGN_OR_RETURN(const std::vector<uint32_t> columns, target_.InsertColumns(insert.columns, *table));
  RETURN_IF_ERROR(CheckGivenValues(insert, *table, columns));
  BoundInsert out;
  out.table = table;
  const auto has_star = [](const auto& row) {
    return std::ranges::count(row, ParsedExpr::Kind::kStar, &ParsedExpr::kind) > 0;
  };
  const bool values =
      !insert.source || (std::ranges::none_of(insert.source->values, has_star) && !insert.source->values.empty() &&
                         insert.source->order_by.empty() && !insert.source->limit && !insert.source->offset);
  ASSIGN_OR_RETURN(out.input, values ? InsertValues(insert, *table, columns) : InsertSelect(insert, *table, columns));
  if (RuleScopeOfValues() != nullptr) out.input = ValuesForRows(*context_.nesting().rule.rows, out.input);
  for (size_t i = 0; i < table->columns().size(); ++i) out.new_row.push_back(context_.NewColumn());
  ASSIGN_OR_RETURN(out.rules, rows_.RowRules(table, out.new_row, RowBinder::RowChange::kWrite));
  const auto does_nothing = [](const RuleDescriptor* rule) { return rule->commands.empty(); };
  if (insert.on_conflict && !context_.DefinesRule() &&
      !(std::ranges::all_of(PendingRules(context_, *table, privilege::kInsert), does_nothing) &&
        PendingRules(context_, *table, privilege::kUpdate).empty()))
    return context_.Error("0A000",
                          "INSERT with ON CONFLICT clause cannot be used with table that has INSERT or UPDATE rules");
  if (insert.on_conflict && table->is_view() && insert.on_conflict->has_target)
    return context_.Error("42P10", "there is no unique or exclusion constraint matching the ON CONFLICT specification");
  if (insert.on_conflict && !table->is_view()) {
    ASSIGN_OR_RETURN(out.on_conflict, OnConflict(*insert.on_conflict, out, alias));
  }
  ASSIGN_OR_RETURN(Scope scope, target_.TargetRow(table, alias, out.new_row));
  const bool may_update = out.on_conflict && out.on_conflict->action == ParsedOnConflict::Action::kUpdate;
  const ColumnId writer = context_.NewColumn();
  if (may_update) scope.tables.back().writer = writer;
  columns_.TakeReadsWriter();
  RETURN_IF_ERROR(queries_.Returning(insert.returning, scope, out.returning, out.result));
  const bool returns_writer = columns_.TakeReadsWriter();
  RETURN_IF_ERROR(target_.NeedOfViews(may_update ? TargetResolver::ViewConditions::kAll
                                                 : TargetResolver::ViewConditions::kOfCheckOptions));
  RETURN_IF_ERROR(target_.ForOwnerOfTarget(
      [&] { return policies_.AddChecks(table, out.new_row, PolicyCommand::kInsert, may_update, out.rules.checks); }));
  RETURN_IF_ERROR(target_.AddViewChecks(table, out.new_row, CheckKind::kView, out.rules.checks));
  if (may_update) RETURN_IF_ERROR(target_.AddViewChecks(table, out.new_row, CheckKind::kVisible, out.rules.checks));
  if (returns_writer) out.new_row.push_back(writer);
  out.input = queries_.LeaveWith(frames, std::move(out.input));
  return BoundNode(std::move(out));
}

StatusOr<BoundOnConflict> DmlBinder::OnConflict(const ParsedOnConflict& conflict, const BoundInsert& insert,
                                                const std::string& alias) {
  BoundOnConflict out;
  out.action = conflict.action;
  out.has_target = conflict.has_target;
  const bool update = conflict.action == ParsedOnConflict::Action::kUpdate;
  if (update && !conflict.has_target)
    return context_
        .Error("42601", "ON CONFLICT DO UPDATE requires inference specification or constraint name", conflict.position)
        .WithHint("For example, ON CONFLICT (column_name).");
  const TablePtr& table = insert.table;
  ASSIGN_OR_RETURN(out.arbiters, Arbiters(conflict, insert, alias));
  for (size_t i = 0; i < table->columns().size(); ++i) out.existing.push_back(context_.NewColumn());
  for (size_t i = 0; i < table->columns().size(); ++i) out.excluded.push_back(context_.NewColumn());
  if (!update) return out;
  ASSIGN_OR_RETURN(Scope scope, target_.TargetRow(table, alias, out.existing));
  ASSIGN_OR_RETURN(Scope excluded, target_.TargetRow(table, "excluded", out.excluded));
  scope.tables.push_back(excluded.tables[0]);
  scope.tables.back().table = nullptr;  // it is nowhere yet: no system columns
  // A bare name means the existing row: PostgreSQL finds `excluded` columns only by their full name.
  for (ScopeColumn& column : excluded.columns) {
    column.merged = true;
    scope.columns.push_back(column);
  }
  AssignmentBinder::AssignedRows rows;
  ASSIGN_OR_RETURN(out.set, assignments_.Assignments(conflict.set, *table, scope, rows));
  // There is no relation to compute a row in: each column asks the subquery for itself.
  for (const ExprPtr& row : rows.exprs)
    if (HasSideEffects(*row->query)) context_.NeedVersion26();
  for (BoundAssignment& assignment : out.set) assignment.expr = AssignmentBinder::WithRows(assignment.expr, rows);
  if (conflict.where) {
    scope.clause = "WHERE";
    ASSIGN_OR_RETURN(const ExprPtr where, expressions_.Bind(*conflict.where, scope));
    ASSIGN_OR_RETURN(out.where, coercer_.CoerceBool(where, "WHERE"));
  }
  return out;
}

namespace {
// target × FROM, filtered.
RelationPtr Joined(RelationPtr scan, RelationPtr others) {
  auto join = std::make_shared<Relation>();
  join->kind = Relation::Kind::kJoin;
  join->columns = scan->columns;
  join->columns.insert(join->columns.end(), others->columns.begin(), others->columns.end());
  join->inputs = {std::move(scan), std::move(others)};
  return join;
}
RelationPtr Filtered(RelationPtr input, ExprPtr condition) {
  auto filter = std::make_shared<Relation>();
  filter->kind = Relation::Kind::kFilter;
  filter->columns = input->columns;
  filter->condition = std::move(condition);
  filter->inputs = {std::move(input)};
  return filter;
}
// The input's columns, then those of `exprs`.
RelationPtr WithColumns(RelationPtr input, std::vector<RelationColumn> columns, std::vector<ExprPtr> exprs) {
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = input->columns;
  for (const RelationColumn& column : input->columns)
    project->exprs.push_back(MakeColumn(column.id, column.type, column.name));
  project->columns.insert(project->columns.end(), columns.begin(), columns.end());
  project->exprs.insert(project->exprs.end(), exprs.begin(), exprs.end());
  project->inputs = {std::move(input)};
  return project;
}
std::vector<ColumnId> IdsOf(const Relation& relation) {
  std::vector<ColumnId> out;
  for (const RelationColumn& column : relation.columns) out.push_back(column.id);
  return out;
}
}  // namespace

StatusOr<RelationPtr> DmlBinder::RowsToChange(const ChangedTarget& target, const std::vector<ParsedFromPtr>& from,
                                              const ParsedExprPtr& where, Scope& scope) {
  RelationPtr joined;
  if (!from.empty() || context_.nesting().rule.rows != nullptr) {
    Scope others;  // FROM items do not see the target
    others.tables = scope.tables;
    ASSIGN_OR_RETURN(joined, queries_.From(from, others));
    scope.tables = others.tables;
    scope.columns.insert(scope.columns.end(), others.columns.begin(), others.columns.end());
  }
  ExprPtr condition;
  if (where) {
    scope.clause = "WHERE";
    ASSIGN_OR_RETURN(condition, ConditionOfChange(*where, scope, *target.table, target.old_row));
  }
  const auto filtered = [&](const RelationPtr& rows) { return condition ? Filtered(rows, condition) : rows; };
  if (context_.nesting().rule.use == ChangeUse::kCountsRows) {  // PostgreSQL omits a target that nothing refers to
    RelationPtr without_target = filtered(joined ? joined : OneEmptyRow());
    ASSIGN_OR_RETURN(without_target, target_.ShownThroughView(target.table, target.old_row, without_target));
    if (OuterColumns(*without_target).empty()) return without_target;
  }
  return filtered(joined ? Joined(target.rows, joined) : target.rows);
}

StatusOr<BoundNode> DmlBinder::Update(const ParsedUpdate& update) {
  CteFrames frames;
  RETURN_IF_ERROR(queries_.EnterWith(update.ctes, nullptr, frames));
  ASSIGN_OR_RETURN(const TablePtr table, target_.FindTarget(update.table, privilege::kUpdate));
  const std::string alias = update.alias.empty() ? target_.TargetName(*table) : update.alias;
  BoundUpdate out;
  out.table = table;
  Scope scope;
  RETURN_IF_ERROR(queries_.AddTable(scope, {alias, table->schema_name, table->name(), table}));
  ASSIGN_OR_RETURN(const RelationPtr scan, TargetRows(table, alias, RowLock::kNoKeyUpdate, scope));
  out.old_row = IdsOf(*scan);
  ASSIGN_OR_RETURN(const RelationPtr target, target_.ForOwnerOfTarget([&] {
    return table->is_view() ? StatusOr<RelationPtr>(scan) : policies_.Target(scan);
  }));
  ASSIGN_OR_RETURN(RelationPtr input, target_.ShownThroughView(table, out.old_row, target));
  if (target_.through()) {
    ASSIGN_OR_RETURN(scope, target_.TargetRow(table, alias, out.old_row));
  }
  const size_t own_columns = scope.columns.size();
  ASSIGN_OR_RETURN(input, RowsToChange({table, input, out.old_row}, update.from, update.where, scope));
  AssignmentBinder::AssignedRows rows;
  ASSIGN_OR_RETURN(out.set, assignments_.Assignments(update.set, *table, scope, rows));
  if (!rows.exprs.empty() && context_.nesting().rule.use != ChangeUse::kCountsRows)
    input = WithColumns(std::move(input), std::move(rows.columns), std::move(rows.exprs));
  out.input = std::move(input);
  for (size_t i = 0; i < table->columns().size(); ++i) out.new_row.push_back(context_.NewColumn());
  ASSIGN_OR_RETURN(out.rules, rows_.RowRules(table, out.new_row, RowBinder::RowChange::kWrite));
  ASSIGN_OR_RETURN(Scope after, target_.TargetRow(table, alias, out.new_row));
  if (table->family) scope.tables[0].present = after.tables[0].present;  // the row may change partitions
  scope.tables[0].key = after.tables[0].key;
  scope.tables[0].version = after.tables[0].version;
  after.tables = scope.tables;
  after.columns.insert(after.columns.end(), scope.columns.begin() + ptrdiff_t(own_columns), scope.columns.end());
  RETURN_IF_ERROR(queries_.Returning(update.returning, after, out.returning, out.result));
  RETURN_IF_ERROR(target_.NeedOfViews(TargetResolver::ViewConditions::kAll));
  RETURN_IF_ERROR(target_.ForOwnerOfTarget([&]() -> Status {
    RETURN_IF_ERROR(policies_.Guard(*target, table, out.old_row, PolicyBinder::Use::kUpdate));
    return policies_.AddChecks(table, out.new_row, PolicyCommand::kUpdate, false, out.rules.checks);
  }));
  RETURN_IF_ERROR(target_.AddViewChecks(table, out.new_row, CheckKind::kView, out.rules.checks));
  out.input = queries_.LeaveWith(frames, std::move(out.input));
  return BoundNode(std::move(out));
}

StatusOr<BoundNode> DmlBinder::Delete(const ParsedDelete& statement) {
  CteFrames frames;
  RETURN_IF_ERROR(queries_.EnterWith(statement.ctes, nullptr, frames));
  ASSIGN_OR_RETURN(const TablePtr table, target_.FindTarget(statement.table, privilege::kDelete));
  const std::string alias = statement.alias.empty() ? target_.TargetName(*table) : statement.alias;
  BoundDelete out;
  out.table = table;
  Scope scope;
  RETURN_IF_ERROR(queries_.AddTable(scope, {alias, table->schema_name, table->name(), table}));
  ASSIGN_OR_RETURN(const RelationPtr scan, TargetRows(table, alias, RowLock::kUpdate, scope));
  out.old_row = IdsOf(*scan);
  ASSIGN_OR_RETURN(const RelationPtr target, target_.ForOwnerOfTarget([&] {
    return table->is_view() ? StatusOr<RelationPtr>(scan) : policies_.Target(scan);
  }));
  ASSIGN_OR_RETURN(RelationPtr input, target_.ShownThroughView(table, out.old_row, target));
  if (target_.through()) {
    ASSIGN_OR_RETURN(scope, target_.TargetRow(table, alias, out.old_row));
  }
  ASSIGN_OR_RETURN(out.input, RowsToChange({table, input, out.old_row}, statement.from, statement.where, scope));
  ASSIGN_OR_RETURN(out.rules, rows_.RowRules(table, out.old_row, RowBinder::RowChange::kDelete));
  scope.tables.front().is_deleted = true;
  RETURN_IF_ERROR(queries_.Returning(statement.returning, scope, out.returning, out.result));
  RETURN_IF_ERROR(target_.NeedOfViews(TargetResolver::ViewConditions::kAll));
  RETURN_IF_ERROR(target_.ForOwnerOfTarget(
      [&] { return policies_.Guard(*target, table, out.old_row, PolicyBinder::Use::kDelete); }));
  out.input = queries_.LeaveWith(frames, std::move(out.input));
  return BoundNode(std::move(out));
}

StatusOr<RelationPtr> DmlBinder::TargetRows(const TablePtr& table, const std::string& alias, RowLock lock,
                                            Scope& scope) {
  ASSIGN_OR_RETURN(const RelationPtr scan, tables_.ScanOf(table, alias, context_.required().target(), scope));
  if (context_.nesting().rule.use == ChangeUse::kRuns) scan->lock = {lock, RowWait::kBlock};
  if (!table->is_view()) return scan;
  ASSIGN_OR_RETURN(const Output rows, queries_.ViewOutput(*table, {}));
  const auto barrier = std::make_shared<Relation>();
  barrier->kind = Relation::Kind::kLimit;
  barrier->columns = rows.root->columns;
  barrier->offset = MakeGuard(MakeConstant({oid::kInt8}, Datum::Int(0)));
  barrier->inputs = {rows.root};
  const auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = scan->columns;
  for (const RelationColumn& column : rows.root->columns)
    project->exprs.push_back(MakeColumn(column.id, column.type, column.name));
  project->inputs = {table->descriptor.view.security_barrier ? barrier : rows.root};
  return project;
}

}  // namespace orrery::sql
