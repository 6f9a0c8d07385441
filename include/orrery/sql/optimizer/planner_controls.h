// PlannerControls: the session settings that steer the choice of a plan. They never change a statement's result.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace orrery::sql {

enum class PlanMethod : uint8_t {
  kSeqScan,
  kIndexScan,
  kIndexOnlyScan,
  kBitmapScan,
  kNestedLoop,  // includes lookup joins
  kHashJoin,
  kMergeJoin,
  kSort,
  kIncrementalSort,
  kHashAggregate,
  kMemoize,
};

// The setting that enables each method, in the order of PlanMethod.
inline constexpr std::array<std::string_view, 11> kPlanMethodSettings = {
    "enable_seqscan",          "enable_indexscan", "enable_indexonlyscan", "enable_bitmapscan",
    "enable_nestloop",         "enable_hashjoin",  "enable_mergejoin",     "enable_sort",
    "enable_incremental_sort", "enable_hashagg",   "enable_memoize"};

using PlanMethods = uint32_t;  // a set
constexpr PlanMethods MethodBit(PlanMethod method) { return PlanMethods{1} << static_cast<unsigned>(method); }

struct PlannerControls {
  PlanMethods disabled = 0;       // used only where no other method works
  bool keeps_join_order = false;  // join_collapse_limit = 1
  uint32_t seed = 0;              // if not 0, costs are distorted at random, so that tests reach unusual plans
  enum class Columnar : uint8_t { kByCost, kNever, kAlways };
  Columnar columnar = Columnar::kByCost;
  bool uses_direct_path = true;
  bool forces_late_subqueries = false;
  friend bool operator==(const PlannerControls&, const PlannerControls&) = default;
};

}  // namespace orrery::sql
