#include "kv/store/range_commands.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "kv/store/queues.h"
#include "kv/store/range_changer.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"

namespace orrery::kv {
namespace {

constexpr size_t kFewSamples = 8;

void CountSamples(uint64_t count, RangeActivity& range) {
  const double weight = double(count) / double(range.samples.size());
  std::map<NodeId, double> requests;
  for (const RequestSample& sample : range.samples) {
    requests[sample.gateway] += weight;
    if (sample.writes) range.writes += weight;
  }
  for (const auto& [gateway, sum] : requests) range.requests.push_back({gateway, sum});
}

}  // namespace

StatusOr<RangeCommandResult> RangeCommands::Run(const runtime::Context& context, const RangeCommand& command) {
  using Kind = RangeCommand::Kind;
  RangeCommandResult result;
  if (command.kind == Kind::kReportActive || command.kind == Kind::kReportAll) return Report(command);
  if (command.kind == Kind::kList) return List(command.span);
  if (command.kind == Kind::kConfirmMerge) {
    RETURN_IF_ERROR(changer_.ConfirmMerge(context, command));
    return result;
  }
  const ReplicaPtr replica = store().Find(command.range);
  if (!replica || !replica->initialised()) {
    return AbortedError("node " + ToString(options().node) + " has no replica of range " + ToString(command.range));
  }
  if (replica->IsLeaving() || !replica->EnsureLease(context).ok() || !changer_.BeginChange(command.range)) {
    const NodeId leader = replica->rest().leader;
    result.continue_at = leader ? leader : options().node;
    return result;
  }
  const Status status = Change(context, replica, command, result.continue_at);
  changer_.EndChange(command.range);
  RETURN_IF_ERROR(status);
  return result;
}

Status RangeCommands::Change(const runtime::Context& context, const ReplicaPtr& replica, const RangeCommand& command,
                             NodeId& continue_at) {
  if (command.kind == RangeCommand::Kind::kRelocate) return Relocate(context, replica, command, continue_at);
  if (!store().HasFeature(Feature::kRangeMerges)) {
    return {Code::kFailedPrecondition, "55000", "ranges cannot merge until the cluster's upgrade is finalized"};
  }
  switch (command.kind) {
    case RangeCommand::Kind::kUnpin: return replica->SetBoundary(context, Boundary::kMergeable);
    case RangeCommand::Kind::kMerge: return changer_.Merge(context, replica, command);
    case RangeCommand::Kind::kSplit:
      for (auto key = command.keys.rbegin(); key != command.keys.rend(); ++key) {
        RETURN_IF_ERROR(changer_.AdminSplit(context, replica, *key, Boundary::kMergeable));
      }
      return OkStatus();
    default: return InvalidArgumentError("unknown range command");
  }
}

// One step. A leaseholder cannot remove itself (R10), so its successor does that.
Status RangeCommands::Relocate(const runtime::Context& context, const ReplicaPtr& replica, const RangeCommand& command,
                               NodeId& continue_at) {
  const auto range = replica->descriptor();
  const std::vector<ReplicaDescriptor>& voters = command.voters;
  if (voters.size() != range->VoterCount() || !range->IsSettled())
    return AbortedError("the range has a different number of replicas");
  const auto is_present = [&](const ReplicaDescriptor& voter) { return range->FindNode(voter.node) != nullptr; };
  // A replica is replaced by the closest new one, so that the range spans as many zones between the steps.
  AdminChangeReplicasRequest change{.expected_generation = range->generation};
  std::pair<int64_t, bool> best(-1, false);
  for (const ReplicaDescriptor& old : range->replicas) {
    const bool stays = std::ranges::count(voters, old.node, &ReplicaDescriptor::node) > 0;
    if (stays && !old.votes())
      return FailedPreconditionError("node " + ToString(old.node) + " has a non-voting replica");
    const bool is_own = old.node == options().node;
    if (stays || !old.votes() || (is_own && std::ranges::none_of(voters, is_present))) continue;
    for (const ReplicaDescriptor& added : voters) {
      const std::pair rank(deps().placement ? deps().placement->Closeness(old.node, added.node) : 0, !is_own);
      if (is_present(added) || rank <= best) continue;
      best = rank;
      change.add = added;
      change.remove = old;
    }
  }
  if (!change.add && voters[0].node == options().node) return OkStatus();
  continue_at = options().node;
  if (best.second) return changer_.AdminChangeReplicas(context, replica, change);
  const auto successor = std::ranges::find_if(voters, is_present);
  if (successor == voters.end()) return FailedPreconditionError("the only replica of a range cannot move");
  // It is refused while the last replica change is still being applied.
  IgnoreError(changer_.AdminTransferLease(context, replica, successor->node, LeaseMove::kPutOff),
              "the caller repeats the command");
  return OkStatus();
}

RangeActivity RangeCommands::Describe(const Replica& replica) const {
  const AppliedStateRecord applied = replica.applied_state();
  RangeActivity range{*replica.descriptor(), applied.ShownStats().TotalBytes(), applied.mergeable};
  const PlacementQuestion state = replicate_queue_.Describe(replica, range.descriptor);
  for (const ReplicaDescriptor& member : range.descriptor.replicas) {
    const bool is_active = std::ranges::count(state.active_voters, member.node) > 0;
    if (!is_active && member.type != ReplicaType::kNonVoter) range.unfit.push_back(member.node);
  }
  return range;
}

RangeCommandResult RangeCommands::List(const Span& span) const {
  RangeCommandResult result;
  for (const ReplicaPtr& replica : store().replicas().All()) {
    const auto range = replica->descriptor();
    if (!range || !replica->OwnsLease() || !span.Overlaps({range->start, range->end})) continue;
    result.ranges.push_back(Describe(*replica));
  }
  return result;
}

RangeCommandResult RangeCommands::Report(const RangeCommand& command) {
  const bool wants_all = command.kind == RangeCommand::Kind::kReportAll;
  const int64_t now = Now().ns;
  const bool is_stale = Duration(now - reported_ns_.exchange(now)) > KnobTime("store.load_report_age_max");
  RangeCommandResult result;
  std::tie(result.commit_count, result.commits) = commits_.Take();
  if (is_stale) result.commits.clear();
  result.has_bad_disk =
      store().disk_space() != storage::SpaceLevel::kEnough || store().store_health() != ReplicaHealth::kSound;
  for (const ReplicaPtr& replica : wants_all ? store().replicas().All() : store().replicas().Awake()) {
    auto [count, samples] = replica->load().Take();
    if (is_stale) samples.clear();
    if (!replica->initialised() || !replica->OwnsLease() || (samples.empty() && !wants_all)) continue;
    RangeActivity& range = result.ranges.emplace_back(Describe(*replica));
    if (samples.empty()) continue;
    range.samples = std::move(samples);
    CountSamples(count, range);
    if (std::ranges::binary_search(command.well_sampled, replica->range())) {
      range.samples.resize(std::min(range.samples.size(), kFewSamples));
    }
  }
  return result;
}

}  // namespace orrery::kv
