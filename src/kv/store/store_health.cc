#include "kv/store/store_health.h"

#include <utility>
#include <vector>

namespace orrery::kv {

using runtime::MutexLock;

void StoreHealth::NoteSpace(const storage::DiskSpace& space) {
  const storage::SpaceLevel before = disk_space_.exchange(space.level, std::memory_order_relaxed);
  if (before != space.level && deps_.on_disk_space) deps_.on_disk_space(space);
}

void StoreHealth::NoteSyncs(Duration longest, MonoTime now) {
  const bool before = sync_watch_.slow();
  const bool slow = sync_watch_.Look(longest, now);
  if (slow == before) return;
  of_disk_.store(slow ? ReplicaHealth::kSlow : ReplicaHealth::kSound, std::memory_order_relaxed);
  if (deps_.on_slow_disk) deps_.on_slow_disk(slow ? longest : Duration(0));
}

void StoreHealth::NoteFitness(DamagedReplica replica) {
  if (const MutexLock lock(mutex_); MustBeReplaced(replica.health)) {
    if (replica.health == ReplicaHealth::kUnreadable && unreadable_[replica.range].size() < kUnreadableReplicasMax)
      unreadable_[replica.range].insert(replica.replica);
    DamagedReplica& known = damaged_[replica.range];
    if (replica.why.empty() && known.replica == replica.replica) replica.why = known.why;
    known = std::move(replica);
  } else {
    damaged_.erase(replica.range);
  }
  TellDamage();
}

void StoreHealth::Forget(RangeId range) {
  if (const MutexLock lock(mutex_); damaged_.erase(range) == 0) return;
  TellDamage();
}

size_t StoreHealth::damaged_count() const {
  const MutexLock lock(mutex_);
  return damaged_.size();
}

bool StoreHealth::KeepsFailing(RangeId range) const {
  const MutexLock lock(mutex_);
  const auto found = unreadable_.find(range);
  return found != unreadable_.end() && found->second.size() == kUnreadableReplicasMax;
}

void StoreHealth::TellDamage() {
  if (!deps_.on_damage) return;
  const MutexLock reporting(damage_mutex_);
  std::vector<DamagedReplica> all;
  {
    MutexLock lock(mutex_);
    for (const auto& [range, damaged] : damaged_) all.push_back(damaged);
  }
  deps_.on_damage(all);
}

}  // namespace orrery::kv
