#include "sql/optimizer/changes.h"

#include <algorithm>

#include "sql/optimizer/direct.h"
#include "sql/optimizer/rewrite/normalize.h"

namespace orrery::sql::optimizer {
namespace {

void NeedAll(Builder& builder, const std::vector<ExprPtr>& exprs) {
  ColumnSet reads;
  for (const auto& e : exprs) AddReads(e, reads);
  builder.Need(reads);
}

const RelationColumn* FindColumnOf(const Relation& r, ColumnId id) {
  const auto it = std::find_if(r.columns.begin(), r.columns.end(), [&](const auto& c) { return c.id == id; });
  return it == r.columns.end() ? nullptr : &*it;
}

// The old row first, by ordinal, then every other column that is needed.
StatusOr<Built> WithOldRowFirst(Builder& builder, Built built, const Relation& input,
                                const std::vector<ColumnId>& old_row) {
  std::vector<ColumnId> columns = old_row;
  for (const ColumnId id : built.slots) {
    if (std::find(old_row.begin(), old_row.end(), id) == old_row.end() && FindColumnOf(input, id))
      columns.push_back(id);
  }
  std::vector<RelationColumn> types;
  for (const ColumnId id : columns) {
    const RelationColumn* column = FindColumnOf(input, id);
    if (!column) return InternalError("optimizer: column " + std::to_string(id) + " of the target is missing");
    types.push_back(*column);
  }
  return builder.Arrange(std::move(built), columns, types);
}

// The rows to change.
StatusOr<Built> BuildTarget(Builder& builder, const Table& table, const RelationPtr& input,
                            const std::vector<ColumnId>& old_row) {
  builder.Need(old_row);
  ASSIGN_OR_RETURN(Built built,
                   table.is_view() ? builder.Build(*input) : builder.BuildLock(input, LockPurpose::kWrite));
  return WithOldRowFirst(builder, std::move(built), *input, old_row);
}

}  // namespace

StatusOr<RelationPtr> Prepare(Builder& builder, const RelationPtr& input) {
  // Rewriting and running recur over the tree, on a session's stack.
  if (!IsShallow(*input)) {
    return Status(Code::kResourceExhausted, "54001", "stack depth limit exceeded")
        .WithHint("Use fewer tables, windows and subqueries in one statement.");
  }
  return builder.planner().Prepare(input, Outputs(*input));
}

StatusOr<PhysicalNodePtr> BuildInsert(Builder& builder, const BoundInsert& insert, const RelationPtr& input) {
  std::vector<ColumnId> columns;
  for (const auto& column : input->columns) columns.push_back(column.id);
  builder.Need(columns);
  ASSIGN_OR_RETURN(Built built, builder.Build(*input));
  ASSIGN_OR_RETURN(built, builder.Arrange(std::move(built), columns, input->columns));
  auto node = std::make_unique<PhysicalInsert>();
  node->inputs.push_back(std::move(built.node));
  node->table = insert.table;
  ASSIGN_OR_RETURN(node->rules, TranslateRules(builder, insert.rules, insert.new_row));
  ASSIGN_OR_RETURN(node->on_conflict, TranslateOnConflict(builder, *insert.table, insert.on_conflict));
  ASSIGN_OR_RETURN(node->returning, builder.TranslateAll(insert.returning, insert.new_row));
  SetResult(*node, insert.result);
  SetEstimate(*node, node->inputs[0]->estimate.rows);
  return PhysicalNodePtr(std::move(node));
}

StatusOr<PhysicalNodePtr> BuildUpdate(Builder& builder, const BoundUpdate& update, const RelationPtr& input) {
  for (const auto& a : update.set) NeedAll(builder, {a.expr});
  NeedAll(builder, update.returning);
  ASSIGN_OR_RETURN(Built built, BuildTarget(builder, *update.table, input, update.old_row));
  auto node = std::make_unique<PhysicalUpdate>();
  node->table = update.table;
  ASSIGN_OR_RETURN(node->set, TranslateAssignments(builder, update.set, built.slots));
  ASSIGN_OR_RETURN(node->rules, TranslateRules(builder, update.rules, update.new_row));
  std::vector<ColumnId> returned = update.new_row;
  returned.insert(returned.end(), built.slots.begin() + ptrdiff_t(update.old_row.size()), built.slots.end());
  ASSIGN_OR_RETURN(node->returning, builder.TranslateAll(update.returning, returned));
  SetResult(*node, update.result);
  const double rows = built.node->estimate.rows;
  node->inputs.push_back(std::move(built.node));
  SetEstimate(*node, rows);
  return PhysicalNodePtr(std::move(node));
}

StatusOr<PhysicalNodePtr> BuildDelete(Builder& builder, const BoundDelete& del, const RelationPtr& input) {
  NeedAll(builder, del.returning);
  ASSIGN_OR_RETURN(Built built, BuildTarget(builder, *del.table, input, del.old_row));
  auto node = std::make_unique<PhysicalDelete>();
  node->table = del.table;
  ASSIGN_OR_RETURN(node->rules, TranslateRules(builder, del.rules, del.old_row));
  ASSIGN_OR_RETURN(node->returning, builder.TranslateAll(del.returning, built.slots));
  SetResult(*node, del.result);
  const double rows = built.node->estimate.rows;
  node->inputs.push_back(std::move(built.node));
  SetEstimate(*node, rows);
  return PhysicalNodePtr(std::move(node));
}

// Rows are locked when it is known that they are to be changed, so not below.
StatusOr<PhysicalNodePtr> BuildMerge(Builder& builder, const BoundMerge& merge, const RelationPtr& input) {
  builder.Need(merge.old_row);
  NeedAll(builder, {merge.on, merge.target_condition, merge.source_presence, merge.target_presence});
  NeedAll(builder, merge.returning);
  for (const BoundMergeAction& action : merge.actions) {
    NeedAll(builder, {action.condition});
    for (const BoundAssignment& a : action.set) NeedAll(builder, {a.expr});
  }
  ASSIGN_OR_RETURN(Built built, builder.Build(*input));
  ASSIGN_OR_RETURN(built, WithOldRowFirst(builder, std::move(built), *input, merge.old_row));
  auto node = std::make_unique<PhysicalMerge>();
  node->table = merge.table;
  ASSIGN_OR_RETURN(node->on, builder.Translate(merge.on, built.slots));
  ASSIGN_OR_RETURN(node->inserted, TranslateRules(builder, merge.inserted, merge.new_row));
  ASSIGN_OR_RETURN(node->updated, TranslateRules(builder, merge.updated, merge.new_row));
  ASSIGN_OR_RETURN(node->deleted, TranslateRules(builder, merge.deleted, merge.new_row));
  for (const BoundMergeAction& action : merge.actions) {
    PhysicalMergeAction& out = node->actions.emplace_back();
    out.match = action.match;
    out.kind = action.kind;
    ASSIGN_OR_RETURN(out.condition, builder.Translate(action.condition, built.slots));
    ASSIGN_OR_RETURN(out.set, TranslateAssignments(builder, action.set, built.slots));
  }
  ASSIGN_OR_RETURN(node->target_condition, builder.Translate(merge.target_condition, built.slots));
  ASSIGN_OR_RETURN(node->source_presence, builder.Translate(merge.source_presence, built.slots));
  ASSIGN_OR_RETURN(node->target_presence, builder.Translate(merge.target_presence, built.slots));
  std::vector<ColumnId> returned = merge.new_row;
  returned.insert(returned.end(), built.slots.begin() + ptrdiff_t(merge.old_row.size()), built.slots.end());
  returned.push_back(merge.action_name);
  ASSIGN_OR_RETURN(node->returning, builder.TranslateAll(merge.returning, returned));
  SetResult(*node, merge.result);
  const double rows = built.node->estimate.rows;
  node->inputs.push_back(std::move(built.node));
  SetEstimate(*node, rows);
  return PhysicalNodePtr(std::move(node));
}

// Inside WITH.
StatusOr<Built> Builder::BuildChange(const Relation& r) {
  plan_.read_only = false;
  plan_.hides_own_writes = true;
  ++volatile_parts_;
  const auto build = [&]() -> StatusOr<PhysicalNodePtr> {
    const BoundNode& change = r.change->node;
    if (const auto* insert = std::get_if<BoundInsert>(&change)) {
      ASSIGN_OR_RETURN(const RelationPtr input, Prepare(*this, insert->input));
      return BuildInsert(*this, *insert, input);
    }
    if (const auto* update = std::get_if<BoundUpdate>(&change)) {
      ASSIGN_OR_RETURN(const RelationPtr input, Prepare(*this, update->input));
      return BuildUpdate(*this, *update, input);
    }
    if (const auto* del = std::get_if<BoundDelete>(&change)) {
      ASSIGN_OR_RETURN(const RelationPtr input, Prepare(*this, del->input));
      return BuildDelete(*this, *del, input);
    }
    if (const auto* merge = std::get_if<BoundMerge>(&change)) {
      ASSIGN_OR_RETURN(const RelationPtr input, Prepare(*this, merge->input));
      return BuildMerge(*this, *merge, input);
    }
    return InternalError("optimizer: no data change inside WITH");
  };
  Built built;
  ASSIGN_OR_RETURN(built.node, build());
  for (const RelationColumn& column : r.columns) built.slots.push_back(column.id);
  return built;
}

}  // namespace orrery::sql::optimizer
