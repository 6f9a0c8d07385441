#include "orrery/kv/cluster/version_keeper.h"

#include <algorithm>

#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/counter.h"

namespace orrery::kv {
namespace {

constexpr std::string_view kVersionHold = "version_hold";  // a record of the cluster span

// Of the live nodes alone: cheap, and mostly the end of it.
uint32_t LiveVersion(const std::vector<NodeState>& nodes) {
  uint32_t version = kNewestClusterVersion;
  for (const NodeState& node : nodes) {
    if (node.live) version = std::min(version, UnderstoodBy(node.descriptor));
  }
  return version;
}

// One is enough to do the work; if it dies, another one is the first.
bool IsFirstLive(const std::vector<NodeState>& nodes, NodeId self) {
  const auto first = std::find_if(nodes.begin(), nodes.end(), [](const NodeState& node) { return node.live; });
  return first != nodes.end() && first->descriptor.node == self;
}

}  // namespace

uint32_t CommonVersion(const std::vector<NodeState>& nodes, const std::vector<RangeDescriptor>& ranges) {
  uint32_t version = LiveVersion(nodes);
  for (const RangeDescriptor& range : ranges) {
    for (const ReplicaDescriptor& replica : range.replicas) {
      const auto node = std::find_if(nodes.begin(), nodes.end(),
                                     [&](const NodeState& n) { return n.descriptor.node == replica.node; });
      version = std::min(version, node == nodes.end() ? kFirstClusterVersion : UnderstoodBy(node->descriptor));
    }
  }
  return version;
}

Status TooOldFor(uint32_t version, uint32_t understood) {
  return FailedPreconditionError("the cluster is at version " + std::to_string(version) +
                                 ", this dbserver understands versions up to " + std::to_string(understood))
      .WithHint("Start the node with the release that the other nodes run.");
}

void VersionKeeper::Learn(uint32_t version) {
  if (version <= version_.active()) return;
  if (version > version_.understood()) return hooks_.on_too_old(TooOldFor(version, version_.understood()));
  // Remembered first: whatever needs the version may reach the disk from then on.
  if (const Status remembered = hooks_.remember(version); !remembered.ok()) return;  // told again with the next gossip
  version_.Raise(version);
  if (hooks_.on_raised) hooks_.on_raised(version);
}

void VersionKeeper::Start(const runtime::Context& context) {
  tasks_.emplace(context, "cluster version");
  tasks_->Spawn({.name = "cluster version"}, [this](const runtime::Context& c) {
    while (holds_at_start_ && version_.active() < version_.understood() && !Hold(c).ok()) {
      RETURN_IF_ERROR(runtime_.scheduler().SleepFor(c, 100ms));
    }
    // Who knows of nobody else need not wait to hear what the others are.
    if (membership_.Nodes().size() == 1) IgnoreError(Look(c), "the next round tries again");
    while (runtime_.scheduler().SleepFor(c, KnobTime("cluster.version_check_interval")).ok())
      IgnoreError(Look(c), "the next round tries again");
    return OkStatus();
  });
}

void VersionKeeper::Stop() {
  if (!tasks_) return;
  tasks_->Cancel();
  IgnoreError(tasks_->Join(), "the tasks were cancelled");
  tasks_.reset();
}

Status VersionKeeper::Look(const runtime::Context& context) {
  const std::vector<NodeState> nodes = membership_.Nodes();
  if (LiveVersion(nodes) <= version_.active() || !IsFirstLive(nodes, membership_.self())) return OkStatus();
  ASSIGN_OR_RETURN(const bool held, IsHeld(context));
  return held ? OkStatus() : Raise(context, IfHeld::kStay);
}

Status VersionKeeper::Hold(const runtime::Context& context) {
  return database_.RunTxn(context, "hold the cluster version", [&](Txn& txn) {
    Batch batch;
    batch.Put(ClusterKey(kVersionHold), "1");
    return txn.Run(context, batch);
  });
}

StatusOr<bool> VersionKeeper::IsHeld(const runtime::Context& context) {
  Batch batch;
  batch.Get(ClusterKey(kVersionHold));
  RETURN_IF_ERROR(database_.Read(context, batch));
  const auto* got = std::get_if<GetResponse>(&batch.responses[0]);
  if (!got) return DataLossError("malformed answer to a read");
  return got->value.has_value();
}

Status VersionKeeper::Finalize(const runtime::Context& context) { return Raise(context, IfHeld::kRelease); }

Status VersionKeeper::Raise(const runtime::Context& context, IfHeld if_held) {
  ASSIGN_OR_RETURN(const auto ranges, database_.ListRanges(context, {std::string(kMinKey), std::string(kMaxKey)}));
  const std::vector<NodeState> nodes = membership_.Nodes();  // as they are now: who joined meanwhile counts
  const uint32_t common = CommonVersion(nodes, ranges);
  const auto is_ahead = [&](const NodeState& node) { return node.live && UnderstoodBy(node.descriptor) > common; };
  if (if_held == IfHeld::kRelease && std::ranges::any_of(nodes, is_ahead)) {
    return FailedPreconditionError("some nodes still run an older release")
        .WithHint("dbctl upgrade check lists them. Upgrade or decommission them first.");
  }
  if (if_held == IfHeld::kStay && common <= version_.active()) return OkStatus();
  const std::string key = ClusterKey(kClusterVersion);
  uint64_t decided = common;
  RETURN_IF_ERROR(database_.RunTxn(context, "cluster version", [&](Txn& txn) -> Status {
    Batch batch;
    batch.Get(key, LockStrength::kExclusive);
    batch.Get(ClusterKey(kVersionHold), LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, batch));
    const auto* got = std::get_if<GetResponse>(&batch.responses[0]);
    if (!got) return DataLossError("malformed answer to a read");
    ASSIGN_OR_RETURN(const uint64_t before, DecodeCounter(got->value));
    const auto* hold = std::get_if<GetResponse>(&batch.responses[1]);
    const bool stays = if_held == IfHeld::kStay && (!hold || hold->value);
    decided = stays ? before : std::max<uint64_t>(before, common);
    if (stays) return OkStatus();
    batch.Clear();
    batch.Delete(ClusterKey(kVersionHold));
    batch.Put(key, EncodeCounter(decided));
    return txn.Run(context, batch);
  }));
  Learn(uint32_t(decided));
  return OkStatus();
}

}  // namespace orrery::kv
