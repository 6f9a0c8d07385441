// What can be proved about the rows of a relation. The proofs are incomplete: false means "not proved".
#pragma once

#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {

// Whether no two rows are equal and not NULL in all of these columns.
bool IsUniqueOn(const Relation& relation, ColumnSet columns);
// Whether at most one row of the relation satisfies the conjuncts for given values of all other columns.
bool MatchesAtMostOnce(const Relation& relation, const Conjuncts& conjuncts);
bool IsNeverNull(const Relation& relation, const ExprPtr& value);
// Whether the query has sorted the relation's rows, so that what reads them may rely on their order.
bool IsSortedByQuery(const Relation& relation);
// Conditions that all rows of the relation have passed.
Conjuncts PassedConditions(const Relation& relation);
// The side of an equality that is one of `columns`, if the other side is the same for all rows with these columns.
// Equality means that of sorting and grouping. Null for any other condition.
ExprPtr FixedColumn(const Expr& condition, const ColumnSet& columns);
// Whether it is an equality under which a value matches only values that are equal to each other.
bool IsEquivalence(const Expr& condition);

}  // namespace orrery::sql::optimizer
