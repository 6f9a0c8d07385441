// PublishedState is the view that requests have of their range: the state that the Ready loop has applied and written.
// It owns the replica's mutex, which also guards the other parts that requests share, because a request must check
// its routing, read the lease and choose its timestamps in one critical section. A function that needs the mutex takes
// a StateLock.
//
// Invariants:
// * Only the Ready loop publishes, and it publishes descriptor, lease and applied state atomically. The exception is a
//   split, whose narrower descriptor appears first (B33).
// * An initialised replica stays initialised, and a retired one stays retired.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

#include "kv/replica/records.h"
#include "kv/replica/rest.h"
#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/raft/raw_node.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

struct Published {
  std::shared_ptr<const RangeDescriptor> descriptor;  // null: uninitialised
  Lease lease;
  AppliedStateRecord applied;
  raft::GroupStatus raft_status;  // as of the end of the range's last cycle
  MonoTime leader_contact;
  uint64_t log_bytes = 0;
  bool retired = false;
  bool rows_in_flux = false;  // a Raft snapshot is replacing them
  Rest rest;                  // only what raft_status does not tell
};

class PublishedState {
 public:
  // Holds the replica's mutex, and gives read access to the published state.
  class Lock {
   public:
    explicit Lock(const PublishedState& state) : state_(state), lock_(state.mutex_) {}
    const Published* operator->() const { return &state_.published_; }
    // As CondVar::Wait.
    Status Wait(const runtime::Context& context, runtime::CondVar& condition) const ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return condition.Wait(context, state_.mutex_);
    }

   private:
    const PublishedState& state_;
    const runtime::MutexLock lock_;
  };

  PublishedState(RangeId range, ReplicaId id, PlantedBug planted) : range_(range), id_(id), planted_(planted) {}

  RangeId range() const { return range_; }
  ReplicaId id() const { return id_; }
  bool initialised() const { return initialised_.load(std::memory_order_acquire); }
  std::shared_ptr<const RangeDescriptor> descriptor() const { return Lock(*this)->descriptor; }
  Lease lease() const { return Lock(*this)->lease; }
  AppliedStateRecord applied() const { return Lock(*this)->applied; }
  Rest rest() const;

  // R1, R4: fails unless the range contains all keys of the batch and is neither frozen nor retired.
  Status CheckRouting(const Lock& lock, const BatchRequest& batch) const;
  // The error for a request that this replica may not serve. It names the leader, if that is known.
  Status NotLeaseholder() const;
  // A meta record names this replica.
  void NoteMembershipConfirmed();

  // These are for the Ready loop.
  void Publish(const Lock& lock, std::shared_ptr<const RangeDescriptor> descriptor, const Lease& lease,
               const AppliedStateRecord& applied);
  void PublishSplit(const Lock& lock, std::shared_ptr<const RangeDescriptor> left);
  void PublishRaft(const Lock&, raft::GroupStatus status, uint64_t log_bytes);
  void NoteLeaderContact(const Lock&, MonoTime now) { published_.leader_contact = now; }
  void NoteRowsInFlux(const Lock&) { published_.rows_in_flux = true; }
  void NoteRowsReplaced(const Lock&) { published_.rows_in_flux = false; }
  void Retire(const Lock&) { published_.retired = true; }
  Rest& mutable_rest(const Lock&) { return published_.rest; }

 private:
  const RangeId range_;
  const ReplicaId id_;
  const PlantedBug planted_;
  std::atomic<bool> initialised_{false};
  mutable runtime::Mutex mutex_{"replica"};
  Published published_;  // guarded by a Lock
};

using StateLock = PublishedState::Lock;

// A field of another part that the replica's mutex guards: an access without a StateLock does not compile.
// ABSL_GUARDED_BY cannot express this, because the compiler does not know that all parts refer to one mutex.
template <class T>
class StateGuarded {
 public:
  explicit StateGuarded(auto&&... arguments) : value_(std::forward<decltype(arguments)>(arguments)...) {}
  T& operator()(const StateLock&) { return value_; }
  const T& operator()(const StateLock&) const { return value_; }

 private:
  T value_;
};

}  // namespace orrery::kv
