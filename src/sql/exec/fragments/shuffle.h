// The gateway's side of a shuffle. It divides a join, an aggregate, a window or a sort into buckets (bucket.h), has the
// leaseholders of its tables run them, and holds all results before it returns any. Until then the statement can still
// run without it.
#pragma once

#include <span>

#include "orrery/sql/types/compare.h"
#include "sql/exec/fragments/fragment_stream.h"

namespace orrery::sql::columnar {

struct ShuffleInput {
  FragmentPlan fragment;
  std::vector<uint32_t> keys;  // columns of its output
};

struct ShufflePlan {
  const PhysicalNode& node;          // the one that is divided
  std::vector<ShuffleInput> inputs;  // as in Bucket
  std::vector<Comparator> key_types;
  std::span<const Step> steps;  // that of the node, then others that do not need their whole input
  const ColumnMask& output;
  std::span<StepCounts> counts;
  NodeCounters* counters;  // of the node; may be null
};

// Whether the estimates, the settings and the known replicas speak for a shuffle of this node. Its inputs begin with
// these scans; only a join has a right one.
bool MayShuffle(const PhysicalNode& node, const PhysicalScan& left, const PhysicalScan* right, const ExecState& state);

// The output of the steps, which has an order only after a sort. Null if the shuffle is not possible, or was given up.
// The steps, the counts and the last two arguments must outlive the stream.
StatusOr<StreamPtr> TryShuffle(const ShufflePlan& plan, BatchEvaluator& evaluator, ExecState& state);

}  // namespace orrery::sql::columnar
