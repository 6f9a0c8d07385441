#include "sql/optimizer/columns.h"

#include <algorithm>

#include "orrery/sql/types/collation.h"

namespace orrery::sql::optimizer {
namespace {

// Adds the relation's reads of columns that it does not define to `out`, and returns those that it defines.
ColumnSet FindOuterReads(const Relation& relation, ColumnSet& out) {
  ColumnSet defined;
  const auto add = [&](const ColumnSet& reads) {
    for (const ColumnId id : reads)
      if (!defined.contains(id)) out.insert(id);
  };
  // A projection may pass an outer column on under the column's own id: what it gives is nothing that it may read. The
  // right side of a lateral join reads the left one.
  for (const auto& input : relation.inputs) {
    ColumnSet below;
    ColumnSet more = FindOuterReads(*input, below);
    add(below);
    if (more.size() > defined.size()) more.swap(defined);
    defined.merge(more);
  }
  ColumnSet own;
  VisitExprs(relation, [&](const ExprPtr& e) { AddReads(e, own); });
  add(own);
  if (relation.kind != Relation::Kind::kJoin)
    for (const auto& column : relation.columns) defined.insert(column.id);
  return defined;
}

}  // namespace

ColumnSet SubqueryReads(const ExprPtr& expr) {
  ColumnSet out;
  if (!expr) return out;
  if (expr->query) AddOuterReads(*expr->query, out);
  for (const auto& arg : expr->args) out.merge(SubqueryReads(arg));
  return out;
}

void AddAllReads(const Relation& relation, ColumnSet& out) {
  VisitExprs(relation, [&](const ExprPtr& e) { AddReads(e, out); });
  for (const ColumnId id : relation.on) out.insert(id);
  for (const auto& input : relation.inputs) {
    AddAllReads(*input, out);
    // Set operations match columns by position, and count rows by all of them; common tables are read by position too.
    if (relation.kind == Relation::Kind::kSetOp ||
        (relation.kind == Relation::Kind::kWith && input != relation.inputs[0])) {
      for (const auto& column : input->columns) out.insert(column.id);
    }
  }
}

void AddOuterReads(const Relation& relation, ColumnSet& out) { FindOuterReads(relation, out); }

void AddReads(const ExprPtr& expr, ColumnSet& out) {
  if (!expr) return;
  if (expr->kind == Expr::Kind::kColumn) out.insert(expr->column);
  for (const auto& arg : expr->args) AddReads(arg, out);
  if (expr->query) AddOuterReads(*expr->query, out);
}

ColumnSet Reads(const ExprPtr& expr) {
  ColumnSet out;
  AddReads(expr, out);
  return out;
}

ColumnSet Outputs(const Relation& relation) {
  ColumnSet out;
  for (const auto& column : relation.columns) out.insert(column.id);
  return out;
}

bool IsSteady(const ExprPtr& expr) {
  if (!expr) return true;
  if (expr->kind == Expr::Kind::kSubquery) {
    if (!expr->query) return false;
  } else if (OwnVolatility(*expr) == Volatility::kVolatile) {
    return false;
  }
  return std::all_of(expr->args.begin(), expr->args.end(), IsSteady);
}

const IndexExprs* ExprsOf(const Relation& scan, uint32_t index) {
  const auto exprs = std::find_if(scan.index_exprs.begin(), scan.index_exprs.end(),
                                  [&](const IndexExprs& e) { return e.index == index; });
  return exprs == scan.index_exprs.end() ? nullptr : &*exprs;
}

ExprPtr PredicateOf(const Relation& scan, uint32_t index) {
  const IndexExprs* const exprs = ExprsOf(scan, index);
  return exprs ? exprs->predicate : nullptr;
}

bool IsSubset(const ColumnSet& a, const ColumnSet& b) { return std::includes(b.begin(), b.end(), a.begin(), a.end()); }

bool Intersects(const ColumnSet& a, const ColumnSet& b) {
  return std::any_of(a.begin(), a.end(), [&](ColumnId id) { return b.contains(id); });
}

ExprPtr Substitute(const ExprPtr& expr, const Substitution& with) {
  if (!expr) return expr;
  if (expr->kind == Expr::Kind::kColumn) {
    const auto it = with.find(expr->column);
    return it == with.end() ? expr : it->second;
  }
  return MapChildren(expr, [&](const ExprPtr& child) { return Substitute(child, with); });
}

bool CanSubstitute(const ExprPtr& expr) { return !HasSubquery(*expr) && VolatilityOf(*expr) != Volatility::kVolatile; }

bool LacksCollation(const Expr& comparison) {
  return !comparison.args.empty() && CollationOfType(comparison.args[0]->type.oid) == kUnclearCollation;
}

}  // namespace orrery::sql::optimizer
