// The queues that maintain a store's ranges. What fails is retried at a later visit, and safety depends on none of
// them. All are thread-safe; each Run method is the body of a task.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "kv/store/store_part.h"
#include "orrery/kv/api/range_check.h"

namespace orrery::kv {

class RangeChanger;
class RestSurvey;

// Splits a range that is too large or has several placement rules.
class SplitQueue : public StorePart {
 public:
  SplitQueue(PartHost& store, RangeChanger& changer) : StorePart(store), changer_(changer) {}
  // The caller has begun a change of the range.
  Status MaybeSplit(const runtime::Context& context, const ReplicaPtr& replica);
  // Splits before a block of a load that appends to a range which is full enough. A later split would have to read the
  // range twice, for its middle and for its statistics. If this fails, that one follows.
  void SplitAheadOf(const runtime::Context& context, const ReplicaPtr& replica, const Request& block);

 private:
  RangeChanger& changer_;
};

// Repairs ranges as the PlacementPolicy decides, several at a time.
class ReplicateQueue : public StorePart {
 public:
  ReplicateQueue(PartHost& store, RangeChanger& changer) : StorePart(store), changer_(changer) {}
  // Takes over the change of the range that the caller has begun, and ends it. A repair runs in `tasks`.
  void MaybeRepair(const ReplicaPtr& replica, runtime::TaskGroup& tasks);
  // The state of the range's replicas, as the leader sees it.
  PlacementQuestion Describe(const Replica& replica, const RangeDescriptor& descriptor) const;

 private:
  Status Repair(const runtime::Context& context, const ReplicaPtr& replica, const PlacementAction& change,
                RangeGeneration generation);

  static constexpr size_t kRepairsMax = 4;
  runtime::Channel<bool> slots_{kRepairsMax};  // an item for each repair in progress
  RangeChanger& changer_;
};

// Cleans up after finished and abandoned transactions, and recounts estimated statistics.
class CleanupQueue : public StorePart {
 public:
  using StorePart::StorePart;
  Status MaybeCleanUp(const runtime::Context& context, const ReplicaPtr& replica);
  void Forget(RangeId range);

 private:
  // True if there was nothing to clean up, now or soon.
  StatusOr<bool> CleanUpTransactions(const runtime::Context& context, const ReplicaPtr& replica);
  Status AskAndResolve(const runtime::Context& context, const TxnMeta& txn, std::optional<Span> lock);
  Status ResolveSpans(const runtime::Context& context, const TxnRecord& record, const std::vector<Span>& spans);

  struct Upkeep {
    std::optional<MonoTime> cleaned;
    RaftIndex nothing_up_to;  // nothing was left behind up to this applied index
  };
  runtime::Mutex mutex_{"store.cleanup"};
  std::map<uint64_t, Upkeep> upkeep_ ABSL_GUARDED_BY(mutex_);
};

// Deletes replicas that were removed from their range, or whose range was merged (R12).
class ReplicaGcQueue : public StorePart {
 public:
  ReplicaGcQueue(PartHost& store, RangeChanger& changer, RestSurvey& rest_survey)
      : StorePart(store), changer_(changer), rest_survey_(rest_survey) {}
  Status MaybeRemoveReplica(const runtime::Context& context, const ReplicaPtr& replica);
  // The replica is probably obsolete, and Run checks it soon.
  void Suspect(RangeId range);
  void Run(const runtime::Context& context);

 private:
  Status RemoveUnlessMember(const runtime::Context& context, const ReplicaPtr& replica);
  Status RemoveReplica(const ReplicaPtr& replica, ReplicaId next_replica);

  runtime::Mutex mutex_{"store.replica_gc"};
  std::set<RangeId> in_the_way_ ABSL_GUARDED_BY(mutex_);
  RangeChanger& changer_;
  RestSurvey& rest_survey_;
};

// Compares the replicas of each range (audit.cc).
class ConsistencyQueue : public StorePart {
 public:
  using StorePart::StorePart;
  using AuditJob = ReplicaHost::AuditJob;
  void RunAudits(const runtime::Context& context);
  void RunDigests(const runtime::Context& context, runtime::Channel<AuditJob>& jobs);
  void Forget(RangeId range);
  StatusOr<RangeCheckResponse> Check(const runtime::Context& context, const RangeCheckRequest& request);
  // After a failed census. True if the other replicas have shown that only the statistics were wrong.
  bool IsClearedByAudit(const runtime::Context& context, Replica& replica);
  uint64_t audit_count() const { return audits_; }

 private:
  bool IsAuditDue(const Replica& replica, MonoTime now);
  StatusOr<RangeCheckResponse> Count(const runtime::Context& context, Replica& replica, const std::vector<Span>& spans);
  StatusOr<RangeCheckResponse> AuditUnlessProven(const runtime::Context& context, const ReplicaPtr& replica,
                                                 int64_t since_wall_ns);
  StatusOr<RangeCheckResponse> Audit(const runtime::Context& context, const ReplicaPtr& replica);
  StatusOr<uint64_t> DigestSlowly(const runtime::Context& context, const AuditJob& job);

  std::atomic<uint64_t> audits_{0};
  runtime::Mutex mutex_{"store.consistency"};
  std::map<RangeId, std::optional<MonoTime>> audited_ ABSL_GUARDED_BY(mutex_);
  std::map<RangeId, std::pair<RangeGeneration, int64_t>> proven_ ABSL_GUARDED_BY(mutex_);  // by the wall clock
  std::set<RangeId> running_ ABSL_GUARDED_BY(mutex_);  // a leaseholder awaits the digests of one audit at a time
  std::map<RangeId, std::string> unreported_ ABSL_GUARDED_BY(mutex_);  // faults that the next Check returns
  runtime::CondVar finished_;
};

}  // namespace orrery::kv
