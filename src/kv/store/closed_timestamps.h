// ClosedTimestamps closes the ranges that a store leads, remembers what other stores have closed, and serves reads from
// any replica below that (T26, R14; docs/design/zones.md). It wakes no range and writes no log entry. Thread-safe.
//
// Invariant: a closed timestamp counts only once the replica has applied the log index that came with it.
#pragma once

#include <map>
#include <set>

#include "kv/store/store_part.h"
#include "orrery/kv/api/stale_reads.h"

namespace orrery::kv {

class RestSurvey;

// What is known to be closed in one range, whatever its replica has applied.
class ClosedHistory {
 public:
  void Add(const ClosedRange& closed, RaftIndex applied);
  Timestamp At(RaftIndex applied) const;

 private:
  static constexpr size_t kStepsMax = 8;
  std::vector<ClosedRange> steps_;  // by rising timestamp
};

class ClosedTimestamps final : public StorePart, public StaleReads {
 public:
  ClosedTimestamps(PartHost& store, RestSurvey& rest_survey) : StorePart(store), rest_survey_(rest_survey) {}

  void Run(const runtime::Context& context);
  void Hear(const RaftMessageBatch& batch);
  void Forget(RangeId range);
  // False if the replica cannot serve the batch without a lease.
  bool Read(Replica& replica, const BatchRequest& batch, BatchResponse& response);

  Timestamp Choose(const runtime::Context& context, Timestamp oldest) override;
  uint64_t reads_served() const override { return reads_served_; }

 private:
  void NoteReader();
  void AskPeers(const std::vector<ReplicaPtr>& replicas);
  void CloseAll(const runtime::Context& context, const std::vector<ReplicaPtr>& replicas, Duration lag);
  void Publish(const std::vector<ClosedRange>& closed);
  Timestamp ClosedAt(RangeId range, RaftIndex applied) const;
  Status Evaluate(const BatchRequest& batch, BatchResponse& response) const;
  // Sorted; Max for a range that has no other replica.
  std::shared_ptr<const std::vector<Timestamp>> ListServable();

  std::atomic<uint64_t> reads_served_{0};
  mutable runtime::Mutex mutex_{"store.closed"};
  runtime::CondVar wanted_;
  std::map<RangeId, ClosedHistory> ranges_ ABSL_GUARDED_BY(mutex_);
  MonoTime read_since_ ABSL_GUARDED_BY(mutex_);  // this node has stale readers
  MonoTime read_until_ ABSL_GUARDED_BY(mutex_);
  MonoTime wanted_until_ ABSL_GUARDED_BY(mutex_);  // this node or a peer has
  std::shared_ptr<const std::vector<Timestamp>> servable_ ABSL_GUARDED_BY(mutex_);
  MonoTime servable_until_ ABSL_GUARDED_BY(mutex_);
  RestSurvey& rest_survey_;
};

}  // namespace orrery::kv
