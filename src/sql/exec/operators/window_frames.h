// The frames of window functions: which rows of its partition a row's call is about.
#pragma once

#include <array>
#include <vector>

#include "sql/exec/operator.h"

namespace orrery::sql {

struct WindowEntry {
  OwnedRow keys;  // partition, then order
  OwnedRow row;   // with room for the calls
  uint64_t number = 0;
};

// Rows [begin, end) of a window's entries.
struct RowRange {
  size_t begin = 0;
  size_t end = 0;
  size_t size() const { return end - begin; }
  friend bool operator==(const RowRange&, const RowRange&) = default;
};

// EXCLUDE may cut a frame into three. No part is empty.
struct FrameRows {
  std::array<RowRange, 3> parts;
  size_t count = 0;
  void Add(size_t begin, size_t end) {
    if (begin < end) parts[count++] = {begin, end};
  }
  size_t size() const { return parts[0].size() + parts[1].size() + parts[2].size(); }
  size_t at(size_t n) const;  // the n-th row; n < size()
  friend bool operator==(const FrameRows&, const FrameRows&) = default;
};

// Order of entries by keys [from, to).
std::strong_ordering CompareWindowKeys(const PhysicalWindow& node, const WindowEntry& a, const WindowEntry& b,
                                       size_t from, size_t to);

// The frames of one call in one partition, whose entries are sorted.
class WindowFrames {
 public:
  WindowFrames(const WindowFrame& frame, const PhysicalWindow& node, const std::vector<WindowEntry>& entries,
               RowRange partition)
      : frame_(frame), node_(node), entries_(entries), partition_(partition) {}

  // Finds peers, and evaluates the offsets: 22004 for NULL, 22013 for one below zero.
  Status Prepare(ExecState& state);
  StatusOr<FrameRows> Of(ExecState& state, size_t row) const;

 private:
  using Bound = WindowFrame::Bound;
  // A value among the keys, or one before or behind all that are not NULL.
  struct Edge {
    Datum value;
    int beyond = 0;
  };
  enum class Side : uint8_t { kStart, kEnd };

  StatusOr<int64_t> Offset(ExecState& state, const ExprPtr& expr, Side side) const;
  StatusOr<size_t> Find(ExecState& state, size_t row, Side side) const;
  size_t FindGroup(size_t row, Bound bound, int64_t offset, Side side) const;
  StatusOr<size_t> FindValue(ExecState& state, size_t row, Bound bound, Side side) const;
  std::strong_ordering Compare(const Datum& key, const Edge& edge) const;
  std::span<const Datum> Input(size_t row) const {
    return std::span<const Datum>(entries_[row].row).first(node_.inputs[0]->output.size());
  }
  const RowRange& PeersOf(size_t row) const { return groups_[group_of_[row - partition_.begin]]; }

  const WindowFrame& frame_;
  const PhysicalWindow& node_;
  const std::vector<WindowEntry>& entries_;
  const RowRange partition_;
  std::vector<RowRange> groups_;    // of peers
  std::vector<uint32_t> group_of_;  // by row
  std::vector<Datum> range_keys_;   // by row; RANGE with an offset
  int64_t start_offset_ = 0;
  int64_t end_offset_ = 0;
};

}  // namespace orrery::sql
