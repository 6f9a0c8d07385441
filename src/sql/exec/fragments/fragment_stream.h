// The gateway's side of a scan that runs as fragments. It works in rounds: each leaseholder gets the spans that are
// still to be read, and the pieces that come back are returned in key order. Nothing runs between rounds, so a LIMIT or
// an idle cursor leaves no work behind, and what a failed node has not returned is simply still to be read.
#pragma once

#include <optional>
#include <span>

#include "sql/exec/fragments/fragment.h"

namespace orrery::sql::columnar {

bool CanRunFragments(const ExecState& state);
size_t TextBytesMax(const ExecState& state);

struct FragmentPlan {
  const PhysicalScan& scan;
  std::span<const Step> steps;
  const ColumnMask& output;
  std::span<StepCounts> counts;  // receives those of the steps
  NodeCounters* counters;        // of the scan; may be null
};
Fragment MakeFragment(const FragmentPlan& plan, const ExecState& state);
uint32_t OwnWritesUpTo(const ExecState& state);

struct SpanTarget {
  kv::Span span;
  kv::RangeLocation range;  // empty if it is not known
};
// The first `count` parts of the spans, cut at the borders of ranges. It reads an absent key of each remote range,
// which finds its leaseholder and takes the reading of its clock that bounds the transaction's uncertainty there.
StatusOr<std::vector<SpanTarget>> FindLeaseholders(const std::vector<kv::Span>& spans, size_t count, const Table& table,
                                                   ExecState& state);

// The counts and the last two arguments must outlive the stream.
StatusOr<StreamPtr> StartFragments(const FragmentPlan& plan, BatchEvaluator& evaluator, ExecState& state);

// A hash of all rows of the plan's tables, which count as read. Equal stamps mean equal rows, but not the reverse. None
// if there are more than `rows_max` rows.
StatusOr<std::optional<uint64_t>> StampTables(ExecState& state, double rows_max);

}  // namespace orrery::sql::columnar
