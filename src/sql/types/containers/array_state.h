// The state of array_agg: a header of its own, like those of aggregate_states.h otherwise.
#pragma once

#include <algorithm>
#include <iterator>
#include <vector>

#include "orrery/sql/types/array.h"
#include "sql/types/aggregates/aggregate_states.h"

namespace orrery::sql {

// array_agg: the values in the order they came, nulls too. Arrays of equal dimensions become one with a dimension more.
struct ArrayState {
  Oid element = 0;
  bool stacks = false;  // the values are arrays
  std::vector<Datum> values;
  size_t bytes = 0;
  Status Add(Row row) {
    if (stacks) RETURN_IF_ERROR(CheckAlike(row[0]));
    values.push_back(row[0].Owned());
    bytes += sizeof(Datum) + values.back().heap_bytes();
    return OkStatus();
  }
  Status Merge(const ArrayState& o) {
    values.insert(values.end(), o.values.begin(), o.values.end());
    bytes += o.bytes;
    return OkStatus();
  }
  Status Result(Datum* out) const {
    if (stacks && !values.empty()) return Stack(out);
    *out = values.empty() ? Datum() : Array::OfList(element, values).Pack();
    return OkStatus();
  }
  Status CheckAlike(const Datum& value) const {
    if (value.is_null()) return {Code::kInvalidArgument, "22004", "cannot accumulate null arrays"};
    const Array array = Array::Unpack(value);
    if (array.dimensions.empty()) return {Code::kInvalidArgument, "2202E", "cannot accumulate empty arrays"};
    if (values.empty()) return OkStatus();
    const Array first = Array::Unpack(values[0]);
    const auto same = [](const ArrayDimension& a, const ArrayDimension& b) {
      return a.length == b.length && a.lower == b.lower;
    };
    if (std::ranges::equal(array.dimensions, first.dimensions, same)) return OkStatus();
    return {Code::kInvalidArgument, "2202E", "cannot accumulate arrays of different dimensionality"};
  }
  Status Stack(Datum* out) const {
    Array whole = Array::Unpack(values[0]);
    whole.dimensions.insert(whole.dimensions.begin(), {int32_t(values.size()), 1});
    if (whole.dimensions.size() > Array::kDimensionsMax) {
      return {Code::kResourceExhausted, "54000", "number of array dimensions (7) exceeds the maximum allowed (6)"};
    }
    for (size_t i = 1; i < values.size(); ++i) {
      Array part = Array::Unpack(values[i]);
      std::ranges::move(part.elements, std::back_inserter(whole.elements));
    }
    *out = whole.Pack();
    return OkStatus();
  }
  template <class V>
  void Visit(V& v) {
    uint64_t count = values.size();
    v(count);
    for (uint64_t i = 0; i < count; ++i) {
      if (i >= values.size()) values.emplace_back();
      v(values[i]);
      if (values[i].is_null() && Exhausted(v)) break;
    }
  }
  template <class V>
  static bool Exhausted(const V& v) {
    if constexpr (requires { v.failed; }) return v.failed;
    return false;
  }
  size_t heap_bytes() const { return bytes; }
};

}  // namespace orrery::sql
