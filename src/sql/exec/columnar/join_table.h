// JoinTable holds the right side of a hash join and finds its rows by key. Immutable, so all workers share it.
#pragma once

#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/compare.h"
#include "sql/exec/columnar/column_batch.h"
#include "sql/exec/columnar/key_table.h"

namespace orrery::sql::columnar {

class TaskTeam;

// A Bloom filter over HashKeys. It has at least one word.
struct KeyFilter {
  std::vector<uint64_t> words;
  static uint64_t BitsOf(uint64_t hash) { return uint64_t{1} << (hash >> 58) | uint64_t{1} << (hash >> 52 & 63); }
  static KeyFilter ForKeys(size_t count);
  void Add(std::span<const uint64_t> hashes);
  Selection Select(std::span<const uint64_t> hashes) const;
};

class JoinTable {
 public:
  // The last of `rows` is all NULL and not part of the table: outer joins pair it with rows that have no match.
  // Without a team, the caller does all the work.
  static StatusOr<std::shared_ptr<const JoinTable>> Build(ColumnBatch rows, std::vector<uint32_t> keys,
                                                          std::vector<Comparator> types, TaskTeam* team);
  // About the memory that so many rows need, beside their columns.
  static uint64_t IndexBytes(size_t rows, size_t keys) { return rows * (16 + 16 * keys); }

  struct Matches {
    Selection left;   // ascending
    Selection right;  // the first row with the same key
  };
  Matches Find(std::span<const VectorPtr> keys, size_t size) const;
  uint32_t NextWithSameKey(uint32_t row) const { return next_.empty() ? kNoRow : next_[row]; }
  bool is_unique() const { return next_.empty(); }

  uint32_t size() const { return uint32_t(rows_.size - 1); }
  const ColumnBatch& rows() const { return rows_; }
  const std::vector<uint32_t>& keys() const { return keys_; }
  std::pair<int64_t, int64_t> bounds() const { return bounds_; }  // of the first key; all integers if it is none
  uint64_t bytes() const;
  KeyFilter MakeFilter() const;

 private:
  // The keys with certain hashes. Their numbers begin at a multiple of 64, so that partitions share no word.
  struct Partition {
    KeyTable numbers;
    uint32_t first_number = 0;
  };
  JoinTable(ColumnBatch rows, std::vector<uint32_t> keys, std::vector<Comparator> types);
  void LinkDense();
  Status LinkHashed(TaskTeam* team);
  bool LinkPartition(Partition& partition, const Selection& rows);
  bool Link(size_t number, uint32_t row);
  // By bits that neither the tables nor the filter use.
  size_t PartitionOf(uint64_t hash) const { return hash >> 32 & (partitions_.size() - 1); }

  ColumnBatch rows_;
  const std::vector<uint32_t> keys_;
  const std::vector<Comparator> types_;
  std::pair<int64_t, int64_t> bounds_{INT64_MIN, INT64_MAX};
  // Integers that lie close together are their own numbers, counted from the lowest. Other keys are hashed.
  bool is_dense_ = false;
  std::vector<Partition> partitions_;  // a power of two
  KeyFilter filter_;
  std::vector<uint64_t> present_;  // a bit for each number
  Selection first_;                // by number, if it is present
  Selection next_;
};

// Collects the right side of a join. Not thread-safe.
class JoinTableBuilder {
 public:
  JoinTableBuilder(const ColumnMask& needed, std::vector<uint32_t> keys)
      : rows_(needed), width_(needed.size()), keys_(std::move(keys)) {}
  void Add(ColumnBatch& batch);
  size_t size() const { return rows_.size(); }
  uint64_t row_bytes() const { return rows_.bytes(); }
  uint64_t table_bytes() const;  // about what the table will take

  // One of these ends it.
  StatusOr<std::shared_ptr<const JoinTable>> Build(std::vector<Comparator> types, TaskTeam& team);
  ColumnBatch TakeRows() { return rows_.Finish(); }

 private:
  BatchBuilder rows_;
  const size_t width_;
  const std::vector<uint32_t> keys_;
  std::pair<int64_t, int64_t> bounds_{INT64_MAX, INT64_MIN};  // as in JoinTable
};

}  // namespace orrery::sql::columnar
