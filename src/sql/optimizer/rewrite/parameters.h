// Rewrites that hold only for some values of a statement's parameters. A generic plan records what it could not decide
// as a probe. A custom plan decides it and records the assumption, which is checked before each execution.
#pragma once

#include <optional>
#include <span>

#include "orrery/sql/optimizer/physical_plan.h"
#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {

class ParameterFacts {
 public:
  // `values` is empty for a generic plan. Both arguments must outlive this object.
  ParameterFacts(std::span<const Datum> values, PhysicalPlan& plan) : values_(values), plan_(plan) {}

  // Decides the tests of optional filters such as `$1 IS NULL OR a = $1`, which no index can serve as written.
  ExprPtr WithoutOptions(const ExprPtr& condition);
  // Adds the predicates of the scan's partial indexes that follow from the conjuncts with the parameters' values.
  void AddPredicates(const Relation& scan, Conjuncts& conjuncts);

 private:
  // The probe's result for this plan's values; none for a generic plan.
  std::optional<int> Assume(const PhysicalPlan::ParameterProbe& probe);

  const std::span<const Datum> values_;
  PhysicalPlan& plan_;
};

bool HasParameter(const ExprPtr& expr);
ExprPtr WithParameters(const ExprPtr& expr, std::span<const Datum> values);

}  // namespace orrery::sql::optimizer
