#include "orrery/sql/optimizer/optimizer.h"

#include <algorithm>

#include "orrery/sql/catalog/table_family.h"
#include "orrery/sql/optimizer/cached_part.h"
#include "sql/optimizer/changes.h"
#include "sql/optimizer/column_reads.h"
#include "sql/optimizer/direct.h"
#include "sql/optimizer/rewrite/unread_columns.h"
#include "sql/optimizer/session_effects.h"
#include "sql/optimizer/verify.h"
#include "sql/optimizer/written_locks.h"

namespace orrery::sql {
namespace {

using optimizer::Builder;
using optimizer::Built;

bool UsesDirectPath(Builder& builder) { return builder.planner().context().controls().uses_direct_path; }

Status PlanQuery(const BoundQuery& query, Builder& builder, PhysicalPlan& plan) {
  ASSIGN_OR_RETURN(const RelationPtr root, optimizer::Prepare(builder, query.root));
  std::vector<ColumnId> columns;
  for (const auto& column : root->columns) columns.push_back(column.id);
  builder.Need(columns);
  plan.result = query.result;
  optimizer::PlanningContext& context = builder.planner().context();
  if (UsesDirectPath(builder) && context.hints().empty() && context.Penalty(PlanMethod::kIndexScan) == 0) {
    ASSIGN_OR_RETURN(plan.root, optimizer::TryPointGet(builder, *root, plan));
  }
  plan.direct = plan.root != nullptr;
  if (plan.direct) return OkStatus();
  ASSIGN_OR_RETURN(Built built, builder.Build(*root));
  ASSIGN_OR_RETURN(built, builder.Arrange(std::move(built), columns, root->columns));
  plan.root = std::move(built.node);
  return OkStatus();
}

// The direct path computes all rows before it evaluates ON CONFLICT and RETURNING for the first.
bool ShowsOrderOfRows(const PhysicalPointInsert& insert) {
  if (insert.rows.size() < 2 || (insert.returning.empty() && !insert.on_conflict)) return false;
  optimizer::SessionEffects effects;
  for (const std::vector<ExprPtr>& row : insert.rows) effects.AddAll(row);
  effects.AddAll(insert.returning);
  if (!insert.on_conflict) return effects.AreObservable();
  for (const PhysicalAssignment& assignment : insert.on_conflict->set) effects.AddAll({&assignment.expr, 1});
  effects.AddAll({&insert.on_conflict->where, 1});
  return effects.AreObservable();
}

bool HasTriggerBeforeInsert(const Table& table) {
  const auto is_one = [](const TriggerDescriptor& trigger) {
    return trigger.for_each_row && trigger.timing != TriggerTiming::kAfter && trigger.IsFor(TriggerEvent::kInsert);
  };
  const auto has_one = [&](const TableFamily::Member& member) {
    return std::ranges::any_of(member.table->descriptor.triggers, is_one);
  };
  return std::ranges::any_of(table.descriptor.triggers, is_one) ||
         (table.family && std::ranges::any_of(table.family->members, has_one));
}

// A trigger can read what a row's expressions leave in the session, as with currval(), and the reverse.
void AddInputsOfTriggers(const PhysicalNode& node, optimizer::NodeSet& row_by_row) {
  if (node.kind == PhysicalKind::kInsert && HasTriggerBeforeInsert(*node.As<PhysicalInsert>().table))
    row_by_row.insert(node.inputs[0].get());
  for (const PhysicalNodePtr& input : node.inputs) AddInputsOfTriggers(*input, row_by_row);
}

Status PlanInsert(const BoundInsert& insert, Builder& builder, PhysicalPlan& plan) {
  plan.result = insert.result;
  plan.read_only = false;
  ASSIGN_OR_RETURN(const RelationPtr input, optimizer::Prepare(builder, insert.input));
  if (!plan.calls_volatile && UsesDirectPath(builder)) {
    ASSIGN_OR_RETURN(plan.root, optimizer::TryPointInsert(builder, insert));
    if (plan.root && ShowsOrderOfRows(plan.root->As<PhysicalPointInsert>())) plan.root = nullptr;
  }
  plan.direct = plan.root != nullptr;
  if (plan.direct) return OkStatus();
  ASSIGN_OR_RETURN(plan.root, optimizer::BuildInsert(builder, insert, input));
  return OkStatus();
}

Status PlanUpdate(const BoundUpdate& update, Builder& builder, PhysicalPlan& plan) {
  plan.result = update.result;
  plan.read_only = false;
  ASSIGN_OR_RETURN(const RelationPtr input, optimizer::Prepare(builder, update.input));
  BoundUpdate normalized = update;
  normalized.input = input;
  if (!plan.calls_volatile && UsesDirectPath(builder)) {
    ASSIGN_OR_RETURN(plan.root, optimizer::TryPointUpdate(builder, normalized));
  }
  plan.direct = plan.root != nullptr;
  if (plan.direct) return OkStatus();
  ASSIGN_OR_RETURN(plan.root, optimizer::BuildUpdate(builder, update, input));
  return OkStatus();
}

Status PlanDelete(const BoundDelete& del, Builder& builder, PhysicalPlan& plan) {
  plan.result = del.result;
  plan.read_only = false;
  ASSIGN_OR_RETURN(const RelationPtr input, optimizer::Prepare(builder, del.input));
  BoundDelete normalized = del;
  normalized.input = input;
  if (!plan.calls_volatile && UsesDirectPath(builder)) {
    ASSIGN_OR_RETURN(plan.root, optimizer::TryPointDelete(builder, normalized));
  }
  plan.direct = plan.root != nullptr;
  if (plan.direct) return OkStatus();
  ASSIGN_OR_RETURN(plan.root, optimizer::BuildDelete(builder, del, input));
  return OkStatus();
}

Status PlanMerge(const BoundMerge& merge, Builder& builder, PhysicalPlan& plan) {
  plan.result = merge.result;
  plan.read_only = false;
  plan.hides_own_writes = true;
  ASSIGN_OR_RETURN(const RelationPtr input, optimizer::Prepare(builder, merge.input));
  ASSIGN_OR_RETURN(plan.root, optimizer::BuildMerge(builder, merge, input));
  return OkStatus();
}

}  // namespace

StatusOr<PhysicalPlanPtr> Optimize(const BoundStatement& statement, const OptimizerOptions& options) {
  return OptimizeForCache(statement, options, nullptr);
}

StatusOr<PhysicalPlanPtr> OptimizeForCache(const BoundStatement& statement, const OptimizerOptions& options,
                                           const CachedPart& cached_part) {
  auto plan = std::make_shared<PhysicalPlan>();
  plan->parameter_types = statement.parameter_types;
  plan->uses = statement.uses;
  plan->command = statement.command;
  plan->cacheable = statement.cacheable;
  plan->calls_volatile = statement.calls_volatile;
  Builder builder(options, *plan);
  builder.planner().context().SetCachedPart(cached_part);
  if (const auto* query = std::get_if<BoundQuery>(&statement.node)) {
    RETURN_IF_ERROR(PlanQuery(*query, builder, *plan));
  } else if (const auto* insert = std::get_if<BoundInsert>(&statement.node)) {
    RETURN_IF_ERROR(PlanInsert(*insert, builder, *plan));
  } else if (const auto* update = std::get_if<BoundUpdate>(&statement.node)) {
    RETURN_IF_ERROR(PlanUpdate(*update, builder, *plan));
  } else if (const auto* del = std::get_if<BoundDelete>(&statement.node)) {
    RETURN_IF_ERROR(PlanDelete(*del, builder, *plan));
  } else if (const auto* merge = std::get_if<BoundMerge>(&statement.node)) {
    RETURN_IF_ERROR(PlanMerge(*merge, builder, *plan));
  } else {
    return InternalError("optimizer: the statement has no plan");
  }
  for (const optimizer::Hint& hint : builder.planner().context().hints())
    if (!hint.is_used) plan->unused_hints.push_back(hint.text);
  plan->unread_columns = optimizer::FindUnreadColumns(statement.node);
  if (!plan->direct) {
    optimizer::NoteWrittenLocks(*plan);
    if (builder.planner().context().Penalty(PlanMethod::kIndexOnlyScan) == 0) optimizer::DropUnreadColumns(*plan);
  }
  RETURN_IF_ERROR(optimizer::VerifyPlan(*plan, plan->direct ? nullptr : &plan->row_by_row));
  if (!plan->read_only && !plan->is_immutable) AddInputsOfTriggers(*plan->root, plan->row_by_row);
  return PhysicalPlanPtr(plan);
}

}  // namespace orrery::sql
