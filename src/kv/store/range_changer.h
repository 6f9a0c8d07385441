// RangeChanger splits and merges the ranges that a store leads, and moves their leases and replicas (admin.cc,
// merge.cc). A range has one change at a time (R9), which callers enclose in BeginChange and EndChange. Thread-safe.
//
// Invariant: a descriptor changes only in the transaction that changes its meta record (R2).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/store/snapshot_transfer.h"
#include "kv/store/store_part.h"

namespace orrery::kv {

class MvccGcQueue;
class ReplicaGcQueue;
class RestSurvey;

// A tombstone with this id bars every replica of a merged range.
inline constexpr ReplicaId kNoMoreReplicas{~uint64_t{0}};

// The record that exists if and only if the range with this first key was merged away. It holds the range's
// CommittedTerms, and is stored beside its meta record.
std::string MergedRangeKey(RangeId range, std::string_view start);
bool AreOnSameStores(const RangeDescriptor& a, const RangeDescriptor& b);

class RangeChanger : public StorePart {
 public:
  RangeChanger(PartHost& store, SnapshotTransfer& snapshots, MvccGcQueue& mvcc_gc, ReplicaGcQueue& replica_gc,
               RestSurvey& rest_survey)
      : StorePart(store),
        snapshots_(snapshots),
        mvcc_gc_(mvcc_gc),
        replica_gc_(replica_gc),
        rest_survey_(rest_survey) {}

  bool BeginChange(RangeId range);  // false: another change is in progress
  void EndChange(RangeId range);
  uint64_t changes_under_way() const { return changes_under_way_; }

  // Begins and ends the change itself.
  Status RunAdmin(const runtime::Context& context, const ReplicaPtr& replica, const Request& only);

  Status AdminSplit(const runtime::Context& context, const ReplicaPtr& replica, const std::string& key,
                    Boundary boundary);
  Status AdminTransferLease(const runtime::Context& context, const ReplicaPtr& replica, NodeId target, LeaseMove move);
  // `second`: as in PlacementAction.
  Status AdminChangeReplicas(const runtime::Context& context, const ReplicaPtr& replica,
                             const AdminChangeReplicasRequest& request, std::optional<ReplicaDescriptor> second = {});

  // RangeCommand::Kind::kMerge. Begins and ends the change of the right range itself.
  Status Merge(const runtime::Context& context, const ReplicaPtr& left, const RangeCommand& command);
  // RangeCommand::Kind::kConfirmMerge.
  Status ConfirmMerge(const runtime::Context& context, const RangeCommand& command);
  // If the range is frozen, waits for the outcome of its merge, and thaws it unless that committed.
  Status ResolveFreeze(const runtime::Context& context, const ReplicaPtr& right);
  // The local replica that needs this frozen one in order to apply a merge, or null.
  ReplicaPtr FindAbsorber(const Replica& right) const;

 private:
  class AdminTxn;
  // Writes the meta records, runs `prepare` if there is one, and commits with the trigger of `end` (R2).
  Status RunAdminTxn(const runtime::Context& context, const ReplicaPtr& replica, const RangeDescriptor& range,
                     std::vector<ConditionalPutRequest> puts, EndTxnRequest end,
                     const std::function<Status()>& prepare = {});
  Status ChangeDescriptor(const runtime::Context& context, const ReplicaPtr& replica, const RangeDescriptor& from,
                          const RangeDescriptor& to);
  Status WaitForCaughtUp(const runtime::Context& context, const ReplicaPtr& replica, ReplicaId learner);
  StatusOr<RangeId> AllocateRangeId(const runtime::Context& context);
  Status RunMerge(const runtime::Context& context, const ReplicaPtr& left, const ReplicaPtr& right, bool force);
  Status ConfirmEverywhere(const runtime::Context& context, const RangeDescriptor& left, RangeId right,
                           uint64_t freeze);

  std::atomic<uint64_t> changes_under_way_{0};
  SnapshotTransfer& snapshots_;
  MvccGcQueue& mvcc_gc_;
  ReplicaGcQueue& replica_gc_;
  RestSurvey& rest_survey_;
  runtime::Mutex mutex_{"store.changer"};
  uint64_t range_ids_next_ ABSL_GUARDED_BY(mutex_) = 0;  // allocated and unused, up to range_ids_end_
  uint64_t range_ids_end_ ABSL_GUARDED_BY(mutex_) = 0;
  std::set<uint64_t> changing_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::kv
