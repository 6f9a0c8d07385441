// Where the key that a foreign key refers to is stored: in the parent, or in one of its partitions. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/exec/foreign_keys.h"

namespace orrery::sql {

// Precondition: `use.partition` is set if the parent is partitioned.
inline const Table& ReferencedTable(const ForeignKeyUse& use) {
  return use.parent->descriptor.is_partitioned() ? *use.partition : *use.parent;
}
// Its unique index on the referenced columns. Null if there is none.
const Table::Index* ReferencedIndex(const ForeignKeyUse& use);
// The position in the foreign key of a column of `table`, which is the parent or one of its descendants.
std::optional<size_t> PositionInKey(const ForeignKeyUse& use, const Table& table, uint32_t ordinal);

// As FindParentsInPartitions, where `find` looks for the keys that belong to one partition.
using PartitionFinder =
    absl::FunctionRef<StatusOr<std::vector<bool>>(const ForeignKeyUse&, std::span<const ForeignKeyChange>)>;
StatusOr<std::optional<std::vector<bool>>> AskPartitions(const ForeignKeyUse& use,
                                                         std::span<const ForeignKeyChange> changes,
                                                         const TableOpener& open_table, PartitionFinder find);

}  // namespace orrery::sql
