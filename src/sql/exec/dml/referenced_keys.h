// Where the key that a foreign key refers to is stored: in the parent, or in one of its partitions. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "orrery/sql/binder/bound_statement.h"

namespace orrery::sql {

// Precondition: `use.partition` is set if the parent is partitioned.
inline const Table& ReferencedTable(const ForeignKeyUse& use) {
  return use.parent->descriptor.is_partitioned() ? *use.partition : *use.parent;
}
// Its unique index on the referenced columns. Null if there is none.
const Table::Index* ReferencedIndex(const ForeignKeyUse& use);
// The position in the foreign key of a column of `table`, which is the parent or one of its descendants.
std::optional<size_t> PositionInKey(const ForeignKeyUse& use, const Table& table, uint32_t ordinal);

}  // namespace orrery::sql
