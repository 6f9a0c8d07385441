#include "sql/optimizer/rewrite/conditions.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "orrery/sql/types/hashed_equality.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/optimizer/alternatives.h"
#include "sql/optimizer/guards.h"
#include "sql/optimizer/keys.h"

namespace orrery::sql::optimizer {
namespace {

ExprPtr MakeOr(const std::vector<ExprPtr>& arms) {
  std::vector<ExprPtr> flat;
  for (const ExprPtr& arm : arms) {
    const bool is_nested = arm->kind == Expr::Kind::kOr && arm->index == 0;
    if (is_nested) flat.insert(flat.end(), arm->args.begin(), arm->args.end());
    if (!is_nested) flat.push_back(arm);
  }
  return flat.size() == 1 ? flat[0] : JoinAlternatives(MakeExpr(Expr::Kind::kOr, {oid::kBool}, std::move(flat)));
}

ExprPtr Negation(const FunctionCatalog& functions, const ExprPtr& e) {
  if (e->index != 0) return MakeNot(e);
  if (e->kind == Expr::Kind::kNot) return e->args[0];
  auto copy = std::make_shared<Expr>(*e);
  if (e->kind == Expr::Kind::kAnd || e->kind == Expr::Kind::kOr) {
    copy->kind = e->kind == Expr::Kind::kAnd ? Expr::Kind::kOr : Expr::Kind::kAnd;
    for (ExprPtr& arg : copy->args) arg = Negation(functions, arg);
    return copy;
  }
  if (e->kind == Expr::Kind::kIn || (e->kind == Expr::Kind::kIsNull && IsKeyType(e->args[0]->type.oid))) {
    copy->negated = !e->negated;
    return copy;
  }
  if (e->kind != Expr::Kind::kFunction || !e->op || e->function != e->op->function || e->op->negator == 0)
    return MakeNot(e);
  copy->op = functions.FindOperator(e->op->negator);
  if (copy->op == nullptr) return MakeNot(e);
  copy->function = copy->op->function;
  return copy;
}

ExprPtr Factored(const ExprPtr& e) {
  constexpr size_t kComparedMax = 100;
  Conjuncts common = ConjunctsOf(e->args[0]);
  if (common.size() > kComparedMax) return e;
  const auto has = [](const Conjuncts& all, const ExprPtr& one) {
    return std::ranges::any_of(all, [&](const ExprPtr& other) { return SameExpr(*one, *other); });
  };
  for (const ExprPtr& arm : e->args) {
    const Conjuncts own = ConjunctsOf(arm);
    std::erase_if(common, [&](const ExprPtr& one) { return !has(own, one) || !CanSubstitute(one); });
    if (common.empty()) return e;
  }
  std::vector<ExprPtr> arms;
  for (const ExprPtr& arm : e->args) {
    Conjuncts own = ConjunctsOf(arm);
    std::erase_if(own, [&](const ExprPtr& one) { return has(common, one); });
    if (own.empty()) return MakeAnd(std::move(common));
    arms.push_back(MakeAnd(std::move(own)));
  }
  common.push_back(MakeOr(arms));
  return MakeAnd(std::move(common));
}

ExprPtr ListAsAlternatives(const ExprPtr& e) {
  const auto has_columns = [](const ExprPtr& value) { return HasSubquery(*value) || !Reads(value).empty(); };
  if (e->negated || !e->op || e->function != e->op->function || !CanSubstitute(e->args[0]) ||
      std::none_of(e->args.begin() + 1, e->args.end(), has_columns))
    return e;
  std::vector<ExprPtr> arms;
  for (size_t i = 1; i < e->args.size(); ++i) arms.push_back(MakeOperator(*e->op, e->args[0], e->args[i]));
  return MakeOr(arms);
}

// Converts a date or timestamp to a wider type. A value outside that type's range equals none of its values, so it
// becomes NULL where the cast would fail.
ExprPtr WidenedTime(const FunctionCatalog& functions, const ExprPtr& value, Oid source, Oid target) {
  constexpr int64_t kFirstTimestamp = -211'813'488'000'000'000, kLastTimestamp = 9'223'371'331'199'999'999;
  if (source == target) return value;
  const auto is = [&](std::string_view name, int64_t bound) {
    return MakeOperator(*functions.ExactOperator(name, source, target), value,
                        MakeConstant({target}, Datum::Int(bound)));
  };
  const auto cast = std::make_shared<Expr>();
  cast->kind = Expr::Kind::kCast;
  cast->type = {target};
  cast->cast = std::make_shared<CastPath>(*FindCast(functions, source, {target}, CastContext::kImplicit));
  cast->args = {value};
  const auto out = std::make_shared<Expr>();
  out->kind = Expr::Kind::kCase;
  out->type = {target};
  const ExprPtr fits = MakeOr(
      {MakeAnd({is(">=", kFirstTimestamp), is("<=", kLastTimestamp)}), is(">=", INT64_MAX), is("<=", INT64_MIN)});
  out->args = {fits, cast, MakeConstant({target}, Datum())};
  return out;
}

// An index can serve the range. Between columns, an equality in the wider type is added for hash joins.
ExprPtr TimeEqualityAsRange(const FunctionCatalog& functions, const ExprPtr& e) {
  if (!IsOperator(*e, "=")) return e;
  const Operator& op = *e->op;
  if (WiderTimeType(op) == 0 || !CanSubstitute(e)) return e;
  Conjuncts all = {MakeOperator(*functions.ExactOperator(">=", op.left, op.right), e->args[0], e->args[1]),
                   MakeOperator(*functions.ExactOperator("<=", op.left, op.right), e->args[0], e->args[1])};
  if (!Reads(e->args[0]).empty() && !Reads(e->args[1]).empty()) {
    const Oid wider = WiderTimeType(op);
    all.push_back(MakeOperator(*functions.ExactOperator("=", wider, wider),
                               WidenedTime(functions, e->args[0], op.left, wider),
                               WidenedTime(functions, e->args[1], op.right, wider)));
  }
  return MakeAnd(std::move(all));
}

// Whether an error, if there is one, does not depend on the row.
bool IsHarmless(const ExprPtr& e) {
  if (IsLeakproof(*e)) return true;
  if (e->kind != Expr::Kind::kFunction || e->function->oid >= kFirstUserDescriptorId) return false;
  const bool compares = IsOperator(*e, "=") || (AsPrefixTest(*e) && Reads(e->args[1]).empty());
  return (compares || e->function->name == "lower" || e->function->name == "upper") &&
         std::ranges::all_of(e->args, IsHarmless);
}

ExprPtr CanonicalForm(const FunctionCatalog& functions, const ExprPtr& e) {
  const auto canonical = [&](const ExprPtr& arg) { return Canonical(functions, arg); };
  switch (e->kind) {
    case Expr::Kind::kNot: {
      const ExprPtr negated = Negation(functions, e->args[0]);
      return negated->kind == Expr::Kind::kNot ? negated : canonical(negated);
    }
    case Expr::Kind::kAnd: return MapChildren(e, canonical);
    case Expr::Kind::kOr: {
      const ExprPtr flat = MakeOr(MapChildren(e, canonical)->args);
      return flat->kind == Expr::Kind::kOr ? Factored(flat) : flat;
    }
    case Expr::Kind::kIn: return ListAsAlternatives(e);
    default: return TimeEqualityAsRange(functions, e);
  }
}

}  // namespace

ExprPtr Canonical(const FunctionCatalog& functions, const ExprPtr& condition) {
  if (!condition || condition->index != 0) return condition;  // the binder marks what must stay as written
  const ExprPtr made = CanonicalForm(functions, condition);
  return condition->guards ? MakeGuard(made) : made;
}

ExprPtr ImpliedFor(const Expr& condition, const ColumnSet& columns) {
  if (condition.kind != Expr::Kind::kOr) return nullptr;
  std::vector<ExprPtr> arms;
  for (const ExprPtr& arm : condition.args) {
    Conjuncts own;
    for (const ExprPtr& e : ConjunctsOf(arm)) {
      const ColumnSet reads = Reads(e);
      const bool is_own = !reads.empty() && IsSubset(reads, columns) && IsHarmless(e);
      if (const ExprPtr implied = is_own ? e : ImpliedFor(*e, columns)) own.push_back(implied);
    }
    if (own.empty()) return nullptr;
    arms.push_back(MakeAnd(std::move(own)));
  }
  return MakeOr(arms);
}

}  // namespace orrery::sql::optimizer
