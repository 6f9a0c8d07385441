#include "sql/optimizer/rewrite/parameters.h"

#include <algorithm>
#include <optional>
#include <span>

#include "orrery/sql/binder/implication.h"
#include "sql/optimizer/constants.h"
#include "sql/optimizer/keys.h"

namespace orrery::sql::optimizer {

bool HasParameter(const ExprPtr& expr) {
  return expr && (expr->kind == Expr::Kind::kParameter || std::ranges::any_of(expr->args, HasParameter));
}

ExprPtr WithParameters(const ExprPtr& expr, std::span<const Datum> values) {
  if (expr->kind == Expr::Kind::kParameter && expr->index < values.size())
    return MakeConstant(expr->type, values[expr->index]);
  if (expr->kind == Expr::Kind::kNarrow && expr->type.oid == oid::kInt8) return WithParameters(expr->args[0], values);
  return MapChildren(expr, [&](const ExprPtr& arg) { return WithParameters(arg, values); });
}

std::optional<int> ParameterFacts::Assume(const PhysicalPlan::ParameterProbe& probe) {
  if (values_.empty()) {
    plan_.probes.push_back(probe);
    return std::nullopt;
  }
  const int result = probe(values_);
  plan_.assumptions.emplace_back([probe, result](std::span<const Datum> values) { return probe(values) == result; });
  return result;
}

ExprPtr ParameterFacts::WithoutOptions(const ExprPtr& condition) {
  if (!condition || condition->guards || condition->index != 0) return condition;
  if (condition->kind != Expr::Kind::kAnd && condition->kind != Expr::Kind::kOr) return condition;
  const ExprPtr decided = MapChildren(condition, [&](const ExprPtr& arm) {
    if (condition->kind != Expr::Kind::kOr || arm->kind != Expr::Kind::kIsNull) return WithoutOptions(arm);
    const Expr& tested = *Plain(arm->args[0]);
    if (arm->index != 0 || tested.kind != Expr::Kind::kParameter) return arm;
    const auto is_null =
        Assume([i = tested.index](std::span<const Datum> values) { return i < values.size() && values[i].is_null(); });
    return is_null ? MakeConstant({oid::kBool}, Datum::Bool((*is_null != 0) != arm->negated)) : arm;
  });
  return decided == condition ? condition : Simplified(decided);
}

void ParameterFacts::AddPredicates(const Relation& scan, Conjuncts& conjuncts) {
  for (const IndexExprs& index : scan.index_exprs) {
    if (!index.predicate || Implies(conjuncts, index.predicate)) continue;
    Conjuncts related = conjuncts;
    const ColumnSet columns = Reads(index.predicate);
    std::erase_if(related, [&](const ExprPtr& e) { return !Intersects(Reads(e), columns); });
    if (std::ranges::none_of(related, HasParameter)) continue;
    const auto follows = Assume([related, predicate = index.predicate](std::span<const Datum> values) {
      Conjuncts known;
      for (const ExprPtr& e : related) known.push_back(WithParameters(e, values));
      return Implies(known, predicate);
    });
    if (follows == 1) SplitConjuncts(index.predicate, conjuncts);
  }
}

}  // namespace orrery::sql::optimizer
