// Subqueries as joins. A join compares rows by hash or looks them up by key in batches, where the subquery would run
// for one row after another.
#pragma once

#include <optional>
#include <vector>

#include "sql/optimizer/columns.h"
#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {

class Normalizer;

struct SemiJoin {
  JoinType type = JoinType::kSemi;  // or kAnti
  RelationPtr right;                // not normalized
  Conjuncts on;
};
// Takes those EXISTS and IN subqueries and their negations out of `conjuncts` that an equality connects with `left`.
// Counter-examples: NOT IN is no anti join if either side can be NULL, and a policy's subquery must stay below the
// conditions that it guards.
std::vector<SemiJoin> ExtractSemiJoins(const FunctionCatalog& functions, const Relation& left, Conjuncts& conjuncts);

// Turns scalar subqueries in `exprs`, which are over `r`, into left joins of the relation returned: those that look up
// a row by a unique key, and aggregates that are correlated by equalities. Counter-examples: a second match must raise
// 21000, count() of no rows is 0 rather than NULL, and `sum(1 / x)` might fail in a group that no outer row has.
RelationPtr AttachScalarJoins(Normalizer& normalizer, RelationPtr r, std::vector<ExprPtr>& exprs);

// `a = b` that a hash join can use, with one side over `left` and the other over `right`.
struct EquiPair {
  ExprPtr left, right;
  const Function* equal;
};
std::optional<EquiPair> AsEquiPair(const ExprPtr& e, const ColumnSet& left, const ColumnSet& right);
// Whether they are rows whose fields may differ in number or type. That is an error, which hashing would hide.
bool MayHaveUnlikeFields(const Expr& a, const Expr& b);

}  // namespace orrery::sql::optimizer
