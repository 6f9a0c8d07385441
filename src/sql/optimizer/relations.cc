#include "sql/optimizer/relations.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/binder/user_code.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/hashed_equality.h"
#include "orrery/sql/types/record.h"

namespace orrery::sql::optimizer {
namespace {

// What PostgreSQL has no function for: to make a row or an array, and to take one apart.
bool IsMadeOfParts(const Expr& e) {
  const Function* const free[] = {&RecordConstructor(), &WholeRow(),       &RecordField(),
                                  &ArrayConstructor(),  &ArraySubscript(), &ArraySlice()};
  return std::find(std::begin(free), std::end(free), e.function) != std::end(free);
}

}  // namespace

double CallCount(const Expr& e, double subquery_calls) {
  double cost = 0;
  switch (e.kind) {
    case Expr::Kind::kFunction: cost = IsMadeOfParts(e) ? 0 : e.function->oid >= kFirstUserOid ? 100 : 1; break;
    case Expr::Kind::kDistinct:
    case Expr::Kind::kGreatest:
    case Expr::Kind::kLeast:
    case Expr::Kind::kNullIf: cost = 1; break;
    case Expr::Kind::kCast:
      cost = e.cast->method == CastPath::Method::kText ? 2 : e.cast->method != CastPath::Method::kRelabel;
      break;
    case Expr::Kind::kIn: cost = 0.5 * double(e.args.size() - 1); break;
    case Expr::Kind::kAnyArray: cost = 5; break;
    case Expr::Kind::kSubquery: cost = subquery_calls; break;
    default: break;
  }
  for (const ExprPtr& arg : e.args) cost += arg ? CallCount(*arg, subquery_calls) : 0;
  return cost;
}

ExprPtr CheapFirst(Conjuncts conjuncts) {
  constexpr double kSubqueryCalls = 1000;
  std::stable_sort(conjuncts.begin(), conjuncts.end(), [](const ExprPtr& a, const ExprPtr& b) {
    return CallCount(*a, kSubqueryCalls) < CallCount(*b, kSubqueryCalls);
  });
  return MakeAnd(std::move(conjuncts));
}

Conjuncts ConjunctsOf(const ExprPtr& condition) {
  Conjuncts out;
  SplitConjuncts(condition, out);
  return out;
}

Conjuncts Concatenated(Conjuncts first, const Conjuncts& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

Conjuncts Extract(Conjuncts& from, const std::function<bool(const ExprPtr&)>& test) {
  Conjuncts taken;
  std::erase_if(from, [&](const ExprPtr& e) {
    if (!test(e)) return false;
    taken.push_back(e);
    return true;
  });
  return taken;
}

bool IsMovable(const ExprPtr& expr) {
  if (!expr) return true;
  if (expr->query ? HasSideEffects(*expr->query) : OwnVolatility(*expr) == Volatility::kVolatile) return false;
  return std::ranges::all_of(expr->args, IsMovable);
}

namespace {

bool LocksOrChanges(const Relation& r);

bool LocksOrChanges(const ExprPtr& expr) {
  return expr && ((expr->query && LocksOrChanges(*expr->query)) ||
                  std::ranges::any_of(expr->args, [](const ExprPtr& arg) { return LocksOrChanges(arg); }));
}

bool LocksOrChanges(const Relation& r) {
  bool found = r.lock.strength != RowLock::kNone || r.kind == Relation::Kind::kChange;
  VisitExprs(r, [&](const ExprPtr& expr) { found = found || LocksOrChanges(expr); });
  return found || std::ranges::any_of(r.inputs, [](const RelationPtr& input) { return LocksOrChanges(*input); });
}

}  // namespace

bool CanPushDown(const ExprPtr& condition) {
  if (!condition) return true;
  if (condition->query ? LocksOrChanges(*condition->query) : OwnVolatility(*condition) == Volatility::kVolatile)
    return false;
  return std::ranges::all_of(condition->args, CanPushDown);
}

bool IsOperator(const Expr& expr, std::string_view name) {
  return expr.kind == Expr::Kind::kFunction && expr.op != nullptr && expr.args.size() == 2 && expr.op->name == name;
}

bool IsIntegral(Oid type) { return type == oid::kInt2 || type == oid::kInt4 || type == oid::kInt8; }

bool IsDateOrTimestamp(Oid type) { return type == oid::kDate || type == oid::kTimestamp || type == oid::kTimestamptz; }

ExprPtr ColumnOf(const RelationColumn& column) { return MakeColumn(column.id, column.type, column.name); }

ExprPtr MakeCount(int64_t count) { return MakeConstant({oid::kInt8, -1}, Datum::Int(count)); }

ExprPtr MakeExpr(Expr::Kind kind, Type type, std::vector<ExprPtr> args) {
  return std::make_shared<Expr>(Expr{.kind = kind, .type = type, .args = std::move(args)});
}

ExprPtr MakeOperator(const Operator& op, const ExprPtr& left, const ExprPtr& right) {
  return std::make_shared<Expr>(Expr{
      .kind = Expr::Kind::kFunction, .type = {op.result}, .function = op.function, .op = &op, .args = {left, right}});
}

ExprPtr MakeNotNull(const ExprPtr& value) {
  return std::make_shared<Expr>(
      Expr{.kind = Expr::Kind::kIsNull, .type = {oid::kBool}, .negated = true, .args = {value}});
}

RelationPtr Above(Relation::Kind kind, RelationPtr input) {
  auto out = std::make_shared<Relation>();
  out->kind = kind;
  out->columns = input->columns;
  out->inputs = {std::move(input)};
  return out;
}

RelationPtr MakeJoin(JoinType type, RelationPtr left, RelationPtr right, Conjuncts on) {
  RelationPtr join = Above(Relation::Kind::kJoin, std::move(left));
  join->join = type;
  if (!ReturnsLeftOnly(type)) join->columns.insert(join->columns.end(), right->columns.begin(), right->columns.end());
  join->inputs.push_back(std::move(right));
  join->condition = CheapFirst(std::move(on));
  return join;
}

bool PassesThrough(const Relation& project, size_t i) {
  return project.exprs[i]->kind == Expr::Kind::kColumn && project.exprs[i]->column == project.columns[i].id;
}

std::optional<OuterEquality> AsOuterEquality(const ExprPtr& e, const ColumnSet& columns) {
  if (e->kind != Expr::Kind::kFunction || !e->op || !IsHashedEquality(*e->op)) return std::nullopt;
  if (VolatilityOf(*e) == Volatility::kVolatile || LacksCollation(*e)) return std::nullopt;  // subqueries too
  for (const bool swapped : {false, true}) {
    const ColumnSet own = Reads(e->args[swapped ? 1 : 0]);
    const ColumnSet outer = Reads(e->args[swapped ? 0 : 1]);
    if (own.empty() || outer.empty() || !IsSubset(own, columns) || Intersects(outer, columns)) continue;
    return OuterEquality{e->args[swapped ? 1 : 0], e->args[swapped ? 0 : 1]};
  }
  return std::nullopt;
}

}  // namespace orrery::sql::optimizer
