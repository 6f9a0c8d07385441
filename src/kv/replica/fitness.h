// Fitness: how fit the replicas of one range are to serve it, as one of them knows: itself by what it has met on its
// disk, the others by what their messages say.
//
// Thread safety: NotePeer, Worsen and OnRowsReplaced inside a cycle, the rest by many tasks.
#pragma once

#include <atomic>
#include <map>
#include <optional>

#include "kv/replica/digests.h"
#include "orrery/base/ids.h"
#include "orrery/base/time.h"
#include "orrery/kv/api/replica_health.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class Fitness {
 public:
  ReplicaHealth own() const { return own_.load(std::memory_order_relaxed); }
  // False: it was no better before.
  bool Worsen(ReplicaHealth health) {
    if (health <= own()) return false;
    own_.store(health, std::memory_order_relaxed);
    return true;
  }
  // By those of a RaftSnapshot: what was wrong with them is gone.
  void OnRowsReplaced() { own_.store(ReplicaHealth::kSound, std::memory_order_relaxed); }

  // Of a damaged replica that leads: nobody could take over.
  bool is_last() const { return is_last_.load(std::memory_order_relaxed); }
  bool SetLast(bool is_last) { return is_last_.exchange(is_last, std::memory_order_relaxed) != is_last; }  // news?

  Digests& digests() { return digests_; }
  const Digests& digests() const { return digests_; }

  // Inside a cycle. Of one that has lost its log.
  bool IsTimeToTell(MonoTime now) {
    constexpr Duration kInterval = 60s;
    if (told_at_ && now - *told_at_ < kInterval) return false;
    told_at_ = now;
    return true;
  }

  void NotePeer(ReplicaId peer, ReplicaHealth health) {
    if (health == ReplicaHealth::kSound && !any_unfit_.load(std::memory_order_relaxed)) return;  // nearly always
    runtime::MutexLock lock(mutex_);
    if (health == ReplicaHealth::kSound) {
      peers_.erase(peer);
    } else {
      peers_[peer] = health;
    }
    any_unfit_.store(!peers_.empty(), std::memory_order_relaxed);
  }
  ReplicaHealth Of(ReplicaId peer) const {
    if (!any_unfit_.load(std::memory_order_relaxed)) return ReplicaHealth::kSound;
    runtime::MutexLock lock(mutex_);
    const auto it = peers_.find(peer);
    return it == peers_.end() ? ReplicaHealth::kSound : it->second;
  }

 private:
  Digests digests_;
  std::atomic<ReplicaHealth> own_{ReplicaHealth::kSound};
  std::atomic<bool> is_last_{false};
  std::atomic<bool> any_unfit_{false};
  std::optional<MonoTime> told_at_;
  mutable runtime::Mutex mutex_{"fitness"};
  std::map<ReplicaId, ReplicaHealth> peers_ ABSL_GUARDED_BY(mutex_);  // the unfit ones
};

}  // namespace orrery::kv
