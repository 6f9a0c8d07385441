#include "sql/optimizer/alternatives.h"

#include <algorithm>
#include <optional>

namespace orrery::sql::optimizer {
namespace {

struct Alternative {
  ExprPtr subject;
  ExprPtr value;
};

bool IsValue(const Expr& e) { return e.kind == Expr::Kind::kConstant || e.kind == Expr::Kind::kParameter; }

// `subject = value`, either way round, of one type.
std::optional<Alternative> AsAlternative(const Expr& e) {
  if (e.kind != Expr::Kind::kFunction || !e.op || e.op->name != "=" || !e.op->hashes || e.op->left != e.op->right) {
    return std::nullopt;
  }
  if (e.args[0]->type.oid != e.args[1]->type.oid || IsValue(*e.args[0]) == IsValue(*e.args[1])) return std::nullopt;
  const bool swapped = IsValue(*e.args[0]);
  Alternative out{e.args[swapped ? 1 : 0], e.args[swapped ? 0 : 1]};
  if (HasSubquery(*out.subject) || VolatilityOf(*out.subject) == Volatility::kVolatile) return std::nullopt;
  return out;
}

// Adds the value that one alternative of an OR gives the subject of the list. False: it may have any there.
bool AddValueOf(const ExprPtr& alternative, Expr& list) {
  std::vector<ExprPtr> conjuncts;
  SplitConjuncts(alternative, conjuncts);
  for (const ExprPtr& e : conjuncts) {
    const auto found = AsAlternative(*e);
    if (!found || e->function != list.function || !SameExpr(*found->subject, *list.args[0])) continue;
    const auto is_same = [&](const ExprPtr& value) { return SameExpr(*value, *found->value); };
    if (std::none_of(list.args.begin() + 1, list.args.end(), is_same)) list.args.push_back(found->value);
    return true;
  }
  return false;
}

}  // namespace

std::vector<ExprPtr> ListsWithin(const Expr& expr) {
  std::vector<ExprPtr> lists;
  if (expr.kind != Expr::Kind::kOr) return lists;
  std::vector<ExprPtr> first;
  SplitConjuncts(expr.args[0], first);
  for (const ExprPtr& e : first) {
    const auto alternative = AsAlternative(*e);
    if (!alternative || alternative->subject->kind != Expr::Kind::kColumn) continue;
    auto list = std::make_shared<Expr>(*e);
    list->kind = Expr::Kind::kIn;
    list->args = {alternative->subject};
    list->guards = false;
    const auto gives_value = [&](const ExprPtr& arg) { return AddValueOf(arg, *list); };
    if (std::all_of(expr.args.begin(), expr.args.end(), gives_value)) lists.push_back(std::move(list));
  }
  return lists;
}

ExprPtr JoinAlternatives(const ExprPtr& expr) {
  if (!expr || expr->kind != Expr::Kind::kOr) return expr;
  std::vector<ExprPtr> joined;
  std::shared_ptr<Expr> list;  // the last of `joined`, while it may grow
  ExprPtr subject;             // of the last of `joined`, if it is an alternative
  for (const ExprPtr& arg : expr->args) {
    const auto next = AsAlternative(*arg);
    if (!next || !subject || joined.back()->function != arg->function || !SameExpr(*subject, *next->subject)) {
      subject = next ? next->subject : nullptr;
      list = nullptr;
      joined.push_back(arg);
      continue;
    }
    if (!list) {
      list = std::make_shared<Expr>(*arg);
      list->kind = Expr::Kind::kIn;
      list->args = {subject, AsAlternative(*joined.back())->value};
      joined.back() = list;
    }
    list->args.push_back(next->value);
  }
  if (joined.size() == expr->args.size()) return expr;
  if (joined.size() == 1) return joined[0];
  auto out = std::make_shared<Expr>(*expr);
  out->args = std::move(joined);
  return out;
}

}  // namespace orrery::sql::optimizer
