#include "sql/exec/parallel/partitioned_groups.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace orrery::sql::columnar {

struct PartitionedGroups::Partition {
  BatchEvaluator evaluator;
  GroupTable table;
  Partition(const std::vector<Comparator>& types, const std::vector<Measurement>& measures, TaskTeam& team)
      : evaluator(team.context(), team.options().format, team.options().text_bytes_max),
        table(types, measures, evaluator.eval()) {}
  Status Add(ColumnBatch& batch, bool has_states) { return has_states ? table.AddStates(batch) : table.Add(batch); }
};

PartitionedGroups::PartitionedGroups(std::vector<Comparator> key_types, std::vector<Measurement> measures, Order order,
                                     TaskTeam& team)
    : key_types_(std::move(key_types)), measures_(std::move(measures)), order_(order), team_(team) {
  AddPartition();
}

PartitionedGroups::~PartitionedGroups() = default;

void PartitionedGroups::AddPartition() {
  partitions_.push_back(std::make_unique<Partition>(key_types_, measures_, team_));
}

Status PartitionedGroups::Add(ColumnBatch& batch) { return Accept(batch, false); }
Status PartitionedGroups::AddStates(ColumnBatch& batch) { return Accept(batch, true); }

Status PartitionedGroups::Accept(ColumnBatch& batch, bool has_states) {
  constexpr size_t kPartitionsMax = 64;
  constexpr uint64_t kPendingBytesPerTask = uint64_t{2} << 20;
  const bool is_forced = team_.options().seed % 3 == 1;
  if (batch.size == 0) return OkStatus();
  if (partitions_.size() > 1) {
    Enqueue(batch, has_states);
    return pending_bytes_ >= (is_forced ? 4096 : kPendingBytesPerTask * team_.size()) ? Flush() : OkStatus();
  }
  GroupTable& single = partitions_[0]->table;
  RETURN_IF_ERROR(partitions_[0]->Add(batch, has_states));
  if (order_ == Order::kKept || team_.size() <= 1 || single.size() < (is_forced ? 4 : 8 * kBatchRows))
    return OkStatus();
  ASSIGN_OR_RETURN(const ColumnBatch states, single.Take());
  while (partitions_.size() < std::min(kPartitionsMax, 4 * std::bit_ceil(team_.size()))) AddPartition();
  for (size_t begin = 0; begin < states.size; begin += kBatchRows)
    Enqueue(states.Slice(begin, std::min(states.size, begin + kBatchRows)), true);
  return OkStatus();
}

void PartitionedGroups::Enqueue(ColumnBatch batch, bool has_states) {
  batch.columns.resize(key_types_.size() + measures_.size());
  pending_bytes_ += batch.Compact();
  pending_.push_back({std::move(batch), has_states});
}

Status PartitionedGroups::Flush() {
  std::vector<Pending> pending = std::exchange(pending_, {});
  pending_bytes_ = 0;
  if (pending.empty()) return OkStatus();
  RETURN_IF_ERROR(team_.ForEach(pending.size(), [&](size_t item, const runtime::Context&) {
    Pending& one = pending[item];
    std::vector<VectorPtr> keys;
    for (size_t i = 0; i < key_types_.size(); ++i) keys.push_back(one.batch.Values(i));
    one.rows.resize(partitions_.size());
    for (Selection& rows : one.rows) rows.reserve(one.batch.size / one.rows.size() * 5 / 4);
    // The tables use the low bits of the hash.
    for (uint32_t row = 0; const uint64_t hash : HashKeys(key_types_, keys, one.batch.size))
      one.rows[hash >> 56 & (one.rows.size() - 1)].push_back(row++);
    return OkStatus();
  }));
  return team_.ForEach(partitions_.size(), [&](size_t item, const runtime::Context&) {
    for (Pending& one : pending) {
      ColumnBatch own = one.batch.Take(std::move(one.rows[item]));
      RETURN_IF_ERROR(partitions_[item]->Add(own, one.has_states));
    }
    return OkStatus();
  });
}

uint64_t PartitionedGroups::bytes() const {
  uint64_t bytes = pending_bytes_;
  for (const auto& partition : partitions_) bytes += partition->table.bytes();
  return bytes;
}

StatusOr<std::vector<ColumnBatch>> PartitionedGroups::Take() {
  RETURN_IF_ERROR(Flush());
  std::vector<ColumnBatch> out(partitions_.size());
  RETURN_IF_ERROR(team_.ForEach(out.size(), [&](size_t item, const runtime::Context&) -> Status {
    ASSIGN_OR_RETURN(out[item], partitions_[item]->table.Take());
    return OkStatus();
  }));
  partitions_.resize(1);
  return out;
}

}  // namespace orrery::sql::columnar
