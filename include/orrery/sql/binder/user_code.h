// Finds the calls of a role's code in bound expressions. Only a session's own task can run such code.
#pragma once

#include <algorithm>

#include "orrery/sql/binder/expr.h"
#include "orrery/sql/binder/relation.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

inline bool IsVolatileRoutine(const Function* function) {
  return function != nullptr && function->oid >= kFirstUserOid && function->volatility == Volatility::kVolatile;
}

// HasSideEffects, except for volatile routines in FROM. Those are called for each row that they refer to, or once, in
// any order of joins and also if their subquery becomes a join.
bool HasSideEffectsInJoins(const Relation& relation);

// Of an expression in a plan: whether it may read a row of an outer query.
inline bool MayBeCorrelated(const ExprPtr& expr) {
  return expr && (expr->kind == Expr::Kind::kVariable || expr->kind == Expr::Kind::kSubquery ||
                  std::ranges::any_of(expr->args, MayBeCorrelated));
}

// As in PostgreSQL, a function in FROM without lateral references is called once, however often its rows are read. The
// node of a function in the select list has an input.
template <class ProjectSet>
bool IsCalledOnce(const ProjectSet& node, const SetCall& call) {
  return node.inputs.empty() && std::ranges::none_of(call.args, MayBeCorrelated);
}

// Of the node itself. The check of a domain counts as such code.
inline bool CallsUserCode(const Expr& e) {
  const auto is_routine = [](const Function* f) { return f != nullptr && f->evaluate.routine() != nullptr; };
  for (const CastPath* cast = e.cast.get(); cast != nullptr; cast = cast->element.get())
    if (is_routine(cast->function) || cast->domain || !cast->fields.empty()) return true;
  return is_routine(e.function);
}

// `expr` may be null, and must not contain a subquery.
inline bool ContainsUserCode(const ExprPtr& expr) {
  return expr && (CallsUserCode(*expr) || std::ranges::any_of(expr->args, ContainsUserCode));
}

inline bool IndexCallsUserCode(const IndexExprs& index) {
  return ContainsUserCode(index.predicate) || std::ranges::any_of(index.parts, ContainsUserCode);
}

}  // namespace orrery::sql
