// The stored counter of transaction IDs (docs/design/transactions.md, "Transaction IDs"). Thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "orrery/kv/client/database.h"

namespace orrery::sql {

// docs/formats/catalog.md.
struct IdCounter {
  uint64_t first = 0;       // above all timed IDs, and the bounds of their snapshots
  uint64_t last_timed = 0;  // the highest one that was in a slot
  uint64_t next = 0;
  uint64_t resumed = 0;  // where it last jumped to; lower IDs may be those of another cluster
  template <class V>
  void Visit(V& v) {
    v(1, first);
    v(2, last_timed);
    v(3, next);
    v(4, resumed);
  }
};

inline constexpr uint64_t kIdSlotIndex = 6;
std::string IdSlotKey(NodeId node, uint64_t slot);
std::string IdCounterKey();
StatusOr<std::optional<IdCounter>> ReadIdCounter(const runtime::Context& context, kv::Txn& txn,
                                                 kv::LockStrength lock = kv::LockStrength::kNone);

// Programs cast IDs to xid, whose lowest values are special.
inline constexpr uint32_t kFirstNormalXid = 3;

// Where a counter begins: above all IDs that come from the clock. The result grows far faster than any counter.
uint64_t FirstIdAt(Timestamp now);

// Moves an existing counter above those that other clusters have begun by now. Their rows may contain their IDs, so
// this precedes a restore or a promotion.
Status AdvanceIdCounter(const runtime::Context& context, kv::Database& database);

}  // namespace orrery::sql
