// LockTimes records when a transaction first locked each key in a leaseholder's memory (T33). Pure, not thread-safe.
//
// Invariant: each later request that locks or writes such a key carries that time. The leaseholder would otherwise
// grant the lock again, and so hide that another transaction has held it in between.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "orrery/base/hash.h"
#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/lock_claims.h"

namespace orrery::kv {

class LockTimes {
 public:
  // `at` is at or above the versions that were locked, and below any later ones.
  void Add(std::span<const ClaimedLock> granted, Timestamp at) {
    for (const ClaimedLock& lock : granted) {
      const uint64_t hash = Hash64(lock.key);
      if (has_given_up_ || Find(hash) != nullptr) continue;
      if (locks_.size() >= kUnindexed) positions_.emplace(hash, locks_.size());
      locks_.push_back({hash, at, lock.sequence});
    }
  }
  void RollBackTo(uint32_t savepoint) {
    for (; !locks_.empty() && locks_.back().sequence > savepoint; locks_.pop_back())
      positions_.erase(locks_.back().key_hash);
  }
  // For a transaction whose locks may be missing without any failure. Only the versions of its rows protect it.
  void GiveUp() {
    RollBackTo(0);
    has_given_up_ = true;
  }

  // Sets `locked_at`, which a conditional put gets from the write buffer.
  void Mark(std::span<Request> requests) const {
    for (Request& request : requests) {
      if (!LocksRows(request)) continue;
      const auto mark = [&](auto* command) {
        if (command == nullptr) return;
        const Lock* const lock = locks_.empty() ? nullptr : Find(Hash64(command->key));
        command->locked_at = lock != nullptr ? lock->at : Timestamp();
      };
      mark(std::get_if<GetRequest>(&request));
      mark(std::get_if<PutRequest>(&request));
      mark(std::get_if<DeleteRequest>(&request));
    }
  }

 private:
  static constexpr size_t kUnindexed = 8;  // most transactions have no more, and allocate nothing
  struct Lock {
    uint64_t key_hash;
    Timestamp at;
    uint32_t sequence;
  };
  const Lock* Find(uint64_t hash) const {
    for (const Lock& lock : std::span(locks_).first(std::min(locks_.size(), kUnindexed))) {
      if (lock.key_hash == hash) return &lock;
    }
    const auto found = positions_.find(hash);
    return found != positions_.end() ? &locks_[found->second] : nullptr;
  }

  absl::InlinedVector<Lock, kUnindexed> locks_;  // oldest first
  absl::flat_hash_map<uint64_t, size_t> positions_;
  bool has_given_up_ = false;
};

}  // namespace orrery::kv
