#include "orrery/sql/session/plan_outline.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "orrery/sql/optimizer/optimizer.h"

namespace orrery::sql {
namespace {

using PendingNodes = absl::InlinedVector<std::pair<const PhysicalNode*, uint32_t>, 8>;  // with their depths

PendingNodes RootsOf(const PhysicalPlan& plan) {
  PendingNodes pending;
  for (auto sub = plan.subplans.rbegin(); sub != plan.subplans.rend(); ++sub) {
    if (sub->root && !sub->of_lock) pending.emplace_back(sub->root.get(), 1);
  }
  if (plan.root) pending.emplace_back(plan.root.get(), 0);
  return pending;
}

// In preorder, without recursion, and without the projections that EXPLAIN omits too.
template <class Visit>
void WalkPlan(PendingNodes pending, PrunablePartitions partitions, const Visit& visit) {
  while (!pending.empty()) {
    auto [node, depth] = pending.back();
    pending.pop_back();
    if (node->kind != PhysicalKind::kProject) visit(*node, depth++);
    if (partitions == PrunablePartitions::kSkip && node->kind == PhysicalKind::kSetOperation &&
        node->As<PhysicalSetOperation>().pruning)
      continue;
    for (auto input = node->inputs.rbegin(); input != node->inputs.rend(); ++input)
      pending.emplace_back(input->get(), depth);
  }
}

ScanCount IndexScanOf(const Table& table, uint32_t index) {
  return {table.id().value(), table.indexes[index].descriptor.id.value(), 1};
}

ScanCount AccessOfNode(const PhysicalNode& node) {
  switch (node.kind) {
    case PhysicalKind::kPointGet:
    case PhysicalKind::kPointUpdate:
    case PhysicalKind::kPointDelete: return IndexScanOf(*node.As<PhysicalPoint>().table, 0);
    case PhysicalKind::kPointInsert: return {node.As<PhysicalPointInsert>().table->id().value(), 0, 0};
    case PhysicalKind::kInsert: return {node.As<PhysicalInsert>().table->id().value(), 0, 0};
    case PhysicalKind::kKeyLookup:
      return IndexScanOf(*node.As<PhysicalKeyLookup>().table, node.As<PhysicalKeyLookup>().index);
    case PhysicalKind::kLookupJoin:
      return IndexScanOf(*node.As<PhysicalLookupJoin>().table, node.As<PhysicalLookupJoin>().index);
    case PhysicalKind::kHashJoin: {
      const auto& lookup = node.As<PhysicalHashJoin>().lookup;
      return lookup ? IndexScanOf(*lookup->table, lookup->index) : ScanCount();
    }
    case PhysicalKind::kScan: {
      const auto& scan = node.As<PhysicalScan>();
      const bool is_sequential = scan.index == 0 && scan.is_one_span() && scan.bounds.unbounded();
      return is_sequential ? ScanCount{scan.table->id().value(), 0, 1} : IndexScanOf(*scan.table, scan.index);
    }
    default: return {};
  }
}

}  // namespace

void OutlinePartition(const PhysicalNode& input, std::vector<ScanCount>& scans) {
  WalkPlan({{&input, 0}}, PrunablePartitions::kSkip, [&](const PhysicalNode& node, uint32_t) {
    if (const ScanCount access = AccessOfNode(node); access.table != 0) scans.push_back(access);
  });
}

uint64_t OutlinePlan(const PhysicalPlan& plan, std::vector<ScanCount>& scans, PrunablePartitions partitions) {
  uint64_t id = 0;
  WalkPlan(RootsOf(plan), partitions, [&](const PhysicalNode& node, uint32_t depth) {
    const ScanCount access = AccessOfNode(node);
    if (access.table != 0) scans.push_back(access);
    for (const uint64_t part : {uint64_t(node.kind) + 1, uint64_t{depth}, access.table, access.index})
      id = (id ^ part) * 0x9e3779b97f4a7c15;
  });
  return id | 1;
}

std::vector<PlanStep> StepsOf(const PhysicalPlan& plan, std::span<const Execution::NodeStatistics> measured) {
  constexpr size_t kStepsMax = 100;
  std::vector<PlanStep> steps;
  WalkPlan(RootsOf(plan), PrunablePartitions::kInclude, [&](const PhysicalNode& node, uint32_t depth) {
    if (steps.size() == kStepsMax) return;
    const bool is_lookup = node.kind == PhysicalKind::kLookupJoin;
    PlanStep& step = steps.emplace_back(PlanStep{
        .depth = depth,
        .name = ExplainNodeName(node),
        .is_join = is_lookup || node.kind == PhysicalKind::kHashJoin || node.kind == PhysicalKind::kNestedLoopJoin,
        .estimated_rows = node.estimate.rows,
        .cost = node.estimate.total_cost});
    if (is_lookup) {
      const auto& join = node.As<PhysicalLookupJoin>();
      step.name = "Lookup Join using " + join.table->indexes[join.index].descriptor.name + " on " + join.table->name();
    }
    const auto actual = std::ranges::find(measured, &node, &Execution::NodeStatistics::node);
    if (actual == measured.end()) return;
    step.loops = actual->loops;
    step.rows = actual->rows;
    step.time_ns = actual->time.count();
    step.bytes_spilled = actual->traffic.bytes_spilled;
  });
  return steps;
}

}  // namespace orrery::sql
