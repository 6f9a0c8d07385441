// Small helpers that take relations and conditions apart and put them together.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "orrery/sql/binder/relation.h"
#include "sql/optimizer/columns.h"

namespace orrery::sql::optimizer {

using Conjuncts = std::vector<ExprPtr>;

Conjuncts ConjunctsOf(const ExprPtr& condition);
Conjuncts Concatenated(Conjuncts first, const Conjuncts& second);
// Removes the conjuncts that satisfy `test` and returns them.
Conjuncts Extract(Conjuncts& from, const std::function<bool(const ExprPtr&)>& test);
// Guards first, then by the number of function calls. Queries written for PostgreSQL rely on this order.
ExprPtr CheapFirst(Conjuncts conjuncts);
// The number of function calls for one row, in which a subquery counts as `subquery_calls`.
double CallCount(const Expr& expr, double subquery_calls);

// Whether the expression may be evaluated elsewhere or more often: it has no volatile function and takes no lock.
bool IsMovable(const ExprPtr& expr);
// Whether a condition may move to the joins or scans that it reads, as long as it is not copied. As in PostgreSQL,
// volatile calls within a subquery do not prevent the move.
bool CanPushDown(const ExprPtr& condition);
// Whether it is a call of the binary operator of that name.
bool IsOperator(const Expr& expr, std::string_view name);
bool IsIntegral(Oid type);
bool IsDateOrTimestamp(Oid type);

ExprPtr ColumnOf(const RelationColumn& column);
ExprPtr MakeCount(int64_t count);
ExprPtr MakeExpr(Expr::Kind kind, Type type, std::vector<ExprPtr> args);
ExprPtr MakeOperator(const Operator& op, const ExprPtr& left, const ExprPtr& right);
ExprPtr MakeNotNull(const ExprPtr& value);

// A node that has the columns of its only input.
RelationPtr Above(Relation::Kind kind, RelationPtr input);
RelationPtr MakeJoin(JoinType type, RelationPtr left, RelationPtr right, Conjuncts on);
inline bool ReturnsLeftOnly(JoinType type) { return type == JoinType::kSemi || type == JoinType::kAnti; }
// Whether column `i` of a projection is the input's column with the same id.
bool PassesThrough(const Relation& project, size_t i);

// `own = outer`, either way round and hashable: one side over `columns`, the other over columns of outer queries.
struct OuterEquality {
  ExprPtr own, outer;
};
std::optional<OuterEquality> AsOuterEquality(const ExprPtr& e, const ColumnSet& columns);

}  // namespace orrery::sql::optimizer
