// Conditions that GIN, GiST and vector indexes answer: `tags @> '{a}'`, `data ? 'key'`, `during && $1`.
#pragma once

#include <optional>
#include <vector>

#include "sql/optimizer/keys.h"

namespace orrery::sql::optimizer {

// The rows that may pass a conjunct, by a key that all of them have; the conjunct stays in `rest`. There is at most
// one match for each column of an inverted index, and none for other indexes.
std::vector<KeyMatch> MatchInverted(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index);

// By values for the leading parts of a usable ordered index, and an operator of ranges or ltree on the next one
// (key_search.h). That conjunct stays in `rest`.
std::optional<KeyMatch> MatchSearch(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index);

// Whether it is a distance of vectors that may be evaluated below a projection, even if it has a subquery.
bool IsVectorDistance(const ExprPtr& e);
// The vector from which `distance` is measured, if the index can search by that distance; otherwise null.
ExprPtr MatchNearest(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index, const Expr& distance);

// `a && '{1,2}'` as `a && '{1}' OR a && '{2}'`, and the same of `?|`. Null: it is something else.
ExprPtr AsAlternatives(const ExprPtr& conjunct);

}  // namespace orrery::sql::optimizer
