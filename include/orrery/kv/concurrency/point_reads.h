// PointReads: the latest reads of single keys. A key is known by its hash, and has a place in one of many small sets:
// a read costs no allocation and hardly a miss of the processor's caches, whatever keys are read. Where a set is full,
// its oldest read is forgotten, and counts for all keys of the set from then on: answers err only upwards.
// Not thread-safe.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "orrery/base/mapped_allocator.h"
#include "orrery/base/timestamp.h"
#include "orrery/kv/concurrency/txn_key.h"

namespace orrery::kv {

// A read at `ts`. `txn_id` is the reader if a single transaction read at that timestamp, else empty: a
// transaction may write at the timestamp of its own read, everybody else only above it.
struct ReadMark {
  Timestamp ts;
  TxnKey txn_id;
  friend bool operator==(const ReadMark&, const ReadMark&) = default;

  void Add(const ReadMark& other) {
    if (other.ts < ts) return;
    if (other.ts > ts) {
      *this = other;
    } else if (!(txn_id == other.txn_id)) {
      txn_id = {};  // read by several at one timestamp: nobody may write at it
    }
  }
};

class PointReads {
 public:
  // As many keys as fit into `keys_max` places, more or less.
  explicit PointReads(size_t keys_max) : sets_max_(std::max<size_t>(keys_max / kPlaces, 1)) {}

  void Add(uint64_t hash, const ReadMark& read);
  ReadMark Get(uint64_t hash) const;
  // Asks the processor for the key's set, which Add or Get is to look at soon.
  void Expect(uint64_t hash) const;
  // Shrinks, if most reads are at or below `ts`. Returns the latest forgotten read, which Get no longer reflects.
  Timestamp ForgetUpTo(Timestamp ts);
  size_t bytes() const { return sets_.capacity() * sizeof(Set); }
  // Of all keys.
  const ReadMark& latest() const { return latest_; }

 private:
  static constexpr size_t kPlaces = 4;
  static constexpr size_t kSmallSets = 256;
  struct Set {
    std::array<uint64_t, kPlaces> hashes{};
    Timestamp forgotten;
    std::array<ReadMark, kPlaces> reads;  // a timestamp of zero: nothing is here
  };

  using Sets = std::vector<Set, MappedAllocator<Set>>;
  size_t IndexOf(uint64_t hash) const { return hash & (sets_.size() - 1); }
  void Grow();

  size_t sets_max_;
  size_t count_ = 0;  // of used places
  Sets sets_;         // a power of two
  ReadMark latest_;
};

}  // namespace orrery::kv
