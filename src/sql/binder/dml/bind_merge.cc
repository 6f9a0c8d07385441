// MERGE: the source's rows, each with the target's row that matches, and what is done with each.
#include <algorithm>
#include <optional>

#include "orrery/sql/parser/parsed_merge.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/dml/assignment_binder.h"
#include "sql/binder/dml/dml_binder.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/dml/target_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/policy_binder.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/table_binder.h"

namespace orrery::sql {

namespace {
using ActionKind = ParsedMergeAction::Kind;

Privileges NeededBy(const MergeStatement& merge) {
  Privileges needed = 0;
  for (const ParsedMergeAction& action : merge.actions) {
    if (action.kind == ActionKind::kInsert) needed |= privilege::kInsert;
    if (action.kind == ActionKind::kUpdate) needed |= privilege::kUpdate;
    if (action.kind == ActionKind::kDelete) needed |= privilege::kDelete;
  }
  return needed;
}

bool HasAction(const MergeStatement& merge, ActionKind kind) {
  return std::any_of(merge.actions.begin(), merge.actions.end(),
                     [&](const ParsedMergeAction& action) { return action.kind == kind; });
}

// Binds the source and the actions of one MERGE statement.
class Merging {
 public:
  Merging(BindContext& context, ExpressionBinder& expressions, QueryBinder& queries, RowBinder& rows,
          TargetResolver& target, AssignmentBinder& assignments, const MergeStatement& merge)
      : context_(context),
        expressions_(expressions),
        coercer_(expressions.coercer()),
        queries_(queries),
        policies_(queries.policies()),
        rows_(rows),
        target_(target),
        assignments_(assignments),
        merge_(merge) {}

  // An action behind one without a condition would never be taken.
  Status CheckReachable() const {
    bool has_ended[2] = {};
    for (const ParsedMergeAction& action : merge_.actions) {
      if (has_ended[action.matched])
        return context_.Error("42601", "unreachable WHEN clause specified after unconditional WHEN clause");
      has_ended[action.matched] = !action.condition;
    }
    return OkStatus();
  }

  // What stands in USING; the target is not to be seen from there.
  StatusOr<RelationPtr> Source(const std::string& alias, Scope& scope) const {
    ASSIGN_OR_RETURN(RelationPtr source, queries_.FromItem(*merge_.source, scope));
    const auto is_target = [&](const ScopeTable& t) { return t.access == Reach::kOpen && t.alias == alias; };
    if (std::any_of(scope.tables.begin(), scope.tables.end(), is_target))
      return context_.Error("42712", "name \"" + alias + "\" specified more than once")
          .WithDetail("The name is used both as MERGE target table and data source.");
    return source;
  }

  Status AddActions(const Scope& both, const Scope& unmatched, BoundMerge& out) const {
    for (const ParsedMergeAction& action : merge_.actions) {
      ASSIGN_OR_RETURN(BoundMergeAction bound, Action(action, *out.table, action.matched ? both : unmatched));
      out.actions.push_back(std::move(bound));
    }
    return OkStatus();
  }

  Status AddRules(BoundMerge& out) const {
    for (size_t i = 0; i < out.table->columns().size(); ++i) out.new_row.push_back(context_.NewColumn());
    if (HasAction(merge_, ActionKind::kInsert)) {
      ASSIGN_OR_RETURN(out.inserted, rows_.RowRules(out.table, out.new_row, RowBinder::RowChange::kWrite));
      RETURN_IF_ERROR(policies_.AddUnmatched(out.table, out.new_row, out.inserted.checks));
    }
    if (HasAction(merge_, ActionKind::kUpdate)) {
      ASSIGN_OR_RETURN(out.updated, rows_.RowRules(out.table, out.new_row, RowBinder::RowChange::kWrite));
      RETURN_IF_ERROR(policies_.AddMatched(out.table, out.new_row, PolicyCommand::kUpdate, out.updated.checks));
      RETURN_IF_ERROR(policies_.AddChecks(out.table, out.new_row, PolicyCommand::kUpdate, false, out.updated.checks));
    }
    if (HasAction(merge_, ActionKind::kDelete)) {
      ASSIGN_OR_RETURN(out.deleted, rows_.RowRules(out.table, out.new_row, RowBinder::RowChange::kDelete));
      RETURN_IF_ERROR(policies_.AddMatched(out.table, out.new_row, PolicyCommand::kDelete, out.deleted.checks));
    }
    return OkStatus();
  }

 private:
  StatusOr<BoundMergeAction> Action(const ParsedMergeAction& action, const Table& table, const Scope& from) const {
    BoundMergeAction out{.matched = action.matched, .kind = BoundMergeAction::Kind(action.kind)};
    Scope scope = from;
    scope.clause = "MERGE WHEN conditions";
    if (action.condition) {
      ASSIGN_OR_RETURN(const ExprPtr condition, expressions_.Bind(*action.condition, scope));
      ASSIGN_OR_RETURN(out.condition, coercer_.CoerceBool(condition, "WHEN"));
    }
    if (action.kind == ActionKind::kInsert) {
      ASSIGN_OR_RETURN(out.set, NewRow(action, table, scope));
    }
    if (action.kind != ActionKind::kUpdate) return out;
    AssignmentBinder::AssignedRows rows;
    ASSIGN_OR_RETURN(out.set, assignments_.Assignments(action.set, table, scope, rows));
    // There is no relation to compute a row in: each column asks the subquery for itself.
    for (const ExprPtr& row : rows.exprs)
      if (HasSideEffects(*row->query))
        return context_.Error("0A000", "assignment of a volatile subquery to several columns in MERGE is not supported",
                              row->position);
    for (BoundAssignment& assignment : out.set) assignment.expr = AssignmentBinder::WithRows(assignment.expr, rows);
    return out;
  }

  StatusOr<std::vector<BoundAssignment>> NewRow(const ParsedMergeAction& action, const Table& table,
                                                Scope& scope) const {
    scope.clause = "VALUES";
    ASSIGN_OR_RETURN(const std::vector<uint32_t> columns, target_.InsertColumns(action.columns, table));
    if (action.values.size() > columns.size())
      return context_.Error("42601", "INSERT has more expressions than target columns",
                            action.values[columns.size()]->position);
    if (action.values.size() < columns.size() && !action.columns.empty())
      return context_.Error("42601", "INSERT has more target columns than expressions",
                            action.columns[action.values.size()].position);
    std::vector<BoundAssignment> row(table.columns().size());
    for (uint32_t i = 0; i < row.size(); ++i) {
      row[i].ordinal = i;
      ASSIGN_OR_RETURN(row[i].expr, rows_.Default(table, i));
    }
    for (size_t i = 0; i < action.values.size(); ++i) {
      const ColumnDescriptor& column = table.columns()[columns[i]];
      context_.required().Need(context_.required().target(), privilege::kInsert, column.id);
      if (action.values[i]->kind == ParsedExpr::Kind::kDefault) continue;
      RETURN_IF_ERROR(rows_.CheckNotGenerated(table, std::span(columns).subspan(i, 1)));
      ASSIGN_OR_RETURN(const ExprPtr value,
                       expressions_.BindAs(*action.values[i], scope, column.full_type(), CastContext::kAssignment));
      ASSIGN_OR_RETURN(const bool is_stored, rows_.TakesValue(action.overriding, column));
      if (!is_stored) continue;
      ASSIGN_OR_RETURN(row[columns[i]].expr, coercer_.Assign(value, column, action.values[i]->position));
    }
    return row;
  }

  BindContext& context_;
  ExpressionBinder& expressions_;
  TypeCoercer& coercer_;
  QueryBinder& queries_;
  PolicyBinder& policies_;
  RowBinder& rows_;
  TargetResolver& target_;
  AssignmentBinder& assignments_;
  const MergeStatement& merge_;
};

}  // namespace

StatusOr<BoundNode> DmlBinder::Merge(const MergeStatement& merge) {
  const Merging merging(context_, expressions_, queries_, rows_, target_, assignments_, merge);
  CteFrames frames;
  RETURN_IF_ERROR(queries_.EnterWith(merge.ctes, nullptr, frames));
  RETURN_IF_ERROR(merging.CheckReachable());
  const auto named = catalog_.FindTable(merge.table, TableLockMode::kRowExclusive);
  const bool is_view = named.ok() && (*named)->is_view();
  if (is_view || (named.ok() && (*named)->descriptor.kind == RelationKind::kMaterializedView))
    return context_.Error("0A000", "cannot execute MERGE on relation \"" + (*named)->name() + "\"")
        .WithDetail(std::string("This operation is not supported for ") + (is_view ? "views." : "materialized views."));
  ASSIGN_OR_RETURN(const TablePtr found, target_.FindTarget(merge.table, NeededBy(merge)));
  if (!found->descriptor.rules.empty())
    return context_.Error("0A000", "cannot execute MERGE on relation \"" + found->name() + "\"")
        .WithDetail("MERGE is not supported for relations with rules.");
  if (merge.table.only && found->family) return UnsupportedError("MERGE INTO ONLY a partitioned table");
  ASSIGN_OR_RETURN(const TablePtr table,
                   merge.table.only ? found : catalog_.WithDescendants(found, TableLockMode::kRowExclusive));
  const std::string alias = merge.alias.empty() ? table->name() : merge.alias;
  BoundMerge out;
  out.table = table;
  Scope source_scope;
  source_scope.clause = "FROM";
  ASSIGN_OR_RETURN(RelationPtr source, merging.Source(alias, source_scope));
  Scope both;
  RETURN_IF_ERROR(queries_.AddTable(both, {alias, table->schema_name, table->name(), table}));
  ASSIGN_OR_RETURN(const RelationPtr scan, tables_.ScanOf(table, alias, context_.required().target(), both));
  for (const RelationColumn& column : scan->columns) out.old_row.push_back(column.id);
  ASSIGN_OR_RETURN(const RelationPtr target, policies_.Target(scan));
  Scope unmatched = both;  // the target's columns are known there, but have no values
  for (ScopeTable& known : unmatched.tables) known.access = Reach::kHidden;
  for (ScopeColumn& known : unmatched.columns) known.access = Reach::kHidden;
  for (Scope* const scope : {&both, &unmatched}) {
    scope->tables.insert(scope->tables.end(), source_scope.tables.begin(), source_scope.tables.end());
    scope->columns.insert(scope->columns.end(), source_scope.columns.begin(), source_scope.columns.end());
  }
  both.clause = "JOIN conditions";
  ASSIGN_OR_RETURN(const ExprPtr bound, expressions_.Bind(*merge.on, both));
  ASSIGN_OR_RETURN(const ExprPtr on, coercer_.CoerceBool(bound, "JOIN/ON"));
  out.on = on;
  RETURN_IF_ERROR(merging.AddActions(both, unmatched, out));
  RETURN_IF_ERROR(merging.AddRules(out));
  RETURN_IF_ERROR(policies_.Guard(*target, table, out.old_row, PolicyBinder::Use::kRead));
  if (target->kind == Relation::Kind::kFilter) out.on = MakeAnd({target->condition, out.on});
  auto join = std::make_shared<Relation>();
  join->kind = Relation::Kind::kJoin;
  join->join = HasAction(merge, ActionKind::kInsert) ? JoinType::kLeft : JoinType::kInner;
  join->condition = on;
  join->columns = source->columns;
  join->columns.insert(join->columns.end(), target->columns.begin(), target->columns.end());
  join->inputs = {std::move(source), target};
  out.input = queries_.LeaveWith(frames, std::move(join));
  return BoundNode(std::move(out));
}

}  // namespace orrery::sql
