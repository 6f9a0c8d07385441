// PartitionedGroups is a GroupTable that divides its groups by hash once there are many, so that several tasks can
// merge them. They then lose the order of their first rows. It belongs to one task.
#pragma once

#include <memory>
#include <vector>

#include "orrery/sql/types/compare.h"
#include "sql/exec/columnar/group_table.h"
#include "sql/exec/parallel/task_team.h"

namespace orrery::sql::columnar {

class PartitionedGroups {
 public:
  enum class Order : uint8_t { kAny, kKept };
  // The team must outlive it.
  PartitionedGroups(std::vector<Comparator> key_types, std::vector<Measurement> measures, Order order, TaskTeam& team);
  ~PartitionedGroups();

  // As in GroupTable. An error may be that of an earlier batch.
  Status Add(ColumnBatch& batch);
  Status AddStates(ColumnBatch& batch);
  uint64_t bytes() const;
  StatusOr<std::vector<ColumnBatch>> Take();

 private:
  struct Partition;
  struct Pending {
    ColumnBatch batch;
    bool has_states = false;
    std::vector<Selection> rows = {};  // by partition
  };
  Status Accept(ColumnBatch& batch, bool has_states);
  void AddPartition();
  void Enqueue(ColumnBatch batch, bool has_states);
  Status Flush();

  const std::vector<Comparator> key_types_;
  const std::vector<Measurement> measures_;
  const Order order_;
  TaskTeam& team_;
  std::vector<std::unique_ptr<Partition>> partitions_;  // one, or a power of two
  std::vector<Pending> pending_;
  uint64_t pending_bytes_ = 0;
};

}  // namespace orrery::sql::columnar
