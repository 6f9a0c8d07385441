#include "sql/optimizer/rewrite/late_subqueries.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "sql/optimizer/guards.h"

namespace orrery::sql::optimizer {

RelationPtr WithoutCorrelatedFilters(const RelationPtr& joins, Conjuncts& late) {
  const bool is_filter = joins->kind == Relation::Kind::kFilter;
  if (!is_filter && (joins->kind != Relation::Kind::kJoin || joins->lateral || joins->join == JoinType::kRight ||
                     joins->join == JoinType::kFull))
    return joins;
  Conjuncts own = ConjunctsOf(joins->condition);
  if (HasGuard(own) || !CanPushDown(joins->condition)) return joins;
  std::vector<RelationPtr> inputs = joins->inputs;
  const auto may_fail_on = [&](const RelationPtr& input) {
    return std::ranges::any_of(
        own, [&](const ExprPtr& e) { return !IsLeakproof(*e) && Intersects(Reads(e), Outputs(*input)); });
  };
  if (!may_fail_on(inputs[0])) inputs[0] = WithoutCorrelatedFilters(inputs[0], late);
  if (!is_filter && joins->join != JoinType::kLeft && !may_fail_on(inputs[1]))
    inputs[1] = WithoutCorrelatedFilters(inputs[1], ReturnsLeftOnly(joins->join) ? own : late);
  const Conjuncts correlated = Extract(own, [&](const ExprPtr& e) {
    return is_filter && HasSubquery(*e) && Intersects(SubqueryReads(e), Outputs(*inputs[0]));
  });
  if (correlated.empty() && inputs == joins->inputs) return joins;
  late = Concatenated(std::move(late), correlated);
  if (is_filter && own.empty()) return inputs[0];
  const auto out = std::make_shared<Relation>(*joins);
  out->inputs = std::move(inputs);
  out->condition = MakeAnd(std::move(own));
  return out;
}

}  // namespace orrery::sql::optimizer
