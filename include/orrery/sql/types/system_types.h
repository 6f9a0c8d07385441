// OIDs of the types that PostgreSQL's catalogs and tools for replication use. Values of xid8 and pg_lsn are unsigned; a
// Datum holds them less 2^63, so that their order is that of its number. tid: block · 2^16 + offset.
#pragma once

#include <cstdint>

#include "orrery/sql/types/oid.h"

namespace orrery::sql {

namespace oid {
inline constexpr Oid kTid = 27;
inline constexpr Oid kCid = 29;
inline constexpr Oid kLsn = 3220;
inline constexpr Oid kTxidSnapshot = 2970;
inline constexpr Oid kSnapshot = 5038;
inline constexpr Oid kXid8 = 5069;
}  // namespace oid

constexpr bool IsSnapshotType(Oid type) { return type == oid::kSnapshot || type == oid::kTxidSnapshot; }

constexpr int64_t FromUnsigned(uint64_t value) { return int64_t(value ^ uint64_t{1} << 63); }
constexpr uint64_t ToUnsigned(int64_t value) {
  return uint64_t(value) ^ uint64_t { 1 } << 63;
}

}  // namespace orrery::sql
