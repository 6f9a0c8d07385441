#include "orrery/sql/types/alike.h"

#include <algorithm>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/record.h"
#include "sql/types/binary_reader.h"
#include "sql/types/containers/record_fields.h"
#include "sql/types/value_order.h"

namespace orrery::sql {
namespace {

// It follows two numbers of four bytes (array_send).
Oid ElementOf(const Datum& array) {
  BinaryReader in(array.as_bytes());
  in.TakeBytes(8);
  return in.Take<uint32_t>();
}

// Up to the first elements that differ.
Status CheckElements(const Array& x, const Array& y, Comparison by) {
  for (size_t i = 0; i < std::min(x.elements.size(), y.elements.size()); ++i) {
    ASSIGN_OR_RETURN(const bool same, AreSame(x.element, x.elements[i], y.elements[i], by));
    if (!same) break;
  }
  return OkStatus();
}

}  // namespace

StatusOr<std::strong_ordering> CompareAlike(Oid type, const Datum& a, const Datum& b, Comparison by) {
  if (type == oid::kRecord) return CompareAlikeRecords(a, b, by);
  if (!MayBeUnlike(type)) return CompareDatums(type, a, b);
  if (ElementOf(a) == oid::kRecord) RETURN_IF_ERROR(CheckElements(Array::Unpack(a), Array::Unpack(b), by));
  return CompareArrays(a, b);
}

StatusOr<bool> AreSame(Oid type, const Datum& a, const Datum& b, Comparison by) {
  if (a.is_null() || b.is_null()) return a.is_null() && b.is_null();
  ASSIGN_OR_RETURN(const std::strong_ordering order, CompareAlike(type, a, b, by));
  return order == 0;
}

Status CheckAlike(std::span<const Comparator> types, std::span<const Datum> a, std::span<const Datum> b) {
  for (size_t i = 0; i < types.size(); ++i) {
    ASSIGN_OR_RETURN(const bool same, AreSame(types[i].type(), a[i], b[i], Comparison::kOrder));
    if (!same) break;
  }
  return OkStatus();
}

}  // namespace orrery::sql
