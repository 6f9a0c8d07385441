#include "orrery/sql/catalog/entry_columns.h"

#include <algorithm>

namespace orrery::sql {

std::vector<Table::KeyPart> KeyPartsOf(const Table& table, uint32_t index) {
  const Table::Index& of = table.indexes[index];
  std::vector<Table::KeyPart> out = of.parts;
  if (index == 0 || of.descriptor.unique) return out;
  for (const Table::KeyPart& part : table.key()) {
    if (of.PositionOf(part.ordinal) < 0) out.emplace_back(part).buckets = 0;
  }
  return out;
}

bool EntriesHave(const Table& table, uint32_t index, uint32_t ordinal) {
  const Table::Index& of = table.indexes[index];
  if (index == 0 || of.PositionOf(ordinal) >= 0 || table.KeyPosition(ordinal) >= 0) return true;
  const std::vector<uint32_t>& included = of.descriptor.included;
  return std::find(included.begin(), included.end(), table.columns()[ordinal].id) != included.end();
}

}  // namespace orrery::sql
