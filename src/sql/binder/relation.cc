#include "orrery/sql/binder/relation.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "orrery/sql/binder/user_code.h"

namespace orrery::sql {

void VisitExprs(const Relation& relation, const std::function<void(const ExprPtr&)>& visit) {
  const auto one = [&](const ExprPtr& expr) {
    if (expr) visit(expr);
  };
  const auto all = [&](const std::vector<ExprPtr>& exprs) {
    for (const ExprPtr& expr : exprs) one(expr);
  };
  const auto keys = [&](const std::vector<SortKey>& sort_keys) {
    for (const SortKey& key : sort_keys) visit(key.expr);
  };
  for (const auto& row : relation.rows) all(row);
  for (const SetCall& call : relation.sets) all(call.args);
  one(relation.condition);
  all(relation.exprs);
  for (const AggregateCall& call : relation.aggregates) {
    all(call.args);
    one(call.filter);
    keys(call.order_by);
  }
  for (const WindowCall& call : relation.windows) {
    const WindowFrame& frame = call.frame;
    all(call.args);
    for (const ExprPtr* const expr :
         {&call.filter, &frame.start_offset, &frame.end_offset, &frame.range_key, &frame.range_start, &frame.range_end})
      one(*expr);
  }
  keys(relation.sort_keys);
  one(relation.limit);
  one(relation.offset);
}

namespace {
void AddQueries(const ExprPtr& expr, std::vector<const Relation*>& out) {
  if (expr->query) out.push_back(expr->query.get());
  for (const ExprPtr& arg : expr->args)
    if (arg) AddQueries(arg, out);
}

}  // namespace

bool HasSideEffects(const Expr& expr) {
  // A subquery is as its own expressions are; anything else says it itself.
  if (expr.kind == Expr::Kind::kSubquery && expr.query && HasSideEffects(*expr.query)) return true;
  if (expr.kind != Expr::Kind::kSubquery && OwnVolatility(expr) == Volatility::kVolatile) return true;
  if (std::ranges::any_of(expr.operators, IsVolatileRoutine, &Operator::function)) return true;
  return std::any_of(expr.args.begin(), expr.args.end(),
                     [](const ExprPtr& arg) { return arg && HasSideEffects(*arg); });
}

namespace {

enum class RoutinesInFrom : uint8_t { kCount, kDoNotCount };

bool FindSideEffects(const Relation& relation, RoutinesInFrom in_from) {
  bool found = relation.lock.strength != RowLock::kNone || relation.kind == Relation::Kind::kChange;
  if (in_from == RoutinesInFrom::kCount || !relation.inputs.empty())
    found = found || std::ranges::any_of(relation.sets, IsVolatileRoutine, &SetCall::function);
  VisitExprs(relation, [&](const ExprPtr& expr) { found = found || HasSideEffects(*expr); });
  return found || std::ranges::any_of(relation.inputs,
                                      [&](const RelationPtr& input) { return FindSideEffects(*input, in_from); });
}

}  // namespace

bool HasSideEffects(const Relation& relation) { return FindSideEffects(relation, RoutinesInFrom::kCount); }
bool HasSideEffectsInJoins(const Relation& relation) { return FindSideEffects(relation, RoutinesInFrom::kDoNotCount); }

bool IsShallow(const Relation& root) {
  constexpr size_t kDepthMax = 1000;
  std::vector<std::pair<const Relation*, size_t>> rest = {{&root, 1}};
  while (!rest.empty()) {
    const auto [relation, depth] = rest.back();
    rest.pop_back();
    if (depth > kDepthMax) return false;
    std::vector<const Relation*> below;
    for (const RelationPtr& input : relation->inputs) below.push_back(input.get());
    VisitExprs(*relation, [&](const ExprPtr& expr) { AddQueries(expr, below); });
    for (const Relation* const next : below) rest.emplace_back(next, depth + 1);
  }
  return true;
}

}  // namespace orrery::sql
