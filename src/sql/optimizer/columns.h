// Column sets: which ColumnIds an expression or relation reads, and which a relation defines.
#pragma once

#include <set>
#include <unordered_map>

#include "orrery/sql/binder/relation.h"

namespace orrery::sql::optimizer {

using ColumnSet = std::set<ColumnId>;

// Adds every column that `expr` reads, those of outer queries included; columns that a subquery defines itself
// are left out.
void AddReads(const ExprPtr& expr, ColumnSet& out);
// Adds what the relation reads of columns it does not define.
void AddOuterReads(const Relation& relation, ColumnSet& out);
ColumnSet Reads(const ExprPtr& expr);
// The outer columns that the expression's subqueries read, which Substitute does not reach.
ColumnSet SubqueryReads(const ExprPtr& expr);
ColumnSet Outputs(const Relation& relation);
// Every column read anywhere below: what has to be produced. Subqueries add their own when they are planned.
void AddAllReads(const Relation& relation, ColumnSet& out);

// Whether the executor may reuse the expression's value while its input row is unchanged, as for an index key. As in
// PostgreSQL, that includes volatile subqueries.
bool IsSteady(const ExprPtr& expr);

// The expressions of an index of the scan's table; null if it has none.
const IndexExprs* ExprsOf(const Relation& scan, uint32_t index);
// Its predicate; null: it has all rows.
ExprPtr PredicateOf(const Relation& scan, uint32_t index);

bool IsSubset(const ColumnSet& a, const ColumnSet& b);
bool Intersects(const ColumnSet& a, const ColumnSet& b);

// The expression with columns replaced by expressions; columns not in the map stay. Subqueries are left alone:
// CanSubstitute tells whether that is right.
using Substitution = std::unordered_map<ColumnId, ExprPtr>;
ExprPtr Substitute(const ExprPtr& expr, const Substitution& with);
bool CanSubstitute(const ExprPtr& expr);

// Whether it compares strings whose collation is indeterminate. That is an error, which no index or hash table may skip.
bool LacksCollation(const Expr& comparison);

}  // namespace orrery::sql::optimizer
