// TxnMeta: the part of a transaction that its intents and locks carry. Pure data; the only header of storage
// that kv/api (and so kv/client) may include.
#pragma once

#include <compare>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/timestamp.h"

namespace orrery::storage {

// Numbers are on disk and on the wire: a new strength gets a new one, whatever its place in the order.
enum class LockStrength : uint8_t {
  kNone = 0,
  kShared = 1,          // FOR SHARE: the row stays as it is
  kExclusive = 2,       // FOR UPDATE: a promise to write; blocks writers and locking readers, not plain reads
  kIntent = 3,          // a provisional value: blocks reads at or above its timestamp too
  kKeyShared = 4,       // FOR KEY SHARE: the row stays, and so do its columns that others may refer to
  kNoKeyExclusive = 5,  // FOR NO KEY UPDATE: a promise to write no such column, and not to delete
  kNoKeyIntent = 6,     // a provisional value written under that promise
};
constexpr bool IsIntent(LockStrength strength) {
  return strength == LockStrength::kIntent || strength == LockStrength::kNoKeyIntent;
}
// How much a lock keeps out, from 0 (nothing) to 4 (every other lock): each level excludes all that the one below does.
constexpr int ExclusionLevel(LockStrength strength) {
  switch (strength) {
    case LockStrength::kNone: return 0;
    case LockStrength::kKeyShared: return 1;
    case LockStrength::kShared: return 2;
    case LockStrength::kNoKeyExclusive:
    case LockStrength::kNoKeyIntent: return 3;
    case LockStrength::kExclusive:
    case LockStrength::kIntent: break;
  }
  return 4;
}
// Whether locks of two different transactions on one key exclude each other (plain reads: by timestamp,
// decided by the read itself). PostgreSQL's matrix of row locks:
//
//                 KEY SHARE   SHARE   NO KEY UPDATE   UPDATE
//   KEY SHARE         -         -           -            x
//   SHARE             -         -           x            x
//   NO KEY UPDATE     -         x           x            x
//   UPDATE            x         x           x            x
constexpr bool Conflicts(LockStrength a, LockStrength b) { return ExclusionLevel(a) + ExclusionLevel(b) > 4; }
// What one transaction holds that has taken both.
constexpr LockStrength Combined(LockStrength a, LockStrength b) {
  const LockStrength stronger = ExclusionLevel(a) < ExclusionLevel(b) ? b : a;
  if (!IsIntent(a) && !IsIntent(b)) return stronger;
  return ExclusionLevel(stronger) == 4 ? LockStrength::kIntent : LockStrength::kNoKeyIntent;
}

// T13: PENDING → (STAGING →) COMMITTED | ABORTED, one way. Staging belongs to parallel commit (stage 3).
enum class TxnStatus : uint8_t { kPending = 0, kStaging = 1, kCommitted = 2, kAborted = 3 };

// Sequences of a transaction, inclusive, that a savepoint rolled back (T30).
struct SequenceRange {
  uint32_t first = 0;
  uint32_t last = 0;
  friend constexpr auto operator<=>(const SequenceRange&, const SequenceRange&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, first);
    v(2, last);
  }
};
// Whether one of the ranges, in any order, holds `sequence`.
bool IsIgnored(uint32_t sequence, const std::vector<SequenceRange>& ignored);

inline constexpr size_t kTxnIdBytes = 16;

struct TxnMeta {
  std::string id;          // 16 random bytes
  std::string anchor_key;  // where the record lives: the first key written or locked; empty until then
  uint32_t epoch = 0;      // +1 with every restart under the same id
  uint32_t sequence = 0;   // of the operation (in requests) or of the latest write (in intents); from 1
  Timestamp write_ts;      // where it will commit unless pushed further
  Timestamp min_ts;        // when it began: no earlier activity, the record cannot be older
  int32_t priority = 0;
  uint8_t isolation = 0;   // kv::IsolationLevel
  friend bool operator==(const TxnMeta&, const TxnMeta&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, anchor_key);
    v(3, epoch);
    v(4, sequence);
    v(5, write_ts);
    v(6, min_ts);
    v(7, priority);
    v(8, isolation);
  }
};

// A lock of another transaction that a request met.
struct LockConflict {
  std::string key;
  TxnMeta txn;  // the holder; its write_ts is where an intent stands
  LockStrength strength = LockStrength::kNone;
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, txn);
    v(3, strength);
  }
};

// A transaction that was pushed while its intents stayed in place (T45).
struct PushedTxn {
  std::string id;
  Timestamp to;  // its record allows no commit below this
};

// The lowest timestamp at which an intent of `holder` can commit.
inline Timestamp EarliestCommit(const TxnMeta& holder, std::span<const PushedTxn> pushed) {
  Timestamp earliest = holder.write_ts;
  for (const PushedTxn& txn : pushed) {
    if (txn.id == holder.id) earliest.Forward(txn.to);
  }
  return earliest;
}

}  // namespace orrery::storage
