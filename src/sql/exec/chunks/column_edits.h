// Inserts, replaces and removes single values of a column that Pack has returned. Pure.
#pragma once

#include <cstdint>
#include <span>

#include "sql/exec/columnar/vector.h"

namespace orrery::sql::columnar {

struct RowEdit {
  uint32_t place = 0;    // a row of the original, or its size
  bool removes = false;  // that row
  bool adds = false;     // a row in its place, or before it
};

// `edits` ascend by place, and `added` has a value for each that adds. Returns `column` itself if nothing changes. The
// bounds of the result may be wider than its values.
VectorPtr ApplyEdits(const VectorPtr& column, size_t rows, std::span<const RowEdit> edits, const Vector& added);

}  // namespace orrery::sql::columnar
