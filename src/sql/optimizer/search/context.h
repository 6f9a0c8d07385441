// PlanningContext holds what all parts of the search for one statement's plan share. Not thread-safe.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "orrery/sql/optimizer/cached_part.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "sql/optimizer/cost/cost_model.h"
#include "sql/optimizer/cost/selectivity.h"
#include "sql/optimizer/rewrite/normalize.h"
#include "sql/optimizer/search/hints.h"

namespace orrery::sql::optimizer {

class PlanningContext {
 public:
  // Both arguments must outlive this object.
  PlanningContext(const OptimizerOptions& options, PhysicalPlan& plan);

  const FunctionCatalog& functions() const { return options_.functions; }
  const PlannerControls& controls() const { return controls_; }
  const KnownValues& values() const { return values_; }
  Normalizer& normalizer() { return normalizer_; }
  Profiles& profiles() { return profiles_; }
  std::vector<Hint>& hints() { return hints_; }
  // The columns that some node reads. Scans produce no others.
  ColumnSet& needed() { return needed_; }

  Selectivity SelectivityOver(const ColumnSet& columns) const { return {profiles_, values_, columns}; }
  double request_cost() const { return cost::kRequest + options_.remote_part * cost::kRoundTrip; }
  void SetCachedPart(CachedPart cached_part) { cached_part_ = std::move(cached_part); }
  // The part of that index of the scan's table whose needed columns are cached or in files.
  double CachedPartOf(const Relation& scan, uint32_t index) const;
  // Not for UPDATE, DELETE and MERGE, which would cache what they are about to change.
  bool allows_columnar() const {
    return controls_.columnar != PlannerControls::Columnar::kNever && (plan_.read_only || plan_.command == "INSERT");
  }
  double ColumnarRows(double rows, double speedup) const {
    return allows_columnar() ? cost::Columnar(rows, speedup) : rows;
  }
  // What reads by key cost in addition where they compete with columnar scans, if all of them are needed.
  double MissCost(double cached) const { return allows_columnar() ? cost::Scattered(cached) - cached : 0; }
  // Whether that also applies to a plan that may stop early. It does if the plan is to avoid tables that are cold.
  bool expects_misses() const { return cached_part_ != nullptr; }
  double Penalty(PlanMethod method) const {
    return (controls_.disabled & MethodBit(method)) != 0 ? cost::kDisabled : 0;
  }
  // Whether settings, hints or a seed may prefer plans that are otherwise not worth considering.
  bool is_steered() const { return controls_.disabled != 0 || controls_.seed != 0 || !hints_.empty(); }
  // The cost itself, unless there is a seed.
  Cost Distorted(const Cost& cost);

  // Without joins, estimates matter only for the choice between indexes.
  void NoteJoins() { has_joins_ = true; }
  bool has_joins() const { return has_joins_; }
  // Record that the values of parameters in these conjuncts, or in a row count, may call for a custom plan.
  void ProbeSelectivity(const RelationPtr& scan, Conjuncts conjuncts);
  void ProbeCount(const ExprPtr& count);
  size_t probe_count() const { return plan_.probes.size(); }
  void KeepProbes(size_t count) { plan_.probes.resize(std::min(count, probe_count())); }

  // Counts planning work, in about microseconds, and checks for cancellation.
  void Spend(uint64_t effort);
  // Once this is true, the search only completes some plan.
  bool is_exhausted() const;
  // The first error is kept. The plan must then be discarded.
  void Fail(const Status& error);
  const Status& status() const { return status_; }

 private:
  const OptimizerOptions& options_;
  PhysicalPlan& plan_;
  PlannerControls controls_;
  CachedPart cached_part_;  // null: whatever fits is cached
  std::vector<Hint> hints_;
  const KnownValues values_;
  Normalizer normalizer_;
  Profiles profiles_;
  ColumnSet needed_;
  Conjuncts probed_;
  uint64_t random_;
  uint64_t effort_ = 0;
  bool has_joins_ = false;
  Status status_;
};

}  // namespace orrery::sql::optimizer
