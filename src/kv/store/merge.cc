// The coordinator of a range merge, and recovery from its failure (R4; docs/design/replica.md, "Merges").
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "kv/replica/local_keys.h"
#include "kv/store/garbage.h"
#include "kv/store/queues.h"
#include "kv/store/range_changer.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/residence.h"

namespace orrery::kv {
namespace {

Status CheckMergeable(const RangeDescriptor& left, const RangeDescriptor& right) {
  if (left.start < kTableDataStart) return InvalidArgumentError("the first range is never merged");
  if (left.end != right.start) return FailedPreconditionError("the ranges are not adjacent");
  if (IsResidenceBorder(left.end)) return FailedPreconditionError("the ranges have different residency");
  const bool are_settled = left.IsSettled() && right.IsSettled();
  return are_settled && AreOnSameStores(left, right) ? OkStatus() : AbortedError("the ranges have different replicas");
}

}  // namespace

std::string MergedRangeKey(RangeId range, std::string_view start) {
  return StoredIn(ResidenceOfData(start), ClusterKey("merged/" + ToString(range)));
}

bool AreOnSameStores(const RangeDescriptor& a, const RangeDescriptor& b) {
  return a.replicas.size() == b.replicas.size() && std::ranges::all_of(a.replicas, [&](const auto& replica) {
           const ReplicaDescriptor* other = b.FindNode(replica.node);
           return other && other->store == replica.store && other->type == replica.type;
         });
}

Status RangeChanger::Merge(const runtime::Context& context, const ReplicaPtr& left, const RangeCommand& command) {
  const ReplicaPtr right = store().Find(command.right);
  if (!right || !right->EnsureLease(context).ok()) return AbortedError("the ranges have different leaseholders");
  if (!right->applied_state().mergeable) return FailedPreconditionError("the boundary between the ranges is pinned");
  if (!BeginChange(command.right)) return AbortedError("another change of the range is under way");
  const auto awake = std::pair(left->KeepAwake(), right->KeepAwake());
  const Status status = RunMerge(context, left, right, command.force);
  if (!status.ok()) IgnoreError(ResolveFreeze(context, right), "the queue retries");
  EndChange(command.right);
  return status;
}

Status RangeChanger::RunMerge(const runtime::Context& context, const ReplicaPtr& left, const ReplicaPtr& right,
                              bool force) {
  const RangeDescriptor lower = *left->descriptor();
  const RangeDescriptor upper = *right->descriptor();
  RETURN_IF_ERROR(CheckMergeable(lower, upper));
  EndTxnRequest end;
  const FreezeRecord freeze{context.runtime().random().Next() | 1, lower.range, lower.generation};
  RangeDescriptor merged = lower;
  merged.end = upper.end;
  merged.generation = std::max(lower.generation, upper.generation).Next();
  end.merge = std::make_shared<MergeTrigger>(MergeTrigger{merged, lower.generation, upper.range, freeze.id});

  ASSIGN_OR_RETURN(const Timestamp kept_since, mvcc_gc_.ThresholdOf(context, merged));
  const auto check_harmless = [&]() -> Status {
    const Timestamp collected = std::max(left->applied_state().gc_threshold, right->applied_state().gc_threshold);
    if (!collected.IsZero() && collected > kept_since) {
      return FailedPreconditionError("one of the ranges must retain more history than the other has");
    }
    const bool has_locks = left->HasLocks() || right->HasLocks();
    return has_locks && !force ? AbortedError("transactions hold locks in the ranges") : OkStatus();
  };
  RETURN_IF_ERROR(check_harmless());
  RETURN_IF_ERROR(ConfirmEverywhere(context, lower, upper.range, 0));  // a missing store must not cost a pause

  // T31: joint entries may still name the right range's log. The freeze applies only under this lease, so every part
  // proposed in this term precedes it, and none is proposed in a later term.
  const Lease lease = right->lease();
  CommittedTerms log{.range = upper.range, .last = {RaftIndex(~uint64_t{0}), lease.term}};
  RETURN_IF_ERROR(
      ReadRecord(deps().engine, storage::ColumnFamily::kState, local_keys::TermStarts(upper.range), log.terms)
          .status());
  const std::string merged_key = MergedRangeKey(upper.range, upper.start);
  std::vector<ConditionalPutRequest> puts = {{.key = MetaKey(lower.end), .expected = wire::Encode(lower), .deletes = 1},
                                             {MetaKey(upper.end), wire::Encode(merged), wire::Encode(upper)},
                                             {merged_key, wire::Encode(log), std::nullopt}};
  return RunAdminTxn(context, left, lower, std::move(puts), std::move(end), [&]() -> Status {
    RETURN_IF_ERROR(right->Freeze(context, freeze, upper.generation, lease.sequence));
    if (context.runtime().probes().Buggify("store: a merge stalls after its freeze", 200)) {
      RETURN_IF_ERROR(Sleep(context, Duration(int64_t(context.runtime().random().Below(500'000'000)))));
    }
    RETURN_IF_ERROR(ConfirmEverywhere(context, lower, upper.range, freeze.id));
    return check_harmless();
  });
}

// A majority is not enough: each store merges its own copies, and the right range's log ends with the merge.
Status RangeChanger::ConfirmEverywhere(const runtime::Context& context, const RangeDescriptor& left, RangeId right,
                                       uint64_t freeze) {
  if (options().planted == PlantedBug::kMergesUnconfirmed) return OkStatus();
  const RangeCommand confirm{.kind = RangeCommand::Kind::kConfirmMerge,
                             .range = left.range,
                             .right = right,
                             .generation = left.generation,
                             .freeze = freeze};
  const runtime::Context limited = context.WithTimeout(options().election_timeout);
  for (const ReplicaDescriptor& replica : left.replicas) {
    RangeCommandResult result;
    const Status status = replica.node == options().node
                              ? ConfirmMerge(limited, confirm)
                              : runtime::CallMessage(context.runtime().transport(), limited, replica.node,
                                                     runtime::Method::kRangeCommand, confirm, result);
    if (!status.ok()) return AbortedError("node " + ToString(replica.node) + " is not ready for the merge");
  }
  return OkStatus();
}

Status RangeChanger::ConfirmMerge(const runtime::Context& context, const RangeCommand& command) {
  const auto is_sound = [](const ReplicaPtr& replica) {
    return replica && replica->initialised() && !MustBeReplaced(replica->fitness().own());
  };
  const runtime::Context limited = context.WithTimeout(options().election_timeout);
  for (;;) {
    const ReplicaPtr left = store().Find(command.range);
    const ReplicaPtr right = store().Find(command.right);
    if (is_sound(left) && is_sound(right) && left->descriptor()->generation == command.generation &&
        right->applied_state().freeze.value_or(FreezeRecord()).id == command.freeze) {
      return command.freeze == 0 ? OkStatus() : deps().engine.SyncAll();
    }
    RETURN_IF_ERROR(Sleep(limited, KnobTime("store.merge_poll")));
  }
}

// The merge wrote an intent on this key before it froze the range. A read could push that intent and pass it, but a
// write waits for the transaction to end, and aborts it if it is abandoned.
Status RangeChanger::ResolveFreeze(const runtime::Context& context, const ReplicaPtr& right) {
  const std::optional<FreezeRecord> freeze = right->applied_state().freeze;
  if (!freeze) return OkStatus();
  BatchRequest fence;
  fence.header.now = deps().clock.Peek();
  const std::string merged = MergedRangeKey(right->range(), right->descriptor()->start);
  fence.requests.emplace_back(ConditionalPutRequest{.key = merged, .deletes = 1});
  const BatchResponse response = deps().sender.Send(context.WithTimeout(KnobTime("store.thaw_timeout")), fence);
  if (response.error) {
    replica_gc_.Suspect(right->range());
    return ToStatus(*response.error);
  }
  ORRERY_PROBE(context.runtime(), "store: a range thaws after a failed merge");
  return right->proposer().Propose(context, {.thaw = freeze->id});
}

ReplicaPtr RangeChanger::FindAbsorber(const Replica& right) const {
  const std::optional<FreezeRecord> freeze = right.applied_state().freeze;
  if (!freeze) return nullptr;
  const ReplicaPtr left = store().Find(freeze->left);
  return left && left->initialised() && left->descriptor()->generation == freeze->left_generation ? left : nullptr;
}

}  // namespace orrery::kv
