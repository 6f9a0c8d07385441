#include "orrery/sql/binder/expr.h"

#include <algorithm>

#include "orrery/sql/binder/relation.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/range_types.h"
#include "sql/binder/stored_types.h"

namespace orrery::sql {

namespace {
std::shared_ptr<Expr> New(Expr::Kind kind, Type type) {
  auto out = std::make_shared<Expr>();
  out->kind = kind;
  out->type = type;
  return out;
}
}  // namespace

Relation::~Relation() {
  std::vector<std::shared_ptr<Relation>> rest = std::move(inputs);
  while (!rest.empty()) {
    const std::shared_ptr<Relation> next = std::move(rest.back());
    rest.pop_back();
    if (next.use_count() != 1) continue;  // somebody else's too
    for (auto& input : next->inputs) rest.push_back(std::move(input));
    next->inputs.clear();
  }
}

ExprPtr MakeConstant(Type type, Datum value) {
  auto out = New(Expr::Kind::kConstant, type);
  out->value = std::move(value);
  return out;
}

ExprPtr MakeColumn(ColumnId column, Type type, std::string name, std::string qualifier) {
  type.collation &= ~kExplicitCollation;  // COLLATE was about the expression that the column stands for
  auto out = New(Expr::Kind::kColumn, type);
  out->column = column;
  out->qualifier = std::move(qualifier);
  out->name = std::move(name);
  return out;
}

ExprPtr MakeSlot(uint32_t slot, Type type, std::string name, std::string qualifier) {
  auto out = New(Expr::Kind::kSlot, type);
  out->index = slot;
  out->qualifier = std::move(qualifier);
  out->name = std::move(name);
  return out;
}

void SplitConjuncts(const ExprPtr& expr, std::vector<ExprPtr>& out) {
  if (!expr) return;
  if (expr->kind != Expr::Kind::kAnd) {
    out.push_back(expr);
    return;
  }
  for (const ExprPtr& arg : expr->args) SplitConjuncts(expr->guards ? MakeGuard(arg) : arg, out);
}

ExprPtr MakeGuard(const ExprPtr& condition) {
  if (condition->guards) return condition;
  auto out = std::make_shared<Expr>(*condition);
  out->guards = true;
  return out;
}

ExprPtr MakeAnd(std::vector<ExprPtr> conjuncts) {
  std::vector<ExprPtr> flat;
  for (const ExprPtr& conjunct : conjuncts) SplitConjuncts(conjunct, flat);
  if (flat.empty()) return nullptr;
  if (flat.size() == 1) return flat[0];
  std::stable_partition(flat.begin(), flat.end(), [](const ExprPtr& e) { return e->guards; });
  auto out = New(Expr::Kind::kAnd, {oid::kBool});
  out->args = std::move(flat);
  return out;
}

ExprPtr MakeNot(ExprPtr arg) {
  auto out = New(Expr::Kind::kNot, {oid::kBool});
  out->args.push_back(std::move(arg));
  return out;
}

namespace {
// Where PostgreSQL says so of the types' functions. The text of an array or a range is never immutable, whatever is in it.
bool DependsAsText(Oid type) {
  switch (type) {
    case oid::kDate:
    case oid::kTimestamp:
    case oid::kTimestamptz:
    case oid::kInterval:
    case oid::kMoney: return true;
    default:
      return type >= kFirstUserOid || ElementTypeOf(type) != oid::kInvalid || IsRangeOrMultirange(type) ||
             (IsOidType(type) && type != oid::kOid);
  }
}
bool DependsWhenRead(Oid type) {  // 'now'
  return type == oid::kTime || type == oid::kTimetz || DependsAsText(type);
}

Volatility CastVolatility(const CastPath& cast) {
  Volatility worst = Volatility::kImmutable;
  if (cast.function) worst = cast.function->volatility;
  if (cast.element) worst = std::max(worst, CastVolatility(*cast.element));
  if (cast.domain || !cast.fields.empty()) worst = std::max(worst, Volatility::kStable);
  if (cast.method == CastPath::Method::kText && (DependsAsText(cast.source) || DependsWhenRead(cast.target.oid)))
    worst = std::max(worst, Volatility::kStable);
  return worst;
}

// 'x' || 5 is what its cast to text is, as PostgreSQL puts that in the place of the function.
Volatility FunctionVolatility(const Expr& expr) {
  const std::string_view name = expr.function->name;
  if (name != "textanycat" && name != "anytextcat") return expr.function->volatility;
  const Oid type = expr.args[name == "textanycat" ? 1 : 0]->type.oid;
  return type == oid::kRecord || DependsAsText(type) ? Volatility::kStable : Volatility::kImmutable;
}

}  // namespace

std::shared_ptr<const CastPath> WithoutDomainChecks(const std::shared_ptr<const CastPath>& cast) {
  if (!cast) return nullptr;
  auto bare = std::make_shared<CastPath>(*cast);
  bare->domain = nullptr;
  bare->element = WithoutDomainChecks(cast->element);
  return bare;
}

Volatility OwnVolatility(const Expr& expr) {
  Volatility worst = expr.function ? FunctionVolatility(expr) : Volatility::kImmutable;
  if (expr.cast) worst = std::max(worst, CastVolatility(*expr.cast));
  for (const Operator* op : expr.operators) worst = std::max(worst, op->function->volatility);
  if (expr.kind == Expr::Kind::kSubquery || expr.kind == Expr::Kind::kRaise) worst = Volatility::kVolatile;
  return worst;
}

Volatility VolatilityOf(const Expr& expr) {
  Volatility worst = OwnVolatility(expr);
  for (const ExprPtr& arg : expr.args)
    if (arg) worst = std::max(worst, VolatilityOf(*arg));
  return worst;
}

bool SameExpr(const Expr& a, const Expr& b) {
  if (&a == &b) return true;
  if (a.kind != b.kind || a.type != b.type || a.negated != b.negated || a.test != b.test || a.column != b.column ||
      a.index != b.index || a.function != b.function || a.args.size() != b.args.size())
    return false;
  if (a.kind == Expr::Kind::kSubquery || a.kind == Expr::Kind::kRaise) return false;
  if (bool(a.cast) != bool(b.cast)) return false;
  if (a.cast && (a.cast->target != b.cast->target || ScalarPathOf(*a.cast).function != ScalarPathOf(*b.cast).function))
    return false;
  // How it was asked for means something where the value may have to be cut alone.
  if (a.cast && a.cast->target.typmod >= 0 && a.cast->context != b.cast->context) return false;
  if (a.kind == Expr::Kind::kConstant) {
    if (a.value.is_null() != b.value.is_null()) return false;
    if (!a.value.is_null() && Comparator::ForOperand(a.type).Compare(a.value, b.value) != std::strong_ordering::equal)
      return false;
  }
  for (size_t i = 0; i < a.args.size(); ++i) {
    if (!a.args[i] || !b.args[i]) {
      if (a.args[i] != b.args[i]) return false;
    } else if (!SameExpr(*a.args[i], *b.args[i])) {
      return false;
    }
  }
  return true;
}

bool IsConstant(const Expr& expr) { return expr.kind == Expr::Kind::kConstant; }

bool HasSubquery(const Expr& expr) {
  if (expr.kind == Expr::Kind::kSubquery) return true;
  return std::any_of(expr.args.begin(), expr.args.end(), [](const ExprPtr& arg) { return arg && HasSubquery(*arg); });
}

ExprPtr MapChildren(const ExprPtr& expr, const std::function<ExprPtr(const ExprPtr&)>& fn) {
  std::shared_ptr<Expr> copy;
  for (size_t i = 0; i < expr->args.size(); ++i) {
    if (!expr->args[i]) continue;
    ExprPtr mapped = fn(expr->args[i]);
    if (mapped == expr->args[i]) continue;
    if (!copy) copy = std::make_shared<Expr>(*expr);
    copy->args[i] = std::move(mapped);
  }
  return copy ? ExprPtr(std::move(copy)) : expr;
}

}  // namespace orrery::sql
