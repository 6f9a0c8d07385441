#include "sql/binder/expr/repeated_operands.h"

#include <algorithm>
#include <cstddef>
#include <unordered_set>
#include <vector>

#include "orrery/base/work_limits.h"
#include "orrery/sql/binder/relation.h"

namespace orrery::sql {
namespace {

// Walks the expression and its subqueries, and enters the nodes for which `enters` returns true.
template <class Enters>
void WalkWithSubqueries(const Expr& root, const Enters& enters) {
  std::vector<const Expr*> exprs{&root};
  std::vector<const Relation*> relations;
  const auto add = [&](const ExprPtr& expr) {
    if (expr) exprs.push_back(expr.get());
  };
  while (!exprs.empty() || !relations.empty()) {
    if (exprs.empty()) {
      const Relation& relation = *relations.back();
      relations.pop_back();
      if (!enters(&relation)) continue;
      VisitExprs(relation, add);
      for (const auto& input : relation.inputs) relations.push_back(input.get());
      continue;
    }
    const Expr& expr = *exprs.back();
    exprs.pop_back();
    if (!enters(&expr)) continue;
    for (const ExprPtr& arg : expr.args) add(arg);
    if (expr.query) relations.push_back(expr.query.get());
  }
}

// A node counts as often as it is referenced.
bool HasMoreNodes(const Expr& expr, size_t nodes_max) {
  constexpr size_t kStepsPerNode = 20;
  size_t nodes = 0;
  WalkWithSubqueries(expr, [&](const void*) { return ++nodes <= nodes_max; });
  SpendWork(nodes * kStepsPerNode);
  return nodes > nodes_max;
}

bool MayRepeatOperand(const ParsedExpr& written, const Expr& bound) {
  switch (written.kind) {
    case ParsedExpr::Kind::kRow:  // this and a subquery may expand (value).*
    case ParsedExpr::Kind::kSubquery:
    case ParsedExpr::Kind::kBetween:
    case ParsedExpr::Kind::kNullIf: return true;
    case ParsedExpr::Kind::kColumn:  // that of a changed view stands for its expression
      return !bound.args.empty() || bound.query != nullptr;
    case ParsedExpr::Kind::kCase: return written.args[0] != nullptr;
    case ParsedExpr::Kind::kIn: return bound.kind != Expr::Kind::kIn && bound.kind != Expr::Kind::kAnyArray;
    case ParsedExpr::Kind::kOperator:
      return std::ranges::any_of(written.args,
                                 [](const auto& arg) { return arg && arg->kind == ParsedExpr::Kind::kRow; });
    default: return false;
  }
}

}  // namespace

bool IsTooLargeToRepeat(const Expr& operand) {
  constexpr size_t kRepeatedNodesMax = 1000;
  return HasMoreNodes(operand, kRepeatedNodesMax);
}

Status CheckRepetition(const ParsedExpr& written, const Expr& bound) {
  constexpr size_t kHarmlessNodesMax = 200'000;
  constexpr size_t kRepetitionsMax = 100;
  if (!MayRepeatOperand(written, bound) || !HasMoreNodes(bound, kHarmlessNodesMax)) return OkStatus();
  std::unordered_set<const void*> distinct;
  WalkWithSubqueries(bound, [&](const void* node) { return distinct.insert(node).second; });
  if (!HasMoreNodes(bound, distinct.size() * kRepetitionsMax)) return OkStatus();
  return Status(Code::kResourceExhausted, "54001", "expression repeats its operands too often")
      .WithHint("Compute the operands of nested BETWEEN, CASE or row expressions in the FROM clause.");
}

}  // namespace orrery::sql
