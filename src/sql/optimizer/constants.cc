#include "sql/optimizer/constants.h"

#include <algorithm>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/types/eval_cache.h"
#include "orrery/sql/types/numeric.h"

namespace orrery::sql::optimizer {
namespace {

using ExprKind = Expr::Kind;

bool IsNullConstant(const ExprPtr& expr) { return expr && IsConstant(*expr) && expr->value.is_null(); }
bool IsTrueConstant(const ExprPtr& expr) {
  return expr && IsConstant(*expr) && !expr->value.is_null() && expr->value.as_bool();
}

// AND and OR: FALSE or TRUE decides, the other one says nothing, and of several NULLs one is enough.
ExprPtr SimplifiedLogic(const ExprPtr& expr) {
  const bool decisive = expr->kind == ExprKind::kOr;
  std::vector<ExprPtr> rest;
  bool has_null = false;
  for (const ExprPtr& arg : expr->args) {
    if (!IsConstant(*arg)) {
      rest.push_back(arg);
    } else if (arg->value.is_null()) {
      if (!has_null) rest.push_back(arg);
      has_null = true;
    } else if (arg->value.as_bool() == decisive) {
      return arg;
    }
  }
  if (rest.size() == expr->args.size()) return expr;
  if (rest.empty()) return MakeConstant(expr->type, Datum::Bool(!decisive));
  if (rest.size() == 1) return rest[0];
  auto out = std::make_shared<Expr>(*expr);
  out->args = std::move(rest);
  return out;
}

// In place of an expression whose type it has to have, modifier and collation included; null if it has another.
ExprPtr InPlaceOf(const Expr& expr, const ExprPtr& result) {
  if (result->type == expr.type) return result;
  return IsConstant(*result) ? MakeConstant(expr.type, result->value) : nullptr;
}

ExprPtr SimplifiedCase(const ExprPtr& expr) {
  std::vector<ExprPtr> args;
  for (size_t i = 0; i + 1 < expr->args.size(); i += 2) {
    if (IsNeverTrue(*expr->args[i])) continue;
    const bool is_last = IsTrueConstant(expr->args[i]);
    const ExprPtr only = is_last && args.empty() ? InPlaceOf(*expr, expr->args[i + 1]) : nullptr;
    if (only) return only;
    args.push_back(expr->args[i]);
    args.push_back(expr->args[i + 1]);
    if (is_last) break;
  }
  const ExprPtr& otherwise = expr->args.back();
  const ExprPtr only = args.empty() ? InPlaceOf(*expr, otherwise) : nullptr;
  if (only) return only;
  if (args.empty() || args.size() + 1 == expr->args.size()) return expr;
  args.push_back(otherwise);
  auto out = std::make_shared<Expr>(*expr);
  out->args = std::move(args);
  return out;
}

ExprPtr SimplifiedCoalesce(const ExprPtr& expr) {
  std::vector<ExprPtr> args;
  for (const ExprPtr& arg : expr->args) {
    if (IsNullConstant(arg)) continue;
    args.push_back(arg);
    if (IsConstant(*arg)) break;
  }
  if (args.size() == expr->args.size()) return expr;
  if (args.empty()) return MakeConstant(expr->type, Datum());
  if (args.size() == 1) {
    if (ExprPtr only = InPlaceOf(*expr, args[0])) return only;
  }
  auto out = std::make_shared<Expr>(*expr);
  out->args = std::move(args);
  return out;
}

bool IsNullByArguments(const Expr& expr) {
  switch (expr.kind) {
    case ExprKind::kFunction:
      return expr.function != nullptr && expr.function->strict && expr.function->evaluate &&
             std::ranges::any_of(expr.args, IsNullConstant);
    case ExprKind::kCast: return expr.cast->domain_type == 0 && IsNullConstant(expr.args[0]);
    case ExprKind::kNot:
    case ExprKind::kNarrow:
    case ExprKind::kIn: return IsNullConstant(expr.args[0]);
    default: return false;
  }
}

// A value, or an error when it is evaluated: PostgreSQL's, if it comes to that.
ExprPtr Evaluated(const ExprPtr& expr) {
  const bool is_value = expr->kind != ExprKind::kSubquery && expr->kind != ExprKind::kSet &&
                        expr->kind != ExprKind::kRaise && !expr->args.empty() &&
                        std::ranges::all_of(expr->args, [](const ExprPtr& arg) { return arg && IsConstant(*arg); });
  if (!is_value || OwnVolatility(*expr) != Volatility::kImmutable) return expr;
  constexpr size_t kTextBytesMax = size_t{1} << 20;
  EvalCache cache;
  cache.set_text_bytes_max(kTextBytesMax);
  // A few immutable functions depend on the dialect, which is not known here.
  EvalContext eval{.format = {}, .cache = &cache};
  auto value = EvaluateConstant(eval, *expr);
  if (!value.ok()) return expr;
  const ExprPtr constant = MakeConstant(expr->type, value->Owned());
  eval.format.dialect = Dialect::k17;
  value = EvaluateConstant(eval, *expr);
  if (!value.ok()) return expr;
  const bool is_number = expr->type.oid == oid::kNumeric && !value->is_null() && !constant->value.is_null();
  if (is_number && Numeric::FromDatum(*value).display_scale() != Numeric::FromDatum(constant->value).display_scale())
    return expr;
  return SameExpr(*constant, *MakeConstant(expr->type, std::move(*value))) ? constant : expr;
}

ExprPtr SimplifiedParts(const ExprPtr& expr) {
  const ExprPtr out = MapChildren(expr, [](const ExprPtr& arg) { return Simplified(arg); });
  switch (out->kind) {
    case ExprKind::kAnd:
    case ExprKind::kOr: return SimplifiedLogic(out);
    case ExprKind::kCase: return SimplifiedCase(out);
    case ExprKind::kCoalesce: return SimplifiedCoalesce(out);
    default: break;
  }
  if (IsNullByArguments(*out)) return MakeConstant(out->type, Datum());
  return out == expr ? out : Evaluated(out);  // what was constant already has been evaluated, or fails
}

}  // namespace

ExprPtr Simplified(const ExprPtr& expr) {
  if (expr->args.empty() || expr->index != 0) return expr;  // the index marks what stays as it was written
  ExprPtr out = SimplifiedParts(expr);
  return expr->guards ? MakeGuard(out) : out;
}

RelationPtr WithoutConstants(const RelationPtr& root) {
  using Kind = Relation::Kind;
  RelationPtr out = root;
  const auto changed = [&]() -> Relation& {
    if (out == root) out = std::make_shared<Relation>(*root);
    return *out;
  };
  if (root->condition && (root->kind == Kind::kFilter || root->kind == Kind::kJoin)) {
    ExprPtr condition = Simplified(root->condition);
    if (condition != root->condition) changed().condition = std::move(condition);
  }
  if (root->kind == Kind::kProject) {
    for (size_t i = 0; i < root->exprs.size(); ++i) {
      ExprPtr expr = Simplified(root->exprs[i]);
      if (expr != root->exprs[i]) changed().exprs[i] = std::move(expr);
    }
  }
  for (size_t i = 0; i < root->aggregates.size(); ++i) {
    const AggregateCall& call = root->aggregates[i];
    if (ExprPtr filter = call.filter ? Simplified(call.filter) : nullptr; filter != call.filter)
      changed().aggregates[i].filter = std::move(filter);
    for (size_t k = 0; k < call.args.size() && call.order_by.empty(); ++k) {  // sort keys are matched with arguments
      ExprPtr arg = Simplified(call.args[k]);
      if (arg != call.args[k]) changed().aggregates[i].args[k] = std::move(arg);
    }
  }
  for (size_t i = 0; i < root->inputs.size(); ++i) {
    RelationPtr input = WithoutConstants(root->inputs[i]);
    if (input != root->inputs[i]) changed().inputs[i] = std::move(input);
  }
  return out;
}

bool IsNeverTrue(const Expr& condition) {
  return IsConstant(condition) && (condition.value.is_null() || !condition.value.as_bool());
}

namespace {

// Rows from the client are to be taken from it, and who locks rows or changes data is told so whatever he finds.
bool HasToRun(const Relation& relation) {
  return relation.kind == Relation::Kind::kExternal || relation.kind == Relation::Kind::kChange ||
         relation.kind == Relation::Kind::kWith || relation.lock.strength != RowLock::kNone ||
         std::ranges::any_of(relation.inputs, [](const RelationPtr& input) { return HasToRun(*input); });
}

}  // namespace

RelationPtr NothingOf(const Relation& relation) {
  if (relation.columns.empty() || HasToRun(relation)) return nullptr;
  auto out = std::make_shared<Relation>();
  out->kind = Relation::Kind::kValues;
  out->columns = relation.columns;
  return out;
}

bool IsNothing(const Relation& relation) {
  return relation.kind == Relation::Kind::kValues && relation.rows.empty() && !relation.columns.empty();
}

RelationPtr OrNothing(RelationPtr relation) {
  using Kind = Relation::Kind;
  const auto gives_nothing = [&](size_t i) { return i < relation->inputs.size() && IsNothing(*relation->inputs[i]); };
  bool is_nothing = false;
  switch (relation->kind) {
    case Kind::kFilter:
    case Kind::kProject:
    case Kind::kSort:
    case Kind::kLimit:
    case Kind::kDistinct:
    case Kind::kWindow: is_nothing = gives_nothing(0); break;
    case Kind::kJoin:
      switch (relation->join) {
        case JoinType::kInner:
        case JoinType::kSemi: is_nothing = gives_nothing(0) || gives_nothing(1); break;
        case JoinType::kLeft:
        case JoinType::kAnti: is_nothing = gives_nothing(0); break;
        case JoinType::kRight: is_nothing = gives_nothing(1); break;
        case JoinType::kFull: is_nothing = gives_nothing(0) && gives_nothing(1); break;
      }
      break;
    default: break;
  }
  RelationPtr nothing = is_nothing ? NothingOf(*relation) : nullptr;
  return nothing ? nothing : relation;
}

}  // namespace orrery::sql::optimizer
