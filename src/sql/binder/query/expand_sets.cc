// Replaces calls of set-returning functions by the columns of kProjectSet nodes.
#include <algorithm>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "sql/binder/bind_context.h"
#include "sql/binder/query/query_binder.h"

namespace orrery::sql {

namespace {

// Collects the set-returning calls whose arguments contain no such call.
void CollectInnermost(const ExprPtr& expr, std::vector<ExprPtr>& out) {
  if (!expr) return;
  if (expr->kind != Expr::Kind::kSet ||
      std::any_of(expr->args.begin(), expr->args.end(), [](const ExprPtr& arg) { return HasSet(*arg); })) {
    for (const ExprPtr& arg : expr->args) CollectInnermost(arg, out);
    return;
  }
  const bool known = std::any_of(out.begin(), out.end(), [&](const ExprPtr& other) {
    return other == expr || (VolatilityOf(*expr) != Volatility::kVolatile && SameExpr(*other, *expr));
  });
  if (!known) out.push_back(expr);
}

}  // namespace

ExprPtr ReplaceSets(const ExprPtr& expr, const Expansions& known) {
  if (!expr || known.empty()) return expr;
  if (expr->kind == Expr::Kind::kSet) {
    for (const auto& [set, column] : known)
      if (set == expr) return column;
    for (const auto& [set, column] : known)
      if (SameExpr(*set, *expr)) return column;
  }
  return MapChildren(expr, [&](const ExprPtr& child) { return ReplaceSets(child, known); });
}

// Puts kProjectSet nodes over `relation` and their columns into `exprs`: one node for each depth of nesting, since
// functions of one depth advance together. `known` are those that lower nodes have computed already.
void QueryBinder::ExpandSets(RelationPtr& relation, std::span<ExprPtr* const> exprs, Expansions& known) {
  for (ExprPtr* const expr : exprs) *expr = ReplaceSets(*expr, known);
  while (true) {
    std::vector<ExprPtr> sets;
    for (ExprPtr* const expr : exprs) CollectInnermost(*expr, sets);
    if (sets.empty()) return;
    auto node = std::make_shared<Relation>();
    node->kind = Relation::Kind::kProjectSet;
    node->columns = relation->columns;
    Expansions here;
    for (const ExprPtr& set : sets) {
      SetCall& call = node->sets.emplace_back();
      call.kind = SetFunction(set->index);
      call.function_name = set->name;
      call.function = set->function;
      call.args = set->args;
      call.outputs = {{.id = context_.NewColumn(), .name = set->name, .type = set->type}};
      node->columns.push_back(call.outputs[0]);
      here.emplace_back(set, MakeColumn(call.outputs[0].id, set->type, set->name));
    }
    node->inputs = {std::move(relation)};
    relation = std::move(node);
    for (ExprPtr* const expr : exprs) *expr = ReplaceSets(*expr, here);
    known.insert(known.end(), here.begin(), here.end());
  }
}

// The only row of INSERT's VALUES is like a select list: set-returning functions expand it to several rows.
RelationPtr QueryBinder::ExpandRow(RelationPtr values) {
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = std::exchange(values->columns, {});
  project->exprs = std::exchange(values->rows[0], {});
  std::vector<ExprPtr*> exprs;
  for (ExprPtr& expr : project->exprs) exprs.push_back(&expr);
  Expansions known;
  ExpandSets(values, exprs, known);
  project->inputs = {std::move(values)};
  return project;
}

}  // namespace orrery::sql
