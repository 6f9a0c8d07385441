#include "sql/exec/columnar/join_table.h"

#include <algorithm>
#include <atomic>
#include <bit>

#include "sql/exec/parallel/task_team.h"

namespace orrery::sql::columnar {

namespace {

// The number of integers between the bounds, if a table by all of them is not much larger than a hash table. Else 0.
uint64_t DenseNumbers(size_t keys, std::pair<int64_t, int64_t> bounds, uint64_t rows) {
  const uint64_t range = uint64_t(bounds.second) - uint64_t(bounds.first);
  return keys == 1 && range < (1 << 18) + 6 * rows + std::min<uint64_t>(3 << 19, 32 * rows) ? range + 1 : 0;
}

}  // namespace

KeyFilter KeyFilter::ForKeys(size_t count) {
  return {std::vector<uint64_t>(std::min<size_t>(1 << 19, std::bit_ceil(count / 4 + 64)))};
}

void KeyFilter::Add(std::span<const uint64_t> hashes) {
  for (const uint64_t hash : hashes) words[hash & (words.size() - 1)] |= BitsOf(hash);
}

Selection KeyFilter::Select(std::span<const uint64_t> hashes) const {
  Selection rows(hashes.size());
  size_t count = 0;
  for (size_t i = 0; i < hashes.size(); ++i) {
    rows[count] = uint32_t(i);
    count += (~words[hashes[i] & (words.size() - 1)] & BitsOf(hashes[i])) == 0 ? 1 : 0;
  }
  rows.resize(count);
  return rows;
}

JoinTable::JoinTable(ColumnBatch rows, std::vector<uint32_t> keys, std::vector<Comparator> types)
    : rows_(std::move(rows)), keys_(std::move(keys)), types_(std::move(types)) {
  const Vector& first_key = *rows_.Values(keys_)[0];
  if (first_key.form == Form::kInt) bounds_ = BoundsOf(first_key);
  is_dense_ = DenseNumbers(keys_.size(), bounds_, size()) > 0;
}

StatusOr<std::shared_ptr<const JoinTable>> JoinTable::Build(ColumnBatch rows, std::vector<uint32_t> keys,
                                                            std::vector<Comparator> types, TaskTeam* team) {
  const std::shared_ptr<JoinTable> table(new JoinTable(std::move(rows), std::move(keys), std::move(types)));
  if (table->is_dense_) {
    table->LinkDense();
  } else {
    RETURN_IF_ERROR(table->LinkHashed(team));
  }
  return std::shared_ptr<const JoinTable>(table);
}

void JoinTable::LinkDense() {
  first_.resize(DenseNumbers(keys_.size(), bounds_, size()));
  present_.resize(first_.size() / 64 + 1);
  next_.resize(size());
  const Vector& key = *rows_.Values(keys_[0]);
  bool has_duplicates = false;
  for (uint32_t row = size(); row-- > 0;)
    if (!key.IsNull(row)) has_duplicates |= Link(size_t(key.words[row] - bounds_.first), row);
  if (!has_duplicates) next_ = Selection();
}

Status JoinTable::LinkHashed(TaskTeam* team) {
  constexpr size_t kPartitionRows = 8 * kBatchRows;
  constexpr size_t kPartitionsMax = 256;
  const bool is_forced = team != nullptr && team->options().seed % 3 == 1;
  const size_t count = team == nullptr ? 1 : std::bit_floor(size() / kPartitionRows + (is_forced ? 4 : 1));
  partitions_.assign(std::min(count, kPartitionsMax), {KeyTable(types_)});
  std::vector<Selection> rows(partitions_.size());
  filter_ = KeyFilter::ForKeys(size());
  for (uint32_t row = 0; row < size();) {
    ColumnBatch batch = rows_.Slice(row, std::min<size_t>(size(), row + kBatchRows));
    const Buffer<uint64_t> hashes = HashKeys(types_, batch.Values(keys_), batch.size);
    filter_.Add(hashes);
    for (const uint64_t hash : hashes) rows[PartitionOf(hash)].push_back(row++);
  }
  uint32_t numbers = 0;
  for (size_t i = 0; i < rows.size(); ++i) {
    partitions_[i].first_number = numbers;
    numbers += uint32_t(rows[i].size() + 63) / 64 * 64;
  }
  first_.resize(numbers);
  present_.resize(numbers / 64 + 1);
  next_.resize(size());
  std::atomic<bool> has_duplicates{false};
  const auto link = [&](size_t i) {
    if (LinkPartition(partitions_[i], rows[i])) has_duplicates = true;
    return OkStatus();
  };
  RETURN_IF_ERROR(team == nullptr ? link(0)
                                  : team->ForEach(rows.size(), [&](size_t i, const auto&) { return link(i); }));
  if (!has_duplicates) next_ = Selection();
  return OkStatus();
}

// True if some of the rows have the same key.
bool JoinTable::LinkPartition(Partition& partition, const Selection& rows) {
  partition.numbers.Reserve(rows.size());
  bool has_duplicates = false;
  for (size_t end = rows.size(); end > 0;) {
    const size_t begin = end - std::min(end, kBatchRows);
    std::vector<VectorPtr> values;
    for (const uint32_t key : keys_) values.push_back(Gather(rows_.columns[key].values, 0, &rows[begin], end - begin));
    const Selection numbers = partition.numbers.FindOrAdd(values, end - begin);
    while (end > begin) {
      const size_t i = --end - begin;
      if (std::ranges::none_of(values, [i](const VectorPtr& key) { return key->IsNull(i); }))
        has_duplicates |= Link(partition.first_number + numbers[i], rows[end]);
    }
  }
  return has_duplicates;
}

// Rows are linked from the last to the first, so that matches come in the order of the input. True if there is a later
// row with that number.
bool JoinTable::Link(size_t number, uint32_t row) {
  const bool is_present = (present_[number / 64] >> number % 64 & 1) != 0;
  next_[row] = is_present ? first_[number] : kNoRow;
  present_[number / 64] |= uint64_t{1} << number % 64;
  first_[number] = row;
  return is_present;
}

KeyFilter JoinTable::MakeFilter() const {
  if (!is_dense_) return filter_;
  KeyFilter filter = KeyFilter::ForKeys(size());
  for (size_t begin = 0; begin < size(); begin += kBatchRows) {
    ColumnBatch batch = rows_.Slice(begin, std::min<size_t>(size(), begin + kBatchRows));
    filter.Add(HashKeys(types_, batch.Values(keys_), batch.size));
  }
  return filter;
}

JoinTable::Matches JoinTable::Find(std::span<const VectorPtr> keys, size_t size) const {
  Matches out{Selection(size), Selection(size)};
  size_t count = 0;
  const uint64_t absent = first_.size();
  const auto add = [&](size_t row, uint64_t number) {
    number = std::min(number, absent);
    out.left[count] = uint32_t(row);
    out.right[count] = uint32_t(number);
    count += present_[number / 64] >> number % 64 & 1;
  };
  if (is_dense_) {
    const Vector& key = *keys[0];
    for (size_t i = 0; i < size; ++i) add(i, key.IsNull(i) ? absent : uint64_t(key.words[i]) - uint64_t(bounds_.first));
  } else {
    constexpr size_t kDistance = 16;
    const Buffer<uint64_t> hashes = HashKeys(types_, keys, size);
    const Selection rows = filter_.Select(hashes);
    for (size_t i = 0; i < rows.size(); ++i) {
      if (i + kDistance < rows.size()) {
        const uint64_t later = hashes[rows[i + kDistance]];
        partitions_[PartitionOf(later)].numbers.Prefetch(later);
      }
      const Partition& partition = partitions_[PartitionOf(hashes[rows[i]])];
      add(rows[i], uint64_t{partition.first_number} + partition.numbers.Find(keys, rows[i], hashes[rows[i]]));
    }
  }
  out.left.resize(count);
  out.right.resize(count);
  for (uint32_t& number : out.right) number = first_[number];
  return out;
}

uint64_t JoinTable::bytes() const {
  uint64_t bytes = 8 * (filter_.words.size() + present_.size()) + 4 * (first_.size() + next_.size());
  for (const Partition& partition : partitions_) bytes += partition.numbers.bytes();
  for (const Column& column : rows_.columns) bytes += column.values ? column.values->bytes() : 0;
  return bytes;
}

void JoinTableBuilder::Add(ColumnBatch& batch) {
  rows_.Add(batch);
  const Vector& key = *batch.Values(keys_[0]);
  const auto [min, max] = key.form == Form::kInt ? BoundsOf(key) : std::pair(INT64_MIN, INT64_MAX);
  bounds_ = {std::min(bounds_.first, min), std::max(bounds_.second, max)};
}

uint64_t JoinTableBuilder::table_bytes() const {
  const uint64_t hashed = JoinTable::IndexBytes(size(), keys_.size());
  const uint64_t numbers = DenseNumbers(keys_.size(), bounds_, size());
  return row_bytes() + (numbers == 0 ? hashed : std::min(hashed, 4 * (numbers + size())));
}

StatusOr<std::shared_ptr<const JoinTable>> JoinTableBuilder::Build(std::vector<Comparator> types, TaskTeam& team) {
  rows_.AddRow(std::vector<Datum>(width_));
  return JoinTable::Build(rows_.Finish(), keys_, std::move(types), &team);
}

}  // namespace orrery::sql::columnar
