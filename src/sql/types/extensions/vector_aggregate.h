// The state of sum and avg for `vector` and `halfvec`, in the form of aggregate_states.h. As in pgvector, a sum is
// rounded to the type after each row, whereas an average adds in double precision.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "orrery/base/status.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

struct VectorAggregate {
  Oid type = oid::kInvalid;
  bool is_average = false;
  int64_t count = 0;
  std::string sums = {};  // a double for each dimension

  Status Add(std::span<const Datum> row);
  Status Merge(const VectorAggregate& other);
  Status Result(Datum* out) const;
  template <class V>
  void Visit(V& v) {
    v(count);
    v(sums);
  }
  size_t heap_bytes() const { return sums.capacity(); }
};

}  // namespace orrery::sql
