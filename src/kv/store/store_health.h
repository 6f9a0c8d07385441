// StoreHealth knows whether a store's disk is full or slow, and which replicas are corrupt (B57, B58, N10). It reports
// each change to the callbacks of StoreDeps. Thread-safe, but only one task may call the Note methods for the disk.
//
// Invariant: the reports of corrupt replicas do not overlap, and the last one shows the present state.
#pragma once

#include <atomic>
#include <map>
#include <set>

#include "kv/store/sync_watch.h"
#include "orrery/kv/store/store.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class StoreHealth {
 public:
  StoreHealth(const StoreDeps& deps, Duration slow_sync) : deps_(deps), sync_watch_(slow_sync) {}

  void NoteSpace(const storage::DiskSpace& space);
  // `longest` is the longest synced write since the previous call.
  void NoteSyncs(Duration longest, MonoTime now);
  // An empty `why` keeps the reason that is known for that replica.
  void NoteFitness(DamagedReplica replica);
  void Forget(RangeId range);

  storage::SpaceLevel disk_space() const { return disk_space_.load(std::memory_order_relaxed); }
  ReplicaHealth of_disk() const { return of_disk_.load(std::memory_order_relaxed); }  // kSound or kSlow
  size_t damaged_count() const;
  // Whether so many replicas of the range have been unreadable here that another one would be too. The corrupt file
  // then has outlasted them, as one with the locks of several ranges does.
  bool KeepsFailing(RangeId range) const;

 private:
  static constexpr size_t kUnreadableReplicasMax = 3;

  void TellDamage();

  const StoreDeps& deps_;
  SyncWatch sync_watch_;
  std::atomic<storage::SpaceLevel> disk_space_{storage::SpaceLevel::kEnough};
  std::atomic<ReplicaHealth> of_disk_{ReplicaHealth::kSound};
  runtime::Mutex damage_mutex_{"store.damage"};  // orders the calls of on_damage; before mutex_
  mutable runtime::Mutex mutex_{"store.health"};
  std::map<RangeId, DamagedReplica> damaged_ ABSL_GUARDED_BY(mutex_);
  std::map<RangeId, std::set<ReplicaId>> unreadable_ ABSL_GUARDED_BY(mutex_);  // at most kUnreadableReplicasMax each
};

}  // namespace orrery::kv
