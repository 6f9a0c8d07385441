// The state of bit_and, bit_or and bit_xor over bit strings, as aggregate_states.h has those of other aggregates.
#pragma once

#include "sql/types/aggregates/aggregate_states.h"
#include "sql/types/bit_string.h"

namespace orrery::sql {

struct BitStringState {
  BitOperation operation = BitOperation::kAnd;
  Datum value;  // NULL: nothing yet
  Status Add(Row row) { return AddValue(row[0]); }
  Status Merge(const BitStringState& o) { return AddValue(o.value); }
  Status AddValue(const Datum& bits) {
    if (bits.is_null()) return OkStatus();
    if (value.is_null()) {
      value = bits.Owned();
      return OkStatus();
    }
    ASSIGN_OR_RETURN(value, CombineBits(operation, value, bits));
    return OkStatus();
  }
  Status Result(Datum* out) const {
    *out = value;
    return OkStatus();
  }
  template <class V>
  void Visit(V& v) {
    v(value);
  }
  size_t heap_bytes() const { return value.heap_bytes(); }
};

}  // namespace orrery::sql
