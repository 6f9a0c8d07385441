// Which equality operators a hash table can serve. Pure functions.
#pragma once

#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

// Whether it is an equality whose equal operands have equal hashes. Unlike in PostgreSQL, every type that can be sorted
// can also be hashed.
inline bool IsHashedEquality(const Operator& op) {
  return op.name == "=" && (op.hashes || (op.merges && op.left == op.right));
}

// If the operator compares two different types among date, timestamp and timestamptz, returns the wider one. Otherwise
// returns 0.
Oid WiderTimeType(const Operator& op);

// Converts an operand of such an operator to the wider type, in which equal operands have equal hashes. Returns NULL
// for a value outside the range of that type, because it equals no other operand.
Datum AsWiderTime(const Operator& op, Oid type, const Datum& value, const FormatContext& format);

}  // namespace orrery::sql
