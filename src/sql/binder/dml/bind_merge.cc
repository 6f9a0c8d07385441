// MERGE: the source's rows, each with the target's row that matches, and what is done with each.
#include <algorithm>
#include <optional>

#include "orrery/sql/parser/parsed_merge.h"
#include "sql/binder/ddl/sequence_binder.h"
#include "sql/binder/query/policy_binder.h"
#include "sql/binder/query/select_block.h"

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
}  // namespace

// The actions of one statement. As its binder, for one call.
class StatementBinder::Merging {
 public:
  Merging(StatementBinder& binder, const MergeStatement& merge) : binder_(binder), merge_(merge) {}

  // An action behind one without a condition would never be taken.
  Status CheckReachable() const {
    bool has_ended[2] = {};
    for (const ParsedMergeAction& action : merge_.actions) {
      if (has_ended[action.matched])
        return binder_.Error("42601", "unreachable WHEN clause specified after unconditional WHEN clause");
      has_ended[action.matched] = !action.condition;
    }
    return OkStatus();
  }

  // What stands in USING; the target is not to be seen from there.
  StatusOr<RelationPtr> Source(const std::string& alias, Scope& scope) const {
    ASSIGN_OR_RETURN(RelationPtr source, binder_.FromItem(*merge_.source, scope));
    const auto is_target = [&](const ScopeTable& t) { return t.access == Reach::kOpen && t.alias == alias; };
    if (std::any_of(scope.tables.begin(), scope.tables.end(), is_target))
      return binder_.Error("42712", "name \"" + alias + "\" specified more than once")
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
    for (size_t i = 0; i < out.table->columns().size(); ++i) out.new_row.push_back(binder_.NewColumn());
    const Policies policies(binder_);
    if (HasAction(merge_, ActionKind::kInsert)) {
      ASSIGN_OR_RETURN(out.inserted, binder_.RowRules(out.table, out.new_row, RowChange::kWrite));
      RETURN_IF_ERROR(policies.AddUnmatched(out.table, out.new_row, out.inserted.checks));
    }
    if (HasAction(merge_, ActionKind::kUpdate)) {
      ASSIGN_OR_RETURN(out.updated, binder_.RowRules(out.table, out.new_row, RowChange::kWrite));
      RETURN_IF_ERROR(policies.AddMatched(out.table, out.new_row, PolicyCommand::kUpdate, out.updated.checks));
      RETURN_IF_ERROR(policies.AddChecks(out.table, out.new_row, PolicyCommand::kUpdate, false, out.updated.checks));
    }
    if (HasAction(merge_, ActionKind::kDelete)) {
      ASSIGN_OR_RETURN(out.deleted, binder_.RowRules(out.table, out.new_row, RowChange::kDelete));
      RETURN_IF_ERROR(policies.AddMatched(out.table, out.new_row, PolicyCommand::kDelete, out.deleted.checks));
    }
    return OkStatus();
  }

 private:
  StatusOr<BoundMergeAction> Action(const ParsedMergeAction& action, const Table& table, const Scope& from) const {
    BoundMergeAction out{.matched = action.matched, .kind = BoundMergeAction::Kind(action.kind)};
    Scope scope = from;
    scope.clause = "MERGE WHEN conditions";
    if (action.condition) {
      ASSIGN_OR_RETURN(const ExprPtr condition, binder_.Bind(*action.condition, scope));
      ASSIGN_OR_RETURN(out.condition, binder_.CoerceBool(condition, "WHEN"));
    }
    if (action.kind == ActionKind::kInsert) {
      ASSIGN_OR_RETURN(out.set, NewRow(action, table, scope));
    }
    if (action.kind != ActionKind::kUpdate) return out;
    AssignedRows rows;
    ASSIGN_OR_RETURN(out.set, binder_.Assignments(action.set, table, scope, rows));
    // There is no relation to compute a row in: each column asks the subquery for itself.
    for (const ExprPtr& row : rows.exprs)
      if (HasSideEffects(*row->query))
        return binder_.Error("0A000", "assignment of a volatile subquery to several columns in MERGE is not supported",
                             row->position);
    for (BoundAssignment& assignment : out.set) assignment.expr = WithRows(assignment.expr, rows);
    return out;
  }

  StatusOr<std::vector<BoundAssignment>> NewRow(const ParsedMergeAction& action, const Table& table,
                                                Scope& scope) const {
    scope.clause = "VALUES";
    ASSIGN_OR_RETURN(const std::vector<uint32_t> columns, binder_.InsertColumns(action.columns, table));
    if (action.values.size() > columns.size())
      return binder_.Error("42601", "INSERT has more expressions than target columns",
                           action.values[columns.size()]->position);
    if (action.values.size() < columns.size() && !action.columns.empty())
      return binder_.Error("42601", "INSERT has more target columns than expressions",
                           action.columns[action.values.size()].position);
    std::vector<BoundAssignment> row(table.columns().size());
    for (uint32_t i = 0; i < row.size(); ++i) {
      row[i].ordinal = i;
      ASSIGN_OR_RETURN(row[i].expr, binder_.Default(table, i));
    }
    for (size_t i = 0; i < action.values.size(); ++i) {
      const ColumnDescriptor& column = table.columns()[columns[i]];
      binder_.required_.Need(binder_.required_.target(), privilege::kInsert, column.id);
      if (action.values[i]->kind == P::Kind::kDefault) continue;
      RETURN_IF_ERROR(binder_.CheckNotGenerated(table, std::span(columns).subspan(i, 1)));
      ASSIGN_OR_RETURN(const ExprPtr value,
                       binder_.BindAs(*action.values[i], scope, column.full_type(), CastContext::kAssignment));
      ASSIGN_OR_RETURN(const bool is_stored, Sequences(binder_).TakesValue(action.overriding, column));
      if (!is_stored) continue;
      ASSIGN_OR_RETURN(row[columns[i]].expr, binder_.Assign(value, column, action.values[i]->position));
    }
    return row;
  }

  StatementBinder& binder_;
  const MergeStatement& merge_;
};

StatusOr<BoundNode> StatementBinder::Merge(const MergeStatement& merge) {
  const Merging merging(*this, merge);
  CteFrames frames;
  RETURN_IF_ERROR(EnterWith(merge.ctes, nullptr, frames));
  RETURN_IF_ERROR(merging.CheckReachable());
  const auto named = FindTable(merge.table);
  const bool is_view = named.ok() && (*named)->is_view();
  if (is_view || (named.ok() && (*named)->descriptor.kind == RelationKind::kMaterializedView))
    return Error("0A000", "cannot execute MERGE on relation \"" + (*named)->name() + "\"")
        .WithDetail(std::string("This operation is not supported for ") + (is_view ? "views." : "materialized views."));
  ASSIGN_OR_RETURN(const TablePtr table, FindTarget(merge.table, NeededBy(merge)));
  const std::string alias = merge.alias.empty() ? table->name() : merge.alias;
  BoundMerge out;
  out.table = table;
  Scope source_scope;
  source_scope.clause = "FROM";
  ASSIGN_OR_RETURN(RelationPtr source, merging.Source(alias, source_scope));
  Scope both;
  RETURN_IF_ERROR(AddTable(both, {alias, table->schema_name, table->name(), table}));
  ASSIGN_OR_RETURN(const RelationPtr scan, ScanOf(table, alias, required_.target(), both));
  for (const RelationColumn& column : scan->columns) out.old_row.push_back(column.id);
  const Policies policies(*this);
  ASSIGN_OR_RETURN(const RelationPtr target, policies.Target(scan));
  Scope unmatched = both;  // the target's columns are known there, but have no values
  for (ScopeTable& known : unmatched.tables) known.access = Reach::kHidden;
  for (ScopeColumn& known : unmatched.columns) known.access = Reach::kHidden;
  for (Scope* const scope : {&both, &unmatched}) {
    scope->tables.insert(scope->tables.end(), source_scope.tables.begin(), source_scope.tables.end());
    scope->columns.insert(scope->columns.end(), source_scope.columns.begin(), source_scope.columns.end());
  }
  both.clause = "JOIN conditions";
  ASSIGN_OR_RETURN(const ExprPtr bound, Bind(*merge.on, both));
  ASSIGN_OR_RETURN(const ExprPtr on, CoerceBool(bound, "JOIN/ON"));
  out.on = on;
  RETURN_IF_ERROR(merging.AddActions(both, unmatched, out));
  RETURN_IF_ERROR(merging.AddRules(out));
  RETURN_IF_ERROR(policies.Guard(*target, table, out.old_row, Policies::Use::kRead));
  if (target->kind == Relation::Kind::kFilter) out.on = MakeAnd({target->condition, out.on});
  auto join = std::make_shared<Relation>();
  join->kind = Relation::Kind::kJoin;
  join->join = HasAction(merge, ActionKind::kInsert) ? JoinType::kLeft : JoinType::kInner;
  join->condition = on;
  join->columns = source->columns;
  join->columns.insert(join->columns.end(), target->columns.begin(), target->columns.end());
  join->inputs = {std::move(source), target};
  out.input = LeaveWith(frames, std::move(join));
  return BoundNode(std::move(out));
}

}  // namespace orrery::sql
