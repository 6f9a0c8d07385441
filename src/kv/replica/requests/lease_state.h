// LeaseState is what requests need to know about a replica's lease, readable without a mutex. Only the driver's cycle
// changes it, except for BeginRenewal.
#pragma once

#include <atomic>
#include <utility>

#include "orrery/raft/types.h"

namespace orrery::kv {

class LeaseState {
 public:
  // The replica leads under its own lease, which may have lapsed because the range is quiesced.
  bool is_owned() const { return owned_.load(); }
  bool is_renewing() const { return renewing_.load(); }
  bool is_serving() const { return valid_until().ns != 0; }
  bool IsValidAt(MonoTime now) const { return now < valid_until(); }
  MonoTime valid_until() const { return {valid_until_ns_.load(std::memory_order_acquire)}; }
  // B29: every later leaseholder writes at or above this wall time.
  int64_t promised_ns() const { return promised_ns_.load(std::memory_order_acquire); }
  int64_t start_ns() const { return start_ns_.load(std::memory_order_relaxed); }  // of its latest own lease

  void Begin(Timestamp start) { start_ns_.store(start.wall_ns, std::memory_order_relaxed); }
  // Each of the next three returns whether anything changed that a request may be waiting for.
  bool SetOwned(bool owned) { return owned_.exchange(owned) != owned; }
  bool EndRenewal() { return renewing_.exchange(false); }
  bool Extend(MonoTime now, MonoTime until, Timestamp promised) {
    const bool promises_more = promised.wall_ns > promised_ns();
    promised_ns_.store(promised.wall_ns, std::memory_order_release);
    valid_until_ns_.store(until.ns, std::memory_order_release);
    return (now < until && EndRenewal()) || promises_more;
  }
  // Whether the lease has run out since the last call, although it was being renewed.
  bool NoteLapse(MonoTime now, bool is_renewed) {
    const bool was_valid = std::exchange(was_valid_, is_renewed && IsValidAt(now));
    return was_valid && is_renewed && valid_until().ns > 1 && !IsValidAt(now);
  }
  // A quorum is being asked after quiescence, so requests wait rather than fail.
  void BeginRenewal() {
    if (is_owned()) renewing_.store(true);
  }
  // Invalid until Extend or Stop.
  void Expire() { valid_until_ns_.store(1, std::memory_order_release); }
  void Stop() {
    valid_until_ns_.store(0, std::memory_order_release);
    promised_ns_.store(0, std::memory_order_release);
  }

 private:
  std::atomic<int64_t> valid_until_ns_{0};
  std::atomic<int64_t> promised_ns_{0};
  std::atomic<int64_t> start_ns_{0};
  std::atomic<bool> owned_{false};
  std::atomic<bool> renewing_{false};
  bool was_valid_ = false;
};

// The next leader writes above what was promised. That stays within the tolerated clock offset, so that its timestamps
// are accepted at once.
inline Duration PromiseAhead(Duration max_offset) { return max_offset * 3 / 5; }

}  // namespace orrery::kv
