#include "sql/optimizer/guards.h"

#include <algorithm>

#include "sql/optimizer/columns.h"

namespace orrery::sql::optimizer {
namespace {

bool ReadsColumns(const Expr& e) {
  return e.kind == Expr::Kind::kColumn ||
         std::ranges::any_of(e.args, [](const ExprPtr& arg) { return arg && ReadsColumns(*arg); });
}

// Any role can define an operator with the name of a comparison.
bool CallsBuiltIn(const Expr& e) { return e.function != nullptr && e.function->oid < kFirstUserOid; }

// A domain's constraints and a type modifier can reject the value.
bool OnlyRelabels(const CastPath& cast) {
  return cast.method == CastPath::Method::kRelabel && !cast.domain && cast.target.typmod < 0;
}

bool IsStoredColumn(const Relation& r, ColumnId id) {
  const auto column = std::ranges::find(r.columns, id, &RelationColumn::id);
  if (column == r.columns.end()) return false;
  if (r.kind == Relation::Kind::kScan) return true;
  if (r.kind != Relation::Kind::kProject)
    return std::ranges::any_of(r.inputs, [&](const RelationPtr& input) { return IsStoredColumn(*input, id); });
  const Expr& value = *r.exprs[size_t(column - r.columns.begin())];
  return value.kind == Expr::Kind::kColumn && IsStoredColumn(*r.inputs[0], value.column);
}

}  // namespace

bool HasGuard(const std::vector<ExprPtr>& conjuncts) {
  return std::any_of(conjuncts.begin(), conjuncts.end(), [](const ExprPtr& e) { return e->guards; });
}

bool IsLeakproof(const Expr& expr) {
  static constexpr std::string_view kComparisons[] = {"=", "<>", "<", "<=", ">", ">="};
  const auto compares = [&] {
    return expr.op != nullptr &&
           std::find(std::begin(kComparisons), std::end(kComparisons), expr.op->name) != std::end(kComparisons);
  };
  if (!ReadsColumns(expr) && VolatilityOf(expr) != Volatility::kVolatile) return true;  // it sees no row
  switch (expr.kind) {
    case Expr::Kind::kConstant:
    case Expr::Kind::kParameter:
    case Expr::Kind::kColumn: return true;
    case Expr::Kind::kAnd:
    case Expr::Kind::kOr:
    case Expr::Kind::kNot:
    case Expr::Kind::kIsNull:
    case Expr::Kind::kBooleanTest: break;
    case Expr::Kind::kDistinct:
    case Expr::Kind::kIn:
      if (!CallsBuiltIn(expr)) return false;
      break;
    case Expr::Kind::kFunction:
    case Expr::Kind::kAnyArray:
      if (!compares() || !CallsBuiltIn(expr)) return false;
      break;
    case Expr::Kind::kCast:
      if (!OnlyRelabels(*expr.cast)) return false;
      break;
    default: return false;
  }
  return std::all_of(expr.args.begin(), expr.args.end(), [](const ExprPtr& arg) { return !arg || IsLeakproof(*arg); });
}

bool IsLeakproofIn(const Relation& relation, const ExprPtr& expr) {
  const ColumnSet own = Outputs(relation);
  const auto is_plain = [&](ColumnId id) { return !own.contains(id) || IsStoredColumn(relation, id); };
  return IsLeakproof(*expr) && std::ranges::all_of(Reads(expr), is_plain);
}

}  // namespace orrery::sql::optimizer
