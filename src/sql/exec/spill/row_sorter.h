// RowSorter is a stable sort of any number of rows: when memory is short it writes sorted runs and merges them. Joins
// and aggregates spill through it too, by sorting their rows by hash, which no skew can defeat. Not thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "orrery/sql/exec/row_store.h"
#include "orrery/sql/types/compare.h"
#include "sql/exec/operator.h"
#include "sql/exec/spill/spill_file.h"

namespace orrery::sql {

class RowSorter {
 public:
  struct Key {
    size_t cell = 0;
    Comparator comparator;
    SortDirection direction = SortDirection::kAscending;
    NullsOrder nulls = NullsOrder::kLast;
  };

  // Rows after the first `top` may be dropped.
  RowSorter(ExecState& state, std::vector<Key> keys, uint64_t top = UINT64_MAX);
  // Sorts by the first cell, an int8.
  explicit RowSorter(ExecState& state) : RowSorter(state, std::vector<Key>(1)) {}

  // Adds the row that consists of `head` and `tail`. All rows have the same width. `cells` is about `tail`.
  Status Add(std::span<const Datum> head, std::span<const Datum> tail,
             KeptPins::Cells cells = KeptPins::Cells::kCopied);
  Status Add(uint64_t first, std::span<const Datum> tail) { return Add(std::array{Datum::Int(int64_t(first))}, tail); }
  // Ends the input and moves to the first row. This and Advance fail with 42804 if keys do not compare (alike.h).
  Status Finish();
  Status Advance();
  bool ended() const { return file_ ? heap_.empty() : next_ >= items_.size(); }
  // Valid until Advance. Cells own their bytes unless they were pinned.
  std::span<const Datum> row() const {
    return {file_ ? CellsOf(readers_[heap_.front()]) : CellsOf(items_[next_]), width_};
  }

 private:
  using Abbreviations = std::array<uint64_t, 2>;  // of the first keys
  using Run = std::vector<SpillFile::Block>;
  struct Item {
    Abbreviations abbreviations{};
    uint64_t number = 0;  // of arrival
    size_t row = 0;       // in cells_
  };
  struct Reader {
    std::span<const SpillFile::Block> blocks;  // from the current one on
    std::vector<Datum> cells;
    size_t row = 0;
    Abbreviations abbreviations{};
  };

  const Datum* CellsOf(const Item& item) const { return cells_.data() + item.row * width_; }
  const Datum* CellsOf(const Reader& reader) const { return reader.cells.data() + reader.row * width_; }
  Abbreviations AbbreviationsOf(const Datum* cells);
  template <class Row>
  std::strong_ordering Compare(const Row& a, const Row& b) const;
  auto ItemOrder() const;
  auto ReaderOrder() const;
  Status SortItems();
  Status WriteRun();
  Status StartMerge(std::span<const Run> runs);
  Status Enqueue(size_t number);
  Status AdvanceMerge();
  Status CheckKeys(const Datum* a, const Datum* b) const;

  ExecState& state_;
  const std::vector<Key> keys_;
  const uint64_t top_;
  SpillBudget budget_;
  size_t exact_keys_ = 0;  // leading keys that are equal if their abbreviations are
  bool may_be_unlike_ = false;
  size_t width_ = 0;
  std::vector<Datum> cells_;
  std::vector<Item> items_;  // a heap once there are `top_` of them
  size_t spare_row_ = 0;     // where the next row goes
  uint64_t arrived_ = 0;
  size_t next_ = 0;
  std::unique_ptr<SpillFile> file_;
  std::vector<Run> runs_;
  std::vector<Reader> readers_;
  std::vector<size_t> heap_;  // of readers
};

// An order-preserving summary of a key: if two differ, they order their keys; if not, the keys have to be compared
// (PostgreSQL's "abbreviated keys").
uint64_t AbbreviateSortKey(const RowSorter::Key& key, const Datum& value);

// Passes the next rows of a sorter by hash to `take`, without the hash: `rows` of them, or fewer large ones, and then
// all that have the same hash as the last.
Status TakeHashSegment(RowSorter& sorter, size_t rows, const std::function<Status(std::span<const Datum>)>& take);

}  // namespace orrery::sql
