// The state of range_agg and range_intersect_agg.
#pragma once

#include <utility>

#include "sql/types/aggregates/aggregate_states.h"
#include "sql/types/containers/range_sets.h"

namespace orrery::sql {

struct RangeState {
  bool intersects = false;
  Datum value;  // of what came so far: a multirange, or for an intersection what came first; null: nothing has come
  Status Add(Row row) {
    if (row[0].is_null()) return OkStatus();
    RangeValue next = UnpackRange(row[0].as_bytes());
    if (!intersects) next.is_multirange = true;
    return Take(std::move(next));
  }
  Status Merge(const RangeState& o) { return o.value.is_null() ? OkStatus() : Take(UnpackRange(o.value.as_bytes())); }
  Status Result(Datum* out) const {
    *out = value;
    return OkStatus();
  }
  template <class V>
  void Visit(V& v) {
    v(value);
  }
  size_t heap_bytes() const { return value.heap_bytes(); }

 private:
  Status Take(RangeValue next) {
    if (!value.is_null()) {
      const RangeList before = UnpackRange(value.as_bytes()).ranges;
      next.ranges =
          intersects ? IntersectionOf(*next.type, before, next.ranges) : UnionOf(*next.type, before, next.ranges);
    }
    value = Pack(next);
    return OkStatus();
  }
};

}  // namespace orrery::sql
