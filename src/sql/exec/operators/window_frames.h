// The frames of window functions: which rows of its partition a row's call is about.
#pragma once

#include <array>
#include <vector>

#include "orrery/sql/exec/row_store.h"
#include "sql/exec/operator.h"

namespace orrery::sql {

// An entry of a window is a row of the partition keys, the order keys and the input row.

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

// Whether two entries are equal in their first `keys` keys.
bool HaveSameKeys(const PhysicalWindow& node, std::span<const Datum> a, std::span<const Datum> b, size_t keys);

// The frames of one call in one partition, whose entries are sorted.
class WindowFrames {
 public:
  WindowFrames(ExecState& state, const WindowFrame& frame, const PhysicalWindow& node, RowStore& entries,
               RowRange partition)
      : frame_(frame),
        node_(node),
        entries_(entries),
        partition_(partition),
        groups_(state.env.memory, state.env.workspace),
        edges_{partition.begin, partition.begin} {}

  // Finds peers, and evaluates the offsets: 22004 for NULL, 22013 for one below zero.
  Status Prepare(ExecState& state);
  // Takes time in proportion to the distance from the previous row.
  StatusOr<FrameRows> Of(ExecState& state, size_t row);

 private:
  using Bound = WindowFrame::Bound;
  // A value among the keys, or one before or behind all that are not NULL.
  struct Edge {
    Datum value;
    int beyond = 0;
  };
  enum class Side : uint8_t { kStart, kEnd };

  StatusOr<int64_t> Offset(ExecState& state, const ExprPtr& expr, Side side) const;
  StatusOr<size_t> Find(ExecState& state, size_t row, Side side);
  size_t FindGroup(Bound bound, int64_t offset, Side side);
  StatusOr<size_t> FindValue(ExecState& state, size_t row, Bound bound, Side side);
  std::strong_ordering Compare(const Datum& key, const Edge& edge) const;
  std::span<const Datum> Input(size_t row) const { return entries_.At(row).last(node_.inputs[0]->output.size()); }
  RowRange GroupAt(size_t number);

  const WindowFrame& frame_;
  const PhysicalWindow& node_;
  RowStore& entries_;
  const RowRange partition_;
  RowStore groups_;              // of peers: begin and end. Empty if the frame does not depend on them
  size_t group_ = 0;             // of the current row
  std::array<size_t, 2> edges_;  // RANGE with an offset: the previous result for each side
  int64_t start_offset_ = 0;
  int64_t end_offset_ = 0;
};

}  // namespace orrery::sql
