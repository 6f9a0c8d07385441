#include "orrery/sql/binder/implication.h"

#include <algorithm>
#include <optional>

#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/compare.h"

namespace orrery::sql {
namespace {

// `subject op value`. A boolean by itself is `subject = true`.
struct Test {
  ExprPtr subject;
  std::string_view op;  // "=", "<>", "<", "<=", ">", ">="
  Oid type = 0;
  Datum value;
};

bool IsOrdering(std::string_view op) {
  constexpr std::string_view kOps[] = {"=", "<>", "<", "<=", ">", ">="};
  return std::find(std::begin(kOps), std::end(kOps), op) != std::end(kOps);
}

std::string_view FromTheRight(std::string_view op) {
  if (op == "<") return ">";
  if (op == "<=") return ">=";
  if (op == ">") return "<";
  return op == ">=" ? "<=" : op;
}

// The type by which `value` is ordered in a comparison that begins with `first`. Integers of all sizes share one
// order, and so do floating-point numbers.
Oid OrderingType(const Expr& first, const Expr& value) {
  const Oid type = PlainType(value.type.oid);
  if (type == oid::kInt2 || type == oid::kInt4) return oid::kInt8;
  return type == oid::kFloat4 ? oid::kFloat8 : CollatedType(type, CollationOfType(first.type.oid));
}

std::optional<Test> AsTest(const ExprPtr& e) {
  if (e->kind == Expr::Kind::kNot) {
    if (e->args[0]->kind == Expr::Kind::kBooleanTest) return std::nullopt;  // it may be true of NULL
    auto inner = AsTest(e->args[0]);
    if (!inner || inner->type != oid::kBool || inner->op != "=") return std::nullopt;
    inner->value = Datum::Bool(!inner->value.as_bool());
    return inner;
  }
  const bool is_test = e->kind == Expr::Kind::kBooleanTest && !e->negated;
  if (is_test && (e->test == ParsedExpr::Test::kTrue || e->test == ParsedExpr::Test::kFalse)) {
    return Test{e->args[0], "=", oid::kBool, Datum::Bool(e->test == ParsedExpr::Test::kTrue)};
  }
  if (e->kind == Expr::Kind::kColumn && e->type.oid == oid::kBool) return Test{e, "=", oid::kBool, Datum::Bool(true)};
  if (e->kind != Expr::Kind::kFunction || !e->op || e->args.size() != 2 || !IsOrdering(e->op->name))
    return std::nullopt;
  for (const bool swapped : {false, true}) {
    const Expr& value = *e->args[swapped ? 0 : 1];
    if (!IsConstant(value) || value.value.is_null() || IsConstant(*e->args[swapped ? 1 : 0])) continue;
    return Test{e->args[swapped ? 1 : 0], swapped ? FromTheRight(e->op->name) : std::string_view(e->op->name),
                OrderingType(*e->args[0], value), value.value};
  }
  return std::nullopt;
}

// Whether `x known.op known.value` makes `x wanted.op wanted.value` true for all x.
bool TestImplies(const Test& known, const Test& wanted) {
  if (known.type != wanted.type || !SameExpr(*known.subject, *wanted.subject)) return false;
  const auto order = Comparator(Type{known.type}).Compare(known.value, wanted.value);
  const std::string_view want = wanted.op;
  if (known.op == "=") {
    if (want == "=") return order == 0;
    if (want == "<>") return order != 0;
    if (want[0] == '<') return order < 0 || (order == 0 && want == "<=");
    return order > 0 || (order == 0 && want == ">=");
  }
  if (known.op == "<>") return want == "<>" && order == 0;
  const char side = known.op[0];
  const bool beyond = side == '<' ? order < 0 : order > 0;  // the known bound is the narrower one
  if (want == "<>") return beyond || (order == 0 && known.op.size() == 1);
  if (want == "=" || want[0] != side) return false;
  return beyond || (order == 0 && (known.op.size() == 1 || want.size() == 2));
}

// The comparisons that [NOT] IN makes. Nothing unless all values are constants other than NULL, which IN may skip.
std::optional<std::vector<Test>> MembersOf(const Expr& in) {
  std::vector<Test> out;
  for (size_t i = 1; i < in.args.size(); ++i) {
    const Expr& value = *in.args[i];
    if (!IsConstant(value) || (value.value.is_null() && in.negated)) return std::nullopt;
    if (value.value.is_null()) continue;
    out.push_back({in.args[0], in.negated ? "<>" : "=", OrderingType(*in.args[0], value), value.value});
  }
  return out;
}

bool TestImplies(const Test& known, const ExprPtr& wanted) {
  const auto follows = [&](const auto& part) { return TestImplies(known, part); };
  if (wanted->kind == Expr::Kind::kOr) return std::ranges::any_of(wanted->args, follows);
  if (wanted->kind == Expr::Kind::kIn) {
    const auto members = MembersOf(*wanted);
    if (!members) return false;
    return wanted->negated ? std::ranges::all_of(*members, follows) : std::ranges::any_of(*members, follows);
  }
  const auto test = AsTest(wanted);
  return test && TestImplies(known, *test);
}

// `wanted` is a Test or an expression.
template <typename Wanted>
bool ComparisonImplies(const ExprPtr& known, const Wanted& wanted) {
  const auto implies = [&](const Test& test) { return TestImplies(test, wanted); };
  if (known->kind == Expr::Kind::kIn) {
    const auto members = MembersOf(*known);
    if (!members) return false;
    return known->negated ? std::ranges::any_of(*members, implies) : std::ranges::all_of(*members, implies);
  }
  const auto test = AsTest(known);
  return test && implies(*test);
}

bool OneImplies(const ExprPtr& known, const ExprPtr& wanted) {
  if (SameExpr(*known, *wanted)) return true;
  const auto implies = [&](const ExprPtr& arg) { return OneImplies(arg, wanted); };
  if (known->kind == Expr::Kind::kAnd) return std::any_of(known->args.begin(), known->args.end(), implies);
  if (known->kind == Expr::Kind::kOr) return std::all_of(known->args.begin(), known->args.end(), implies);
  if (wanted->kind == Expr::Kind::kIsNull && wanted->negated && wanted->args[0]->kind == Expr::Kind::kColumn) {
    return RejectsNulls(*known, {wanted->args[0]->column});
  }
  return ComparisonImplies(known, wanted);
}

// Whether the expression is NULL where all of the columns are.
bool IsNullWith(const Expr& e, const std::set<ColumnId>& columns) {
  const auto is_null = [&](const ExprPtr& arg) { return IsNullWith(*arg, columns); };
  switch (e.kind) {
    case Expr::Kind::kColumn: return columns.contains(e.column);
    case Expr::Kind::kCast:
    case Expr::Kind::kNarrow:
    case Expr::Kind::kNot:
    case Expr::Kind::kIn: return is_null(e.args[0]);
    case Expr::Kind::kAnd:
    case Expr::Kind::kOr: return std::all_of(e.args.begin(), e.args.end(), is_null);
    case Expr::Kind::kFunction:
      return e.function && e.function->strict && std::any_of(e.args.begin(), e.args.end(), is_null);
    default: return false;
  }
}

}  // namespace

bool Implies(const std::vector<ExprPtr>& conjuncts, const ExprPtr& predicate) {
  const auto implied = [&](const ExprPtr& e) { return Implies(conjuncts, e); };
  if (predicate->kind == Expr::Kind::kAnd) return std::all_of(predicate->args.begin(), predicate->args.end(), implied);
  if (std::any_of(conjuncts.begin(), conjuncts.end(), [&](const ExprPtr& e) { return OneImplies(e, predicate); })) {
    return true;
  }
  if (predicate->kind == Expr::Kind::kIn && predicate->negated) {  // each value may be excluded by another conjunct
    const auto members = MembersOf(*predicate);
    return members && std::ranges::all_of(*members, [&](const Test& member) {
             return std::ranges::any_of(conjuncts, [&](const ExprPtr& e) { return ComparisonImplies(e, member); });
           });
  }
  return predicate->kind == Expr::Kind::kOr && std::any_of(predicate->args.begin(), predicate->args.end(), implied);
}

bool RejectsNulls(const Expr& condition, const std::set<ColumnId>& columns) {
  const auto rejects = [&](const ExprPtr& arg) { return RejectsNulls(*arg, columns); };
  const std::vector<ExprPtr>& args = condition.args;
  switch (condition.kind) {
    case Expr::Kind::kConstant: return condition.value.is_null() || !condition.value.as_bool();
    case Expr::Kind::kAnd: return std::any_of(args.begin(), args.end(), rejects);
    case Expr::Kind::kOr: return std::all_of(args.begin(), args.end(), rejects);
    case Expr::Kind::kIsNull: return condition.negated && IsNullWith(*args[0], columns);
    case Expr::Kind::kBooleanTest: {
      const bool passes_null = condition.test == ParsedExpr::Test::kNotTrue ||
                               condition.test == ParsedExpr::Test::kNotFalse ||
                               condition.test == ParsedExpr::Test::kUnknown;
      return !passes_null && IsNullWith(*args[0], columns);
    }
    // No element of an empty array is equal to NULL, but all are unequal.
    case Expr::Kind::kAnyArray:
      return !condition.negated && condition.function->strict && IsNullWith(*args[0], columns);
    default: return IsNullWith(condition, columns);
  }
}

}  // namespace orrery::sql
