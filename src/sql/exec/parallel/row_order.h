// A stable sort of rows that are held by column. Keys are reduced to integers and packed into one or two words, which
// several tasks sort.
#pragma once

#include <span>

#include "sql/exec/columnar/vector.h"
#include "sql/exec/parallel/task_team.h"
#include "sql/exec/spill/row_sorter.h"

namespace orrery::sql::columnar {

// How a row differs from the one before it. The first row begins a partition.
enum class RowChange : uint8_t { kNone, kOrderKey, kPartitionKey };

struct RowOrder {
  static constexpr uint64_t kBytesPerRow = 56;  // at the peak of the sort
  Selection rows;
  Buffer<RowChange> changes;  // for each of `rows`
};

// keys[i].cell is a position in `columns`, and the comparators are portable. The first `partition_keys` of them
// define the partitions.
StatusOr<RowOrder> OrderRows(std::span<const VectorPtr> columns, size_t size, std::span<const RowSorter::Key> keys,
                             size_t partition_keys, TaskTeam& team);

}  // namespace orrery::sql::columnar
