// The state of range_agg and range_intersect_agg.
#pragma once

#include <vector>

#include "sql/types/aggregates/aggregate_states.h"
#include "sql/types/containers/range_sets.h"

namespace orrery::sql {

struct RangeState {
  bool intersects = false;
  Datum value;  // of what came so far: a multirange, or for an intersection what came first; null: nothing has come
  std::vector<Datum> pending = {};  // merged once they are as large as `value`, so that a union is not quadratic
  size_t pending_bytes = 0;
  Status Add(Row row) {
    Take(row[0]);
    return OkStatus();
  }
  Status Merge(const RangeState& o) {
    Take(o.Merged());
    return OkStatus();
  }
  Status Result(Datum* out) const {
    *out = Merged();
    return OkStatus();
  }
  template <class V>
  void Visit(V& v) {
    Flush();
    v(value);
  }
  size_t heap_bytes() const { return value.heap_bytes() + pending_bytes + pending.size() * sizeof(Datum); }

 private:
  void Take(const Datum& next) {
    if (next.is_null()) return;
    pending.push_back(next.Owned());
    pending_bytes += next.as_bytes().size();
    if (intersects || value.is_null() || pending_bytes >= value.as_bytes().size()) Flush();
  }
  void Flush() {
    value = Merged();
    pending.clear();
    pending_bytes = 0;
  }
  Datum Merged() const {
    if (pending.empty()) return value;
    RangeValue next = UnpackRange(pending[0].as_bytes());
    next.is_multirange = next.is_multirange || !intersects;
    if (value.is_null()) return Pack(next);
    for (size_t i = 1; i < pending.size(); ++i) {
      const RangeList more = UnpackRange(pending[i].as_bytes()).ranges;
      next.ranges.insert(next.ranges.end(), more.begin(), more.end());
    }
    const RangeList before = UnpackRange(value.as_bytes()).ranges;
    next.ranges =
        intersects ? IntersectionOf(*next.type, before, next.ranges) : UnionOf(*next.type, before, next.ranges);
    return Pack(next);
  }
};

}  // namespace orrery::sql
