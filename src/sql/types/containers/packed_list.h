// Access to one element of a one-dimensional array without unpacking the others, for loops over arrays.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "orrery/sql/types/array.h"

namespace orrery::sql {

class PackedList {
 public:
  // Nullopt for NULL and for other numbers of dimensions. The array must outlive the result.
  static std::optional<PackedList> Of(const Datum& array);

  ArrayDimension dimension() const { return dimension_; }
  // NULL if the subscript is out of range.
  StatusOr<Datum> At(int64_t subscript) const;
  // The array with that element replaced or appended. Nullopt for other subscripts, and if any value is NULL.
  std::optional<Datum> With(int64_t subscript, const Datum& value) const;

 private:
  size_t OffsetOf(int64_t position) const;

  std::string_view bytes_;
  ArrayDimension dimension_;
  Oid element_ = 0;
  bool has_nulls_ = false;
};

// 54000 unless each upper bound is below the largest integer, as in PostgreSQL.
Status CheckUpperBounds(std::span<const ArrayDimension> dimensions);

}  // namespace orrery::sql
