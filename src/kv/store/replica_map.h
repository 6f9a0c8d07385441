// ReplicaMap finds the replicas of a store by range and by key, and knows which of them are quiesced. Thread-safe; it
// calls a replica's accessors while it holds its mutex.
//
// Invariants:
// * A range has at most one replica (R11), which is either awake or quiesced.
// * Only a replica that has data, or is about to get it from a snapshot, is found by key.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "orrery/base/assert.h"
#include "orrery/kv/api/descriptor.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

// `Entry` has range(), descriptor() and rest(), as Replica does.
template <class Entry>
class BasicReplicaMap {
 public:
  using Ptr = std::shared_ptr<Entry>;
  // The quiesced replicas in one round of the queues: usually, and while the cluster is changing.
  static constexpr size_t kQuietLooks = 100;
  static constexpr size_t kHurriedLooks = 1000;

  // Replaces the range's replica, if there is one.
  void Insert(Ptr replica) {
    const runtime::MutexLock lock(mutex_);
    const uint64_t range = replica->range().value();
    EraseLocked(range);
    (replica->rest().quiet ? quiet_ : awake_)[range] = replica;
    if (const auto descriptor = replica->descriptor()) by_start_[descriptor->start] = replica;
    by_range_[range] = std::move(replica);
    AssertDividedLocked();
  }

  void Erase(RangeId range) {
    const runtime::MutexLock lock(mutex_);
    EraseLocked(range.value());
  }

  // The range's replica gets its data, and with it its place: a range's first key never changes.
  void NoteStart(RangeId range, const std::string& start) {
    const runtime::MutexLock lock(mutex_);
    if (const auto it = by_range_.find(range.value()); it != by_range_.end()) by_start_[start] = it->second;
  }

  // Ignores a replica that has been replaced.
  void SetQuiet(const Entry& replica, bool is_quiet) {
    const runtime::MutexLock lock(mutex_);
    const auto it = by_range_.find(replica.range().value());
    if (it == by_range_.end() || it->second.get() != &replica) return;
    (is_quiet ? awake_ : quiet_).erase(it->first);
    (is_quiet ? quiet_ : awake_)[it->first] = it->second;
    AssertDividedLocked();
  }

  Ptr Find(RangeId range) const {
    const runtime::MutexLock lock(mutex_);
    const auto it = by_range_.find(range.value());
    return it == by_range_.end() ? nullptr : it->second;
  }

  // The replica whose range begins nearest below the key: the only one that may hold it.
  Ptr FindByStart(std::string_view key) const {
    const runtime::MutexLock lock(mutex_);
    auto it = by_start_.upper_bound(key);
    return it == by_start_.begin() ? nullptr : (--it)->second;
  }

  // The replicas of other ranges in the descriptor's span.
  std::vector<Ptr> FindOverlapping(const RangeDescriptor& descriptor) const {
    std::vector<Ptr> found;
    // The replicas do not overlap each other, so only the last one before the span can reach into it.
    const runtime::MutexLock lock(mutex_);
    auto it = by_start_.upper_bound(descriptor.start);
    if (it != by_start_.begin()) --it;
    for (; it != by_start_.end() && it->first < descriptor.end; ++it) {
      const auto other = it->second->descriptor();
      if (other && other->range != descriptor.range && descriptor.start < other->end) found.push_back(it->second);
    }
    return found;
  }

  // Both lists are in the order of range IDs.
  std::vector<Ptr> All() const {
    std::vector<Ptr> all;
    {
      const runtime::MutexLock lock(mutex_);
      all = ValuesOf(by_range_);
    }
    std::ranges::sort(all, {}, [](const Ptr& replica) { return replica->range(); });
    return all;
  }
  std::vector<Ptr> Awake() const {
    const runtime::MutexLock lock(mutex_);
    return ValuesOf(awake_);
  }

  // All replicas that are awake, and the next ones of a circular walk over the others.
  std::vector<Ptr> NextToLookAfter() {
    const runtime::MutexLock lock(mutex_);
    std::vector<Ptr> next = ValuesOf(awake_);
    size_t looks = hurried_looks_ > 0 ? kHurriedLooks : kQuietLooks;
    hurried_looks_ -= std::min(hurried_looks_, looks);
    looks = std::min(looks, quiet_.size());
    for (auto it = quiet_.lower_bound(next_quiet_look_); looks > 0; --looks, ++it) {
      if (it == quiet_.end()) it = quiet_.begin();
      next.push_back(it->second);
      next_quiet_look_ = it->first + 1;
    }
    return next;
  }

  // That walk takes larger steps for at least so many replicas.
  void HurryLooks(size_t count = kHurriedLooks) {
    const runtime::MutexLock lock(mutex_);
    hurried_looks_ = std::max(hurried_looks_, count);
  }

  struct Counts {
    size_t all, quiet;
  };
  Counts Count() const {
    const runtime::MutexLock lock(mutex_);
    return {by_range_.size(), quiet_.size()};
  }

 private:
  static std::vector<Ptr> ValuesOf(const auto& map) {
    std::vector<Ptr> values;
    values.reserve(map.size());
    for (const auto& [range, replica] : map) values.push_back(replica);
    return values;
  }

  void EraseLocked(uint64_t range) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const auto it = by_range_.find(range);
    if (it == by_range_.end()) return;
    if (const auto descriptor = it->second->descriptor()) {
      const auto place = by_start_.find(descriptor->start);
      if (place != by_start_.end() && place->second == it->second) by_start_.erase(place);
    }
    by_range_.erase(it);
    awake_.erase(range);
    quiet_.erase(range);
  }

  void AssertDividedLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    ORRERY_ASSERT(awake_.size() + quiet_.size() == by_range_.size(), "a replica is either awake or quiesced");
  }

  mutable runtime::Mutex mutex_{"store"};
  absl::flat_hash_map<uint64_t, Ptr> by_range_ ABSL_GUARDED_BY(mutex_);
  absl::btree_map<std::string, Ptr, std::less<>> by_start_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, Ptr> awake_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, Ptr> quiet_ ABSL_GUARDED_BY(mutex_);
  uint64_t next_quiet_look_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t hurried_looks_ ABSL_GUARDED_BY(mutex_) = 0;
};

class Replica;
using ReplicaMap = BasicReplicaMap<Replica>;

}  // namespace orrery::kv
