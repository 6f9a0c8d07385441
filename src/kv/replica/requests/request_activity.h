// RequestActivity counts the requests of a replica, and wakes a quiesced range for them.
//
// Invariant: no request runs under a lease that is not being renewed. A request counts itself before it checks whether
// the range is quiesced, and the Ready loop marks the range as quiesced before it checks the count. With sequentially
// consistent atomics, at least one of the two sees the other.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>

#include "kv/replica/load_sampler.h"
#include "kv/replica/requests/lease_state.h"
#include "kv/replica/requests/replica_inbox.h"
#include "orrery/kv/api/batch.h"

namespace orrery::kv {

class RequestActivity {
 public:
  RequestActivity(LeaseState& lease, ReplicaInbox& inbox) : lease_(lease), inbox_(inbox) {}

  // Called by ActiveRequest.
  void Begin() {
    active_.fetch_add(1);
    if (is_quiet_.load()) Wake();
  }
  void End() { active_.fetch_sub(1); }
  // Counts a client's batch as work, which the lease may follow. An export is not work.
  void NoteWork(const BatchRequest& batch);
  void PreventQuiescence() { batches_since_tick_.fetch_add(1, std::memory_order_relaxed); }

  bool has_requests() const { return active_.load() > 0; }
  bool is_quiet() const { return is_quiet_.load(); }
  RequestSampler& load() { return load_; }

  // These are for the Ready loop.
  void MarkQuiet() { is_quiet_.store(true); }
  void MarkAwake() { is_quiet_.store(false); }
  bool has_worked() const { return batches_since_tick_.load(std::memory_order_relaxed) > 0; }
  // Returns has_worked(), and resets it.
  bool TakeWork() { return batches_since_tick_.exchange(0, std::memory_order_relaxed) > 0; }

 private:
  void Wake();

  LeaseState& lease_;
  ReplicaInbox& inbox_;
  std::atomic<int32_t> active_{0};
  std::atomic<bool> is_quiet_{false};
  std::atomic<int64_t> batches_since_tick_{0};
  RequestSampler load_;
};

// A range does not quiesce while one of these exists.
class ActiveRequest {
 public:
  explicit ActiveRequest(RequestActivity& activity) : activity_(activity) { activity_.Begin(); }
  ActiveRequest(RequestActivity& activity, const BatchRequest& batch) : ActiveRequest(activity) {
    activity_.NoteWork(batch);
  }
  ~ActiveRequest() { activity_.End(); }
  ActiveRequest(const ActiveRequest&) = delete;
  ActiveRequest& operator=(const ActiveRequest&) = delete;

 private:
  RequestActivity& activity_;
};

// The archive requests an export from every range every few seconds.
bool IsExport(const BatchRequest& batch);

}  // namespace orrery::kv
