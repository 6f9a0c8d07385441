// Values are carried across equalities: `a.x = 5 AND a.x = b.y` implies `b.y = 5`, and likewise for lists of values.
// The new condition can use an index of b, or sink below its GROUP BY.
//
// Counter-example: `a.x::text = '1.0'` says nothing about b.y, because the numerics 1.0 and 1.00 are equal. And what
// follows from the ON clause of a left join holds only for its right side; the caller discards the rest.
#pragma once

#include <vector>

#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {

// The conditions that follow from `conjuncts` and from what the rows of `inputs` have passed, and that are not among
// those yet.
Conjuncts PropagateValues(const FunctionCatalog& functions, const std::vector<RelationPtr>& inputs,
                          const Conjuncts& conjuncts);

// `left = right` in the operator family of the equality `model`; null if the types do not fit it.
ExprPtr EqualityLike(const FunctionCatalog& functions, const Expr& model, const ExprPtr& left, const ExprPtr& right);

}  // namespace orrery::sql::optimizer
