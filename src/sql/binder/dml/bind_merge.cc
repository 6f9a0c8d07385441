// MERGE: the source's rows, each with the target's row that matches, and what is done with each.
#include <algorithm>
#include <memory>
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
#include "sql/binder/routines/bind_routine_statements.h"

namespace orrery::sql {

namespace {
using ActionKind = ParsedMergeAction::Kind;
using ActionMatch = ParsedMergeAction::Match;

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

bool HasClauseFor(const MergeStatement& merge, ActionMatch match) {
  return std::ranges::any_of(merge.actions, [&](const ParsedMergeAction& action) {
    return action.match == match && action.kind != ActionKind::kNothing;
  });
}

// Adds a column that is NULL only where an outer join has no row of the relation.
ExprPtr AddPresence(BindContext& context, RelationPtr& relation) {
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = relation->columns;
  for (const RelationColumn& column : relation->columns)
    project->exprs.push_back(MakeColumn(column.id, column.type, column.name));
  const ColumnId id = project->columns.emplace_back(RelationColumn{context.NewColumn(), "present", {oid::kBool}}).id;
  project->exprs.push_back(MakeConstant({oid::kBool}, Datum::Bool(true)));
  project->inputs = {std::move(relation)};
  relation = std::move(project);
  return MakeColumn(id, {oid::kBool}, "present");
}

Scope WithNamesOfBoth(Scope first, const Scope& second) {
  first.tables.insert(first.tables.end(), second.tables.begin(), second.tables.end());
  first.columns.insert(first.columns.end(), second.columns.begin(), second.columns.end());
  return first;
}

// The names of a side without a row are known, but have no values.
Scope WithoutValues(Scope scope) {
  for (ScopeTable& known : scope.tables) known.access = Reach::kHidden;
  for (ScopeColumn& known : scope.columns) known.access = Reach::kHidden;
  return scope;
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
    bool has_ended[3] = {};
    for (const ParsedMergeAction& action : merge_.actions) {
      if (has_ended[size_t(action.match)])
        return context_.Error("42601", "unreachable WHEN clause specified after unconditional WHEN clause");
      has_ended[size_t(action.match)] = !action.condition;
    }
    return OkStatus();
  }

  // What stands in USING; the target is not to be seen from there.
  StatusOr<RelationPtr> Source(const std::string& alias, Scope& scope) const {
    const bool is_nullable = HasClauseFor(merge_, ActionMatch::kTargetOnly);
    context_.nesting().outer_joins += int(is_nullable);
    ASSIGN_OR_RETURN(RelationPtr source, queries_.FromItem(*merge_.source, scope));
    context_.nesting().outer_joins -= int(is_nullable);
    for (ScopeTable& table : scope.tables) table.nullable = table.nullable || is_nullable;
    const auto is_target = [&](const ScopeTable& t) { return t.access == Reach::kOpen && t.alias == alias; };
    if (std::any_of(scope.tables.begin(), scope.tables.end(), is_target))
      return context_.Error("42712", "name \"" + alias + "\" specified more than once")
          .WithDetail("The name is used both as MERGE target table and data source.");
    return source;
  }

  // A view takes either all actions through its triggers, or none.
  Status CheckTarget(const Table& relation) const {
    const Status refusal = context_.Error("0A000", "cannot execute MERGE on relation \"" + relation.name() + "\"");
    if (relation.descriptor.kind == RelationKind::kMaterializedView)
      return refusal.WithDetail("This operation is not supported for materialized views.");
    if (!relation.descriptor.rules.empty())
      return refusal.WithDetail("MERGE is not supported for relations with rules.");
    if (!relation.is_view()) return OkStatus();
    context_.NeedVersion26();
    Privileges triggered = 0;
    for (const Privileges change : {privilege::kInsert, privilege::kUpdate, privilege::kDelete})
      if (HasInsteadTrigger(relation, change)) triggered |= change & NeededBy(merge_);
    if (triggered == 0 || triggered == NeededBy(merge_)) return OkStatus();
    return context_.Error("0A000", "cannot merge into view \"" + relation.name() + "\"")
        .WithDetail("MERGE is not supported for views with INSTEAD OF triggers for some actions but not all.")
        .WithHint(
            "To enable merging into the view, either provide a full set of INSTEAD OF triggers or drop the existing "
            "INSTEAD OF triggers.");
  }

  StatusOr<TablePtr> Target() const {
    const auto named = expressions_.catalog().FindTable(merge_.table, TableLockMode::kRowExclusive);
    if (named.ok()) RETURN_IF_ERROR(CheckTarget(**named));
    ASSIGN_OR_RETURN(const TablePtr found, target_.FindTarget(merge_.table, NeededBy(merge_)));
    bool is_only = merge_.table.only;
    if (const ChangedView* const through = target_.through()) {
      for (const ChangedView::Level& level : through->levels) RETURN_IF_ERROR(CheckTarget(*level.base));
      is_only = through->levels.back().query->from[0]->table.only;
    }
    if (is_only && found->family) return UnsupportedError("MERGE INTO ONLY a partitioned table");
    return is_only ? found : expressions_.catalog().WithDescendants(found, TableLockMode::kRowExclusive);
  }

  Status AddActions(const Scope& target, const Scope& source, BoundMerge& out) const {
    const Scope scopes[] = {WithNamesOfBoth(target, source), WithNamesOfBoth(WithoutValues(target), source),
                            WithNamesOfBoth(target, WithoutValues(source))};
    for (const ParsedMergeAction& action : merge_.actions) {
      if (action.match == ActionMatch::kTargetOnly) context_.NeedVersion26();
      ASSIGN_OR_RETURN(BoundMergeAction bound, Action(action, *out.table, scopes[size_t(action.match)]));
      out.actions.push_back(std::move(bound));
    }
    return OkStatus();
  }

  // The columns of the source come first in RETURNING *.
  Status AddReturning(const Scope& source, const std::string& alias, BoundMerge& out) const {
    out.action_name = context_.NewColumn();
    if (merge_.returning.empty()) return OkStatus();
    context_.NeedVersion26();
    ASSIGN_OR_RETURN(const Scope after, target_.TargetRow(out.table, alias, out.new_row));
    Scope scope = WithNamesOfBoth(source, after);
    scope.merge_action = out.action_name;
    return queries_.Returning(merge_.returning, scope, out.returning, out.result);
  }

  Status AddViewChecks(BoundMerge& out) const {
    RETURN_IF_ERROR(target_.AddViewChecks(out.table, out.new_row, CheckKind::kView, out.inserted.checks));
    return target_.AddViewChecks(out.table, out.new_row, CheckKind::kView, out.updated.checks);
  }

  Status AddRules(BoundMerge& out) const {
    if (HasAction(merge_, ActionKind::kInsert)) {
      ASSIGN_OR_RETURN(out.inserted, rows_.RowRules(out.table, out.new_row, RowBinder::RowChange::kWrite));
    }
    if (HasAction(merge_, ActionKind::kUpdate)) {
      ASSIGN_OR_RETURN(out.updated, rows_.RowRules(out.table, out.new_row, RowBinder::RowChange::kWrite));
    }
    if (HasAction(merge_, ActionKind::kDelete)) {
      ASSIGN_OR_RETURN(out.deleted, rows_.RowRules(out.table, out.new_row, RowBinder::RowChange::kDelete));
    }
    return OkStatus();
  }

  // A new row that RETURNING reads must be visible, as that of INSERT must.
  Status AddPolicies(BoundMerge& out) const {
    if (HasAction(merge_, ActionKind::kInsert)) {
      RETURN_IF_ERROR(out.returning.empty() ? policies_.AddUnmatched(out.table, out.new_row, out.inserted.checks)
                                            : policies_.AddChecks(out.table, out.new_row, PolicyCommand::kInsert, false,
                                                                  out.inserted.checks));
    }
    if (HasAction(merge_, ActionKind::kUpdate)) {
      RETURN_IF_ERROR(policies_.AddMatched(out.table, out.new_row, PolicyCommand::kUpdate, out.updated.checks));
      RETURN_IF_ERROR(policies_.AddChecks(out.table, out.new_row, PolicyCommand::kUpdate, false, out.updated.checks));
    }
    if (HasAction(merge_, ActionKind::kDelete))
      RETURN_IF_ERROR(policies_.AddMatched(out.table, out.new_row, PolicyCommand::kDelete, out.deleted.checks));
    return OkStatus();
  }

  // As in UPDATE and DELETE, the policies for SELECT hide rows only from a statement that reads the target's columns.
  Status GuardTarget(Relation& target, const BoundMerge& out) const {
    if (context_.required().Reads(context_.required().target()))
      return policies_.Guard(target, out.table, out.old_row, PolicyBinder::Use::kRead);
    if (target.kind == Relation::Kind::kFilter) target.condition = MakeConstant({oid::kBool}, Datum::Bool(true));
    return OkStatus();
  }

 private:
  StatusOr<BoundMergeAction> Action(const ParsedMergeAction& action, const Table& table, const Scope& from) const {
    BoundMergeAction out{.match = BoundMergeAction::Match(action.match), .kind = BoundMergeAction::Kind(action.kind)};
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
      if (HasSideEffects(*row->query)) context_.NeedVersion26();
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
    ParsedInsert insert;
    insert.overriding = action.overriding;
    std::vector<ExprPtr> values(table.columns().size());
    for (uint32_t i = 0; i < values.size(); ++i) {
      ASSIGN_OR_RETURN(values[i], rows_.Default(table, i));
    }
    RETURN_IF_ERROR(target_.AddViewDefaults(insert, table, values));
    const Table& named = target_.through() != nullptr ? *target_.through()->view() : table;
    for (size_t i = 0; i < action.values.size(); ++i) {
      const ColumnDescriptor& column = table.columns()[columns[i]];
      const ParsedExpr& written = *action.values[i];
      ExprPtr& cell = values[columns[i]];
      const bool has_name = i < action.columns.size();
      target_.NeedOfTarget(privilege::kInsert, table,
                           has_name           ? action.columns[i].name
                           : &named == &table ? column.name
                                              : named.columns()[i].name);
      if (has_name && !action.columns[i].steps.empty()) {  // the rest is NULL, not the default
        if (std::ranges::count(std::span(columns).first(i), columns[i]) == 0) cell = nullptr;
        ASSIGN_OR_RETURN(
            cell, expressions_.AssignPart(cell, {column, action.columns[i].steps, written, action.columns[i].position},
                                          scope));
        continue;
      }
      if (std::ranges::count(std::span(columns).first(action.values.size()), columns[i]) > 1)
        return context_.Error("42601", "multiple assignments to same column \"" + column.name + "\"");
      if (written.kind == ParsedExpr::Kind::kDefault) continue;
      RETURN_IF_ERROR(rows_.CheckNotGenerated(table, std::span(columns).subspan(i, 1)));
      ASSIGN_OR_RETURN(const ExprPtr value,
                       expressions_.BindAs(written, scope, column.full_type(), CastContext::kAssignment));
      ASSIGN_OR_RETURN(const bool is_stored, rows_.TakesValue(action.overriding, column));
      if (!is_stored) continue;
      ASSIGN_OR_RETURN(cell, coercer_.Assign(value, column, written.position));
    }
    std::vector<BoundAssignment> row;
    for (uint32_t i = 0; i < values.size(); ++i) row.push_back({i, values[i]});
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
  BoundMerge out;
  ASSIGN_OR_RETURN(out.table, merging.Target());
  target_.NoteMerge();
  if (HasAction(merge, ActionKind::kNothing)) {
    const ChangedView* const through = target_.through();
    context_.required().Need(through != nullptr ? through->mention : context_.required().target(), privilege::kSelect);
  }
  const TablePtr& table = out.table;
  const std::string alias = merge.alias.empty() ? target_.TargetName(*table) : merge.alias;
  Scope source_scope;
  source_scope.clause = "FROM";
  ASSIGN_OR_RETURN(RelationPtr source, merging.Source(alias, source_scope));
  Scope target_scope;
  RETURN_IF_ERROR(queries_.AddTable(target_scope, {alias, table->schema_name, table->name(), table}));
  ASSIGN_OR_RETURN(const RelationPtr scan, TargetRows(table, alias, RowLock::kNone, target_scope));
  for (const RelationColumn& column : scan->columns) out.old_row.push_back(column.id);
  for (size_t i = 0; i < table->columns().size(); ++i) out.new_row.push_back(context_.NewColumn());
  ASSIGN_OR_RETURN(const RelationPtr visible, target_.ForOwnerOfTarget([&] {
    return table->is_view() ? StatusOr<RelationPtr>(scan) : policies_.Target(scan);
  }));
  ASSIGN_OR_RETURN(RelationPtr target, target_.ShownThroughView(table, out.old_row, visible));
  if (target_.through() != nullptr) {
    ASSIGN_OR_RETURN(target_scope, target_.TargetRow(table, alias, out.old_row));
  }
  Scope both = WithNamesOfBoth(target_scope, source_scope);
  both.clause = "JOIN conditions";
  ASSIGN_OR_RETURN(const ExprPtr bound, expressions_.Bind(*merge.on, both));
  ASSIGN_OR_RETURN(const ExprPtr on, coercer_.CoerceBool(bound, "JOIN/ON"));
  RETURN_IF_ERROR(merging.AddActions(target_scope, source_scope, out));
  RETURN_IF_ERROR(merging.AddRules(out));
  RETURN_IF_ERROR(merging.AddReturning(source_scope, alias, out));
  RETURN_IF_ERROR(target_.NeedOfViews(TargetResolver::ViewConditions::kAll));
  RETURN_IF_ERROR(target_.ForOwnerOfTarget([&]() -> Status {
    RETURN_IF_ERROR(merging.AddPolicies(out));
    return merging.GuardTarget(*visible, out);
  }));
  RETURN_IF_ERROR(merging.AddViewChecks(out));
  out.on = on;
  for (const Relation* filter = target.get(); filter->kind == Relation::Kind::kFilter; filter = filter->inputs[0].get())
    out.target_condition = MakeAnd({filter->condition, out.target_condition});
  const bool keeps_source = HasAction(merge, ActionKind::kInsert);
  const bool keeps_target = HasClauseFor(merge, ActionMatch::kTargetOnly);
  if (keeps_target) out.source_presence = AddPresence(context_, source);
  if (table->is_view()) out.target_presence = AddPresence(context_, target);
  auto join = std::make_shared<Relation>();
  join->kind = Relation::Kind::kJoin;
  join->join = keeps_source ? (keeps_target ? JoinType::kFull : JoinType::kLeft)
                            : (keeps_target ? JoinType::kRight : JoinType::kInner);
  join->condition = on;
  join->columns = source->columns;
  join->columns.insert(join->columns.end(), target->columns.begin(), target->columns.end());
  join->inputs = {std::move(source), target};
  out.input = queries_.LeaveWith(frames, std::move(join));
  return BoundNode(std::move(out));
}

}  // namespace orrery::sql
