// ValueMemo: combinations of values that something was computed for, numbered 0, 1, 2 … and found again by hash. For
// what runs once for each combination that it depends on: subqueries, and the right side of a lateral join. Not
// thread-safe.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/hash_index.h"
#include "orrery/sql/types/oid.h"
#include "sql/exec/row_batch.h"

namespace orrery::sql {

class ValueMemo {
 public:
  static constexpr uint64_t kBytesMax = uint64_t{16} << 20;  // of a memo with all that belongs to it

  void Clear() {
    index_.Clear();
    values_.clear();
  }
  static uint64_t Hash(std::span<const Datum> values, std::span<const Comparator> types);
  // Values are the same to the last digit: 1.0 and 1.00 are equal, but what depends on them may show them.
  static bool AreIdentical(std::span<const Datum> a, std::span<const Datum> b);
  std::optional<size_t> Find(std::span<const Datum> values, uint64_t hash) const;
  // The next number.
  void Add(std::span<const Datum> values, uint64_t hash) {
    index_.Add(hash);
    values_.push_back(CopyOwned(values));
  }
  static uint64_t BytesFor(std::span<const Datum> values) { return BytesOf(values) + HashIndex::kEntryBytes; }

 private:
  HashIndex index_;
  std::vector<OwnedRow> values_;
};

}  // namespace orrery::sql
