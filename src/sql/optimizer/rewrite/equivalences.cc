#include "sql/optimizer/rewrite/equivalences.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "orrery/sql/types/collation.h"
#include "sql/optimizer/keys.h"
#include "sql/optimizer/properties.h"

namespace orrery::sql::optimizer {
namespace {

// The position of the column in `column = value`, `column IN (values)` or `column = ANY (array)`.
std::optional<size_t> RestrictedSide(const ExprPtr& e, const ColumnSet& columns) {
  const bool is_list = e->kind == Expr::Kind::kIn || (e->kind == Expr::Kind::kAnyArray && e->op && e->op->name == "=");
  if (e->negated || (!is_list && !(IsOperator(*e, "=") && e->op->merges)) || !CanSubstitute(e)) return std::nullopt;
  for (size_t side = 0; side < (is_list ? 1 : 2); ++side) {
    const Expr& column = *Plain(e->args[side]);
    bool is_given = column.kind == Expr::Kind::kColumn && columns.contains(column.column);
    for (size_t i = 0; i < e->args.size() && is_given; ++i)
      is_given = i == side || !Intersects(Reads(e->args[i]), columns);
    if (is_given) return side;
  }
  return std::nullopt;
}

ExprPtr RestrictionOf(const FunctionCatalog& functions, const Expr& known, size_t side, const ExprPtr& other) {
  if (known.args[side]->type.oid != other->type.oid)
    return IsEquivalence(known) ? EqualityLike(functions, known, other, known.args[1 - side]) : nullptr;
  auto copy = std::make_shared<Expr>(known);
  copy->guards = false;
  copy->args[side] = other;
  return copy;
}

}  // namespace

ExprPtr EqualityLike(const FunctionCatalog& functions, const Expr& model, const ExprPtr& left, const ExprPtr& right) {
  if (IsIntegral(left->type.oid) && IsIntegral(right->type.oid))
    return MakeOperator(*functions.ExactOperator("=", left->type.oid, right->type.oid), left, right);
  if (left->type.oid != model.args[0]->type.oid || right->type.oid != model.args[1]->type.oid) return nullptr;
  auto copy = std::make_shared<Expr>(model);
  copy->guards = false;
  copy->args = {left, right};
  return copy;
}

Conjuncts PropagateValues(const FunctionCatalog& functions, const std::vector<RelationPtr>& inputs,
                          const Conjuncts& conjuncts) {
  ColumnSet columns;
  for (const RelationPtr& input : inputs) columns.merge(Outputs(*input));
  std::map<ColumnId, std::vector<ExprPtr>> equals;
  for (const ExprPtr& e : conjuncts) {
    const auto is_own = [&](const ExprPtr& arg) {
      return Plain(arg)->kind == Expr::Kind::kColumn && columns.contains(Plain(arg)->column);
    };
    if (!IsEquivalence(*e) || !std::ranges::all_of(e->args, is_own)) continue;
    equals[Plain(e->args[0])->column].push_back(e->args[1]);
    equals[Plain(e->args[1])->column].push_back(e->args[0]);
  }
  if (equals.empty()) return {};

  std::vector<std::pair<ExprPtr, size_t>> known;
  std::set<std::pair<ColumnId, Expr::Kind>> restricted;  // one restriction of each kind suffices for a column
  const auto note = [&](const ExprPtr& e) {
    const auto side = RestrictedSide(e, columns);
    const bool is_new = side && restricted.emplace(Plain(e->args[*side])->column, e->kind).second;
    if (is_new) known.emplace_back(e, *side);
    return is_new;
  };
  for (const ExprPtr& e : conjuncts) note(e);
  for (const RelationPtr& input : inputs) {
    for (const ExprPtr& e : PassedConditions(*input))
      if (Reads(e).size() == 1) note(e);  // a second column might not leave the input
  }
  Conjuncts implied;
  for (size_t i = 0; i < known.size(); ++i) {
    const auto [condition, side] = known[i];
    for (const ExprPtr& other : equals[Plain(condition->args[side])->column]) {
      const ExprPtr made = RestrictionOf(functions, *condition, side, other);
      if (made && note(made)) implied.push_back(made);
    }
  }
  return implied;
}

}  // namespace orrery::sql::optimizer
