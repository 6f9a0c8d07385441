#include "orrery/kv/placement/balancer.h"

#include <algorithm>
#include <deque>
#include <limits>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "kv/placement/allocation.h"
#include "kv/placement/load_history.h"
#include "kv/placement/range_mover.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/residence.h"
#include "orrery/runtime/for_each.h"

namespace orrery::kv {
namespace {

using runtime::Context;
using runtime::MutexLock;

constexpr size_t kMoversMax = 8;  // for moves that copy data, and as many for the others
constexpr size_t kSurveyedRangesPerRound = 2000;

AllocatorRange PlacementOf(const RangeSummary& range) {
  return ToAllocatorRange({range.descriptor},
                          range.leaseholder ? range.leaseholder : range.descriptor.replicas[0].node);
}

class BalancerImpl final : public Balancer {
 public:
  BalancerImpl(const BalancerOptions& options, BalancerDeps deps) : options_(options), deps_(std::move(deps)) {}

  void Start(const Context& context) override {
    task_ = std::make_unique<runtime::TaskGroup>(context, "allocator");
    task_->Spawn({}, [this](const Context& task) {
      runtime::TaskGroup movers(task, "range mover");
      while (task.runtime().scheduler().SleepFor(task, options_.interval).ok()) RunRound(task, movers);
      return movers.Join();
    });
  }

  void Stop() override {
    if (!task_) return;
    task_->Cancel();
    IgnoreError(task_->Join(), "the tasks were cancelled");
    task_.reset();
  }

  StatusOr<RangeAdminResponse> Administer(const Context& context, const RangeAdminRequest& request) override {
    RangeAdminResponse response;
    const NodeId leader = FindLeader(deps_.membership.Nodes());
    if (leader && leader != deps_.membership.self() && !request.forwarded) {
      RangeAdminRequest forwarded = request;
      forwarded.forwarded = true;
      const Status status = runtime::CallMessage(context.runtime().transport(), context, leader,
                                                 runtime::Method::kRangeAdmin, forwarded, response);
      if (status.ok()) return response;
      if (status.code() != Code::kUnavailable) return status;
    }
    for (int attempt = 1;; ++attempt) {
      const Status status = AdministerOnce(context, request, response);
      if (status.ok()) return response;
      if (status.code() != Code::kAborted || attempt == Knob<int>("placement.requested_move_attempts_max"))
        return status;
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, attempt * 100ms));
    }
  }

 private:
  struct Hold {
    MonoTime until;
    Voters destination;  // of a move that has not failed
  };
  struct Lane {
    std::deque<RangeMove> waiting;
    size_t movers = 0;
  };

  bool IsInService(const NodeState& node) const {
    return mover_.IsReachable(node) && node.load.draining == 0 && node.descriptor.role != NodeRole::kSql;
  }

  bool IsInService(NodeId id) const {
    return std::ranges::any_of(deps_.membership.Nodes(), [&](const NodeState& node) {
      return node.descriptor.node == id && !node.retired && IsInService(node);
    });
  }

  NodeId FindLeader(const std::vector<NodeState>& nodes) const {
    const auto first = std::ranges::find_if(nodes, [&](const NodeState& node) { return IsInService(node); });
    return first == nodes.end() ? NodeId() : first->descriptor.node;
  }

  ClusterState DescribeNodes(const std::map<NodeId, RangeCommandResult>& reports) const {
    ClusterState state{.range_bytes_max = options_.range_bytes_max};
    state.may_reshape = !deps_.version || deps_.version->IsActive(Feature::kRangeMerges);
    if (const auto rules = deps_.placement ? deps_.placement->rules() : nullptr) state.rules = *rules;
    for (const NodeState& node : deps_.membership.Nodes()) {
      if (node.descriptor.role == NodeRole::kSql) continue;
      const auto report = reports.find(node.descriptor.node);
      if (report == reports.end() || node.retired || node.load.draining != 0) continue;
      state.nodes[report->first] = {node.descriptor.locality, !report->second.has_bad_disk};
    }
    return state;
  }

  // A survey includes the idle ranges. It is due when gossip shows a change, and otherwise rarely.
  bool IsSurveyDue(const std::vector<NodeState>& nodes) {
    Counts counts;
    size_t ranges = 0;
    for (const NodeState& node : nodes) {
      counts.emplace_back(node.live, node.load.range_count, node.load.lease_count);
      ranges += node.load.lease_count;
    }
    ++rounds_since_survey_;
    if (counts != surveyed_counts_) survey_pause_ = 1;
    if (rounds_since_survey_ < std::max(survey_pause_, int(ranges / kSurveyedRangesPerRound))) return false;
    surveyed_counts_ = std::move(counts);
    survey_pause_ = std::min(2 * survey_pause_, Knob<int>("placement.rounds_between_surveys_max"));
    rounds_since_survey_ = 0;
    return true;
  }

  void RunRound(const Context& context, runtime::TaskGroup& movers) {
    const std::vector<NodeState> nodes = deps_.membership.Nodes();
    const runtime::Clock& clock = context.runtime().clock();
    const bool is_survey = IsSurveyDue(nodes);
    RangeCommand ask{.kind = is_survey ? RangeCommand::Kind::kReportAll : RangeCommand::Kind::kReportActive};
    {
      const MutexLock lock(mutex_);
      if (FindLeader(nodes) != deps_.membership.self()) return history_.reset();
      if (!history_) history_ = std::make_unique<LoadHistory>(clock.MonoNow() - options_.interval, options_.cool_down);
      ask.well_sampled = history_->WellSampled();
    }
    std::map<NodeId, RangeCommandResult> reports = mover_.Broadcast(context, ask);
    ClusterState state = DescribeNodes(reports);
    const auto reachable =
        std::ranges::count_if(nodes, [&](const NodeState& node) { return mover_.IsReachable(node); });
    const bool is_complete = std::ssize(reports) >= reachable;
    state.has_all_ranges = is_survey;
    if (std::exchange(node_count_, state.nodes.size()) < state.nodes.size()) rounds_since_join_ = 0;
    if (rounds_since_join_ < Knob<int>("placement.rounds_after_join")) {
      ++rounds_since_join_;
      state.copies_max = 0;
      survey_pause_ = 1;
    }
    std::vector<Lane*> to_start;
    {
      const MutexLock lock(mutex_);
      state.ranges = history_->Update(clock.MonoNow(), std::move(reports));
      if (!is_complete) return;  // the load of a node is missing
      ApplyHolds(clock.MonoNow(), state);
      for (RangeMove& move : Allocate(state)) {
        HoldRanges(move, {MonoTime::Infinite(), move.to});
        Lane& lane = move.CopiesData() ? copies_ : transfers_;
        lane.waiting.push_back(std::move(move));
        if (lane.movers < kMoversMax) ++to_start.emplace_back(&lane)->movers;
      }
    }
    for (Lane* lane : to_start) movers.Spawn({}, [this, lane](const Context& task) { return RunMover(task, *lane); });
  }

  // Moves in progress count as done, so that they are not compensated twice.
  void ApplyHolds(MonoTime now, ClusterState& state) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    std::erase_if(holds_, [&](const auto& hold) { return hold.second.until <= now; });
    for (AllocatorRange& range : state.ranges) {
      const auto hold = holds_.find(range.range);
      if (hold == holds_.end()) continue;
      range.held = true;
      if (!hold->second.destination.empty()) range.voters = hold->second.destination;
    }
    for (auto& [id, node] : state.nodes) node.accepts = node.accepts && now >= doubted_until_[id];
    state.copies_max -= std::ssize(copies_.waiting);
    state.transfers_max -= std::ssize(transfers_.waiting);
  }

  void HoldRanges(const RangeMove& move, const Hold& hold) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    holds_[move.range] = hold;
    if (move.merge_into) holds_[move.merge_into] = hold;
  }

  Status RunMover(const Context& context, Lane& lane) {
    for (;;) {
      RangeMove move;
      {
        const MutexLock lock(mutex_);
        if (lane.waiting.empty() || context.cancelled()) {
          --lane.movers;
          return OkStatus();
        }
        move = std::move(lane.waiting.front());
        lane.waiting.pop_front();
      }
      IgnoreError(Execute(context, move), "a later round decides again");
    }
  }

  Status Execute(const Context& context, const RangeMove& move) {
    const bool is_requested = move.reason == MoveReason::kOperator;
    if (is_requested) {
      const MutexLock lock(mutex_);
      const auto is_moving = [&](RangeId range) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
        return holds_.contains(range) && holds_[range].until == MonoTime::Infinite();
      };
      while (is_moving(move.range) || is_moving(move.merge_into)) RETURN_IF_ERROR(ended_.Wait(context, mutex_));
      HoldRanges(move, {MonoTime::Infinite(), move.to});
    }
    const Status status = mover_.Execute(context, move);
    if (deps_.on_move) deps_.on_move(move, status);
    const MonoTime now = context.runtime().clock().MonoNow();
    const MutexLock lock(mutex_);
    ended_.NotifyAll();
    if (status.ok()) {
      HoldRanges(move, is_requested ? Hold{now + options_.cool_down}
                                    : Hold{now + KnobTime("placement.pause_after_move"), move.to});
      return status;
    }
    HoldRanges(move, {now + KnobTime("placement.pause_after_failure")});
    for (const NodeId node : move.to) {
      if (!HasVoter(move.from, node)) doubted_until_[node] = now + KnobTime("placement.failed_target_pause");
    }
    return status;
  }

  // The meta records are complete; the stores add what they know about the ranges that they lead.
  StatusOr<std::vector<RangeSummary>> List(const Context& context, const Span& span, ClusterState& state) {
    ASSIGN_OR_RETURN(std::vector<RangeDescriptor> descriptors, deps_.list_ranges(context, span));
    const auto reports = mover_.Broadcast(context, {.kind = RangeCommand::Kind::kList, .span = span});
    state = DescribeNodes(reports);
    std::map<RangeId, RangeSummary> led;
    for (const auto& [node, report] : reports) {
      for (const RangeActivity& range : report.ranges)
        led[range.descriptor.range] = {{}, node, range.bytes, range.mergeable};
    }
    std::vector<RangeSummary> ranges;
    const MutexLock lock(mutex_);
    for (RangeDescriptor& descriptor : descriptors) {
      RangeSummary& range = ranges.emplace_back(led[descriptor.range]);
      range.descriptor = std::move(descriptor);
      if (history_) history_->Describe(range);
    }
    return ranges;
  }

  Status AdministerOnce(const Context& context, const RangeAdminRequest& request, RangeAdminResponse& response) {
    using Kind = RangeAdminRequest::Kind;
    ClusterState state;
    ASSIGN_OR_RETURN(std::vector<RangeSummary> ranges, List(context, request.span, state));
    if (request.kind == Kind::kList) {
      response.ranges = std::move(ranges);
      return OkStatus();
    }
    for (const RangeSummary& range : ranges) state.ranges.push_back(PlacementOf(range));
    if (request.kind == Kind::kScatter) return ScatterAll(context, state, response.changed);
    if (request.kind == Kind::kUnsplit) {
      for (size_t i = 0; i < ranges.size(); ++i) {
        if (ranges[i].mergeable || !request.span.Contains(state.ranges[i].start)) continue;
        RETURN_IF_ERROR(Unpin(context, state.ranges[i]));
        ++response.changed;
      }
      return OkStatus();
    }
    const auto range = std::ranges::find(state.ranges, request.range, &AllocatorRange::range);
    if (range == state.ranges.end()) return NotFoundError("there is no range " + ToString(request.range));
    response.changed = 1;
    if (request.kind == Kind::kMove) return MoveTo(context, state, *range, request.nodes);
    if (request.kind != Kind::kMerge) return InvalidArgumentError("unknown kind of request for ranges");
    if (range == state.ranges.begin() || range->start <= kTableDataStart) {
      return InvalidArgumentError("range " + ToString(request.range) + " has no left neighbour with table data");
    }
    if (state.rules.FindBorder(range[-1].start, range->end))
      return FailedPreconditionError("the ranges have different placement rules");
    if (IsResidenceBorder(range->start)) return FailedPreconditionError("the ranges have different residency");
    RETURN_IF_ERROR(Unpin(context, *range));
    return Execute(context,
                   {range->range, MoveReason::kOperator, range->voters, range[-1].voters, {}, range[-1].range});
  }

  Status Unpin(const Context& context, const AllocatorRange& range) {
    return mover_.RunAtLeaseholder(context, range.voters[0],
                                   {.kind = RangeCommand::Kind::kUnpin, .range = range.range});
  }

  Status MoveTo(const Context& context, const ClusterState& state, const AllocatorRange& range, Voters to) {
    if (to.empty() || to.size() > range.voters.size() || std::set(to.begin(), to.end()).size() < to.size()) {
      return InvalidArgumentError("name between 1 and " + std::to_string(range.voters.size()) + " different nodes");
    }
    for (const NodeId node : to) {
      if (Allocation(state).Accepts(node)) continue;
      // One lost call is no reason to refuse the move, so this error is retried.
      if (!state.nodes.contains(node) && IsInService(node))
        return AbortedError("node " + ToString(node) + " did not respond");
      return FailedPreconditionError("node " + ToString(node) + " cannot take ranges")
          .WithHint("It must be a live storage node, run this release, have disk space, and not be leaving.");
    }
    Voters kept = range.voters;
    std::erase_if(kept, [&](NodeId node) { return HasVoter(to, node); });
    while (to.size() < range.voters.size()) {
      const auto farthest = std::ranges::min_element(kept, {}, [&](NodeId node) {
        int64_t closeness = 0;
        for (const NodeId other : to) closeness += deps_.membership.Closeness(node, other);
        return std::pair(!state.nodes.contains(node), closeness);
      });
      to.push_back(*farthest);
      kept.erase(farthest);
    }
    if (!Allocation(state).KeepsRule(range, to)) {
      return FailedPreconditionError("the move would violate the range's placement rule, or crowd a failure domain");
    }
    return Execute(context, {range.range, MoveReason::kOperator, range.voters, to});
  }

  Status ScatterAll(const Context& context, ClusterState& state, uint64_t& moved) {
    state.copies_max = state.transfers_max = std::numeric_limits<int64_t>::max();
    const std::vector<RangeMove> moves = Scatter(state);
    moved = std::max<uint64_t>(moved, moves.size());
    const auto execute = [this](const Context& task, const RangeMove& move) { return Execute(task, move); };
    return runtime::ForEachInTasks(context, "scatter", kMoversMax, moves, execute);
  }

  const BalancerOptions options_;
  const BalancerDeps deps_;
  const RangeMover mover_{deps_};
  std::unique_ptr<runtime::TaskGroup> task_;

  // These belong to that task.
  using Counts = std::vector<std::tuple<bool, uint64_t, uint64_t>>;
  Counts surveyed_counts_;
  int rounds_since_survey_ = 0;
  int survey_pause_ = 1;
  size_t node_count_ = 0;
  int rounds_since_join_ = 0;

  runtime::Mutex mutex_{"balancer"};
  runtime::CondVar ended_;
  std::unique_ptr<LoadHistory> history_ ABSL_GUARDED_BY(mutex_);  // null: another node runs the allocator
  std::map<RangeId, Hold> holds_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, MonoTime> doubted_until_ ABSL_GUARDED_BY(mutex_);
  Lane copies_ ABSL_GUARDED_BY(mutex_);
  Lane transfers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

std::unique_ptr<Balancer> Balancer::Create(const BalancerOptions& options, BalancerDeps deps) {
  return std::make_unique<BalancerImpl>(options, std::move(deps));
}

}  // namespace orrery::kv
