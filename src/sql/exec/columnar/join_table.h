// JoinTable holds the right side of a hash join and finds its rows by key. Immutable, so all workers share it.
#pragma once

#include <span>
#include <utility>
#include <vector>

#include "sql/exec/columnar/column_batch.h"
#include "sql/exec/columnar/key_table.h"

namespace orrery::sql::columnar {

// A Bloom filter over HashKeys. It has at least one word.
struct KeyFilter {
  std::vector<uint64_t> words;
  static uint64_t BitsOf(uint64_t hash) { return uint64_t{1} << (hash >> 58) | uint64_t{1} << (hash >> 52 & 63); }
  Selection Select(std::span<const uint64_t> hashes) const;
};

class JoinTable {
 public:
  // The last of `rows` is all NULL and not part of the table: outer joins pair it with rows that have no match.
  JoinTable(ColumnBatch rows, std::vector<uint32_t> keys, std::vector<Oid> types);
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
  void Link(size_t number, uint32_t row);

  ColumnBatch rows_;
  const std::vector<uint32_t> keys_;
  const std::vector<Oid> types_;
  std::pair<int64_t, int64_t> bounds_{INT64_MIN, INT64_MAX};
  // Integers that lie close together are their own numbers, counted from the lowest. Other keys are hashed.
  bool is_dense_ = false;
  KeyTable numbers_;
  KeyFilter filter_;
  std::vector<uint64_t> present_;  // a bit for each number
  Selection first_;                // by number, if it is present
  Selection next_;
};

}  // namespace orrery::sql::columnar
