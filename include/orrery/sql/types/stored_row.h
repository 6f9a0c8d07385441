// The stored value of a row, for code that does not decode its columns (docs/formats/rows.md).
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"

namespace orrery::sql {

// The first byte of a stored row that has values apart. A MarkedRow follows; RowReader rejects it.
inline constexpr uint8_t kValuesApartMark = 2;
inline constexpr size_t kValueChunkBytes = size_t{1} << 20;

struct ValuePointer {
  uint32_t column_id = 0;
  uint64_t bytes = 0;
  uint64_t hash = 0;
  template <class V>
  void Visit(V& v) {
    v(1, column_id);
    v(2, bytes);
    v(3, hash);
  }
};

// In memory, a value that was not fetched is this tag followed by its ValuePointer, whatever the column's type. The tag
// is secret, so that no client can supply a value that passes for such a placeholder. It never leaves the process.
const std::string& PlaceholderTag();

struct MarkedRow {
  std::string tuple;  // with NULL for the values apart
  std::vector<ValuePointer> values;
  template <class V>
  void Visit(V& v) {
    v(1, tuple);
    v(2, values);
  }
};

struct TupleEditor {
  std::function<int64_t(uint64_t column_id, int64_t value)> integer;
  std::function<bool(uint64_t column_id, std::span<char> value)> bytes;  // in place; false if the value is malformed
};
// Passes the integers and byte strings of a tuple through the editor. DataLoss if it is malformed.
StatusOr<std::string> EditTuple(std::string_view tuple, const TupleEditor& editor);

// The highest ID of a table's column that the stored row has, also as NULL. Zero if the row is malformed.
uint64_t LastColumnOfRow(std::string_view row);

}  // namespace orrery::sql
