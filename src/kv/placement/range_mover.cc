#include "kv/placement/range_mover.h"

#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"

namespace orrery::kv {
namespace {

constexpr int kStepsMax = 25;

}  // namespace

bool RangeMover::IsReachable(const NodeState& node) const {
  return node.live && (!deps_.version || UnderstoodBy(node.descriptor) >= uint32_t(Feature::kRangeMerges));
}

StatusOr<RangeCommandResult> RangeMover::Call(const runtime::Context& context, NodeId node,
                                              const RangeCommand& command) const {
  if (node == deps_.membership.self()) return deps_.local_store(context, command);
  RangeCommandResult result;
  RETURN_IF_ERROR(runtime::CallMessage(context.runtime().transport(), context, node, runtime::Method::kRangeCommand,
                                       command, result));
  return result;
}

std::map<NodeId, RangeCommandResult> RangeMover::Broadcast(const runtime::Context& context,
                                                           const RangeCommand& command) const {
  std::map<NodeId, RangeCommandResult> results;
  runtime::Mutex mutex("range_mover");
  const auto ask = [&](const runtime::Context& task, NodeId node) -> Status {
    ASSIGN_OR_RETURN(RangeCommandResult result, Call(task, node, command));
    const runtime::MutexLock lock(mutex);
    results[node] = std::move(result);
    return OkStatus();
  };
  runtime::TaskGroup calls(context.WithTimeout(KnobTime("placement.report_timeout")), "range reports");
  for (const NodeState& node : deps_.membership.Nodes()) {
    const NodeId id = node.descriptor.node;
    if (id == deps_.membership.self() || !IsReachable(node)) continue;
    calls.Spawn({}, [&ask, id](const runtime::Context& task) { return ask(task, id); });
  }
  IgnoreError(ask(context, deps_.membership.self()), "a node that fails has no report");
  IgnoreError(calls.Join(), "a node that fails has no report");
  return results;
}

Status RangeMover::RunAtLeaseholder(const runtime::Context& context, NodeId node, const RangeCommand& command) const {
  for (int step = 1; step <= kStepsMax; ++step) {
    ASSIGN_OR_RETURN(const RangeCommandResult result,
                     Call(context.WithTimeout(KnobTime("placement.step_timeout")), node, command));
    if (!result.continue_at) return OkStatus();
    if (std::exchange(node, result.continue_at) != result.continue_at) continue;
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, step * KnobTime("placement.step_pause")));
  }
  return AbortedError("range " + ToString(command.range) + " is busy, or its lease cannot move");
}

Status RangeMover::Execute(const runtime::Context& context, const RangeMove& move) const {
  using Kind = RangeCommand::Kind;
  if (!move.split_keys.empty()) {
    return RunAtLeaseholder(context, move.from[0],
                            {.kind = Kind::kSplit, .range = move.range, .keys = move.split_keys});
  }
  RangeCommand relocate{.kind = Kind::kRelocate, .range = move.range};
  for (const NodeId id : move.to) {
    const auto node = deps_.membership.Find(id);
    if (!node) return NotFoundError("the cluster has no node " + ToString(id));
    relocate.voters.push_back({.node = id, .store = node->store});
  }
  RETURN_IF_ERROR(RunAtLeaseholder(context, move.from[0], relocate));
  if (!move.merge_into) return OkStatus();
  const bool force = move.reason == MoveReason::kOperator;
  return RunAtLeaseholder(context, move.to[0],
                          {.kind = Kind::kMerge, .range = move.merge_into, .right = move.range, .force = force});
}

}  // namespace orrery::kv
