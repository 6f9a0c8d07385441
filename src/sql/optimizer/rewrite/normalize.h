// Normalizer applies the rewrites that need no estimates. It moves each condition to the lowest node that has its
// columns,
// and calls the other units of this directory on the way. It leaves the join order to the planner. Its arguments are
// not
// changed, and share unchanged parts with the results. One Normalizer serves one statement.
#pragma once

#include "orrery/sql/optimizer/optimizer.h"
#include "sql/optimizer/relations.h"
#include "sql/optimizer/rewrite/parameters.h"

namespace orrery::sql::optimizer {

class Normalizer {
 public:
  Normalizer(const OptimizerOptions& options, PhysicalPlan& plan)
      : functions_(options.functions), parameters_(options.parameters, plan) {}

  // Subqueries that remain in expressions are normalized when they are planned.
  RelationPtr Normalize(const RelationPtr& root);
  // The rows of a normalized relation that pass the conjuncts, which sink as far as they may. The result reads no
  // columns other than those that the arguments read.
  RelationPtr Restrict(const RelationPtr& normalized, Conjuncts conjuncts);
  ColumnId NewColumn() { return next_column_++; }

 private:
  RelationPtr Push(const RelationPtr& r, Conjuncts conjuncts);
  RelationPtr PushInto(const RelationPtr& r, Conjuncts conjuncts);
  RelationPtr PushThroughFilter(const Relation& r, Conjuncts conjuncts);
  RelationPtr PushThroughProject(const Relation& r, Conjuncts conjuncts);
  RelationPtr PushThroughSets(const Relation& r, Conjuncts conjuncts);
  RelationPtr PushThroughGroups(const Relation& r, const ColumnSet& keys, Conjuncts conjuncts);
  RelationPtr PushThroughSetOperation(const Relation& r, Conjuncts conjuncts);
  RelationPtr PushThroughAggregate(const Relation& r, Conjuncts conjuncts);
  RelationPtr PushThroughLimit(const Relation& r, Conjuncts conjuncts);
  RelationPtr PushIntoInnerJoin(const Relation& r, Conjuncts conjuncts);
  RelationPtr PushIntoOuterJoin(const Relation& r, Conjuncts conjuncts);
  RelationPtr StopAt(const Relation& r, Conjuncts conjuncts);
  RelationPtr WithRest(const RelationPtr& input, Conjuncts conjuncts);
  void AddImplied(const Expr& condition, const ColumnSet& columns, Conjuncts& to) const;
  RelationPtr WithCanonicalConditions(const RelationPtr& r);

  const FunctionCatalog& functions_;
  ParameterFacts parameters_;
  bool is_restricting_ = false;
  ColumnId next_column_ = ColumnId{1} << 30;  // beyond the binder's
};

}  // namespace orrery::sql::optimizer
