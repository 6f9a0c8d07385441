// RowChanges writes and deletes the rows of several keys of a namespace with a few statements. Not thread-safe.
#pragma once

#include <optional>
#include <string_view>

#include "cache/sql_link.h"
#include "cache/values/binary_array.h"
#include "cache/values/entry.h"

namespace orrery::cache {

class RowChanges {
 public:
  explicit RowChanges(TableShapePtr table);

  // A row without an entry is deleted. Returns false for another table, and for a value too large to be worth copying.
  // Precondition: each key is added once, and the table has a column for the entry's type.
  bool TryAdd(std::string_view key, const EntriesInHand::Row& row);
  // Call it once.
  Status Write(const runtime::Context& context, SqlLink& link);

 private:
  const TableShapePtr table_;
  BinaryArray emptied_{sql::oid::kText};  // these keys lose their elements
  BinaryArray deleted_{sql::oid::kText};
  BinaryArray keys_{sql::oid::kText};
  BinaryArray values_;
  BinaryArray expiries_{sql::oid::kTimestamptz};
  BinaryArray types_{sql::oid::kText};
};

}  // namespace orrery::cache
