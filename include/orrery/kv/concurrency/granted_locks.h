// GrantedLocks: the keys on which replicated locks were granted under this lease. Such a lock leaves no version, so
// this is the only trace that it excluded a transaction which had lost its own lock on the key (T33).
//
// Keys are hashed: the answer may be "yes" for a key that was not locked, never the reverse. Pure, not thread-safe.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "orrery/base/hash.h"
#include "orrery/base/timestamp.h"
#include "orrery/storage/mvcc/txn_meta.h"

namespace orrery::kv {

// What has become of a lock in memory. kLostToAnother: a transaction may have locked the key since, without a version.
enum class LockFate : uint8_t { kHeld, kLost, kLostToAnother };
// Whether a replicated lock can have replaced the one that the `locked_at` of a request refers to.
inline bool Continues(storage::LockStrength requested, storage::LockStrength held) {
  constexpr storage::LockStrength kWeakest = storage::LockStrength::kKeyShared;
  return requested == kWeakest || storage::Conflicts(held, storage::Conflicts(requested, kWeakest) ? kWeakest : held);
}

class GrantedLocks {
 public:
  void BeginLease(Timestamp previous_lease_start) {
    keys_.reset();
    key_shared_.reset();
    previous_lease_start_ = previous_lease_start;
  }
  void Add(std::string_view key, storage::LockStrength strength) {
    (strength == storage::LockStrength::kKeyShared ? key_shared_ : keys_).set(Hash64(key) % kBits);
  }
  // Whether the key may have been locked since a lock taken at `locked_at` was lost. What was granted under a lease
  // between that lock's and this one is unknown.
  bool MayInclude(std::string_view key, storage::LockStrength lost, Timestamp locked_at) const {
    const size_t bit = Hash64(key) % kBits;
    return locked_at < previous_lease_start_ || keys_.test(bit) ||
           (storage::Conflicts(lost, storage::LockStrength::kKeyShared) && key_shared_.test(bit));
  }

 private:
  static constexpr size_t kBits = 1024;

  std::bitset<kBits> keys_;
  std::bitset<kBits> key_shared_;  // FOR KEY SHARE, which is compatible with most updates
  Timestamp previous_lease_start_;
};

}  // namespace orrery::kv
