// Equality, order and hash of datums, as in PostgreSQL's default B-tree and hash operator classes. NaN is above all
// floats and equal to itself; char(n) ignores trailing blanks; '1 mon' = '30 days'; numeric 1.0 = 1.00. Pure functions.
#pragma once

#include <compare>
#include <cstdint>

#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/type.h"

namespace orrery::sql {

enum class NullsOrder : uint8_t { kFirst, kLast };
enum class SortDirection : uint8_t { kAscending, kDescending };

// A type together with its collation. Code outside sql/types can compare and hash datums only through this class, so
// rows, columns, shuffles and subplans agree. It cannot be created from a type's OID, which would lose the collation.
//
// Invariant: Equal(a, b) holds exactly if Order(a, b) is 0, and implies equal hashes.
class Comparator {
 public:
  Comparator() = default;  // for integers
  // For grouping, DISTINCT, set operations and partitions, which use the collation of the values themselves.
  explicit Comparator(const Type& type);
  explicit Comparator(Oid) = delete;
  // For a sort key or an operand. COLLATE on the other operand overrides the collation of the value, so the binder has
  // recorded the one that applies in a collated type (collation.h).
  static Comparator ForOperand(const Type& type) { return Decode(type.oid); }
  // The inverse of type(), for plans that are sent to other nodes.
  static Comparator Decode(Oid type) {
    Comparator out;
    out.type_ = type;
    return out;
  }

  // A collated type if the collation matters.
  Oid type() const { return type_; }
  bool operator==(const Comparator&) const = default;

  // Both values must not be NULL.
  std::strong_ordering Compare(const Datum& a, const Datum& b) const;
  // `direction` does not move the NULLs.
  std::strong_ordering Order(const Datum& a, const Datum& b, SortDirection direction = SortDirection::kAscending,
                             NullsOrder nulls = NullsOrder::kLast) const;
  // IS NOT DISTINCT FROM.
  bool Equal(const Datum& a, const Datum& b) const;
  // The same on all nodes. Equal values of int2, int4, int8, oid and numeric have equal hashes, as have those of float4
  // and float8, and of text and varchar.
  uint64_t Hash(const Datum& value, uint64_t seed = 0) const;

 private:
  Oid type_ = oid::kInt8;
};

}  // namespace orrery::sql
