#include "sql/exec/value_memo.h"

#include <algorithm>
#include <bit>

#include "orrery/sql/types/compare.h"

namespace orrery::sql {
namespace {

bool Identical(const Datum& a, const Datum& b) {
  if (a.kind() != b.kind()) return false;
  switch (a.kind()) {
    case Datum::Kind::kNull: return true;
    case Datum::Kind::kBool: return a.as_bool() == b.as_bool();
    case Datum::Kind::kInt: return a.as_int() == b.as_int();
    case Datum::Kind::kFloat: return std::bit_cast<uint64_t>(a.as_float()) == std::bit_cast<uint64_t>(b.as_float());
    case Datum::Kind::kInterval: return a.as_interval() == b.as_interval();
    case Datum::Kind::kBytes: return a.as_bytes() == b.as_bytes();
    case Datum::Kind::kNumeric: return a.as_packed_numeric() == b.as_packed_numeric();
  }
  return false;
}

}  // namespace

uint64_t ValueMemo::Hash(std::span<const Datum> values, std::span<const Comparator> types) {
  uint64_t hash = 0;
  for (size_t i = 0; i < values.size(); ++i) hash = types[i].Hash(values[i], hash);
  return hash;
}

bool ValueMemo::AreIdentical(std::span<const Datum> a, std::span<const Datum> b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(), &Identical);
}

std::optional<size_t> ValueMemo::Find(std::span<const Datum> values, uint64_t hash) const {
  for (int32_t at = index_.First(hash); at != HashIndex::kNone; at = index_.Next(at)) {
    if (AreIdentical(values_[size_t(at)], values)) return size_t(at);
  }
  return std::nullopt;
}

}  // namespace orrery::sql
