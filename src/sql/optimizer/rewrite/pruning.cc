#include "sql/optimizer/rewrite/pruning.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "sql/optimizer/properties.h"

namespace orrery::sql::optimizer {
namespace {

template <class T>
void KeepMarked(std::vector<T>& values, const std::vector<bool>& marks) {
  std::vector<T> kept;
  for (size_t i = 0; i < values.size(); ++i)
    if (marks[i]) kept.push_back(std::move(values[i]));
  values = std::move(kept);
}

bool IsUnusedJoin(const Relation& r, const ColumnSet& required) {
  if (r.kind != Relation::Kind::kJoin || r.join != JoinType::kLeft) return false;
  const Relation& right = *r.inputs[1];
  return !Intersects(Outputs(right), required) && IsMovable(r.condition) && !HasSideEffects(right) &&
         MatchesAtMostOnce(right, ConjunctsOf(r.condition));
}

// Removes the unread columns that the node itself produces.
void PruneOwnColumns(Relation& r, const ColumnSet& required) {
  std::vector<bool> keep;
  for (const RelationColumn& column : r.columns) keep.push_back(required.contains(column.id));
  if (r.kind == Relation::Kind::kScan && r.lock.strength == RowLock::kNone && !r.table->virtual_table) {
    for (size_t i = 0; i < keep.size(); ++i) keep[i] = keep[i] || r.table->KeyPosition(r.ordinals[i]) >= 0;
    KeepMarked(r.ordinals, keep);
  } else if (r.kind == Relation::Kind::kProject) {
    for (size_t i = 0; i < keep.size(); ++i) keep[i] = keep[i] || !IsMovable(r.exprs[i]);
    KeepMarked(r.exprs, keep);
  } else if (r.kind == Relation::Kind::kSetOp && r.set_operation == SetOperation::kUnion && r.set_all) {
    if (std::ranges::find(keep, false) == keep.end()) return;
    for (RelationPtr& input : r.inputs) {
      input = Above(Relation::Kind::kProject, input);
      KeepMarked(input->columns, keep);
      for (const RelationColumn& column : input->columns) input->exprs.push_back(ColumnOf(column));
    }
  } else {
    return;
  }
  KeepMarked(r.columns, keep);
}

}  // namespace

RelationPtr Pruned(const RelationPtr& relation, const ColumnSet& required) {
  using Kind = Relation::Kind;
  if (IsUnusedJoin(*relation, required)) return Pruned(relation->inputs[0], required);
  if (relation->inputs.empty() && relation->kind != Kind::kScan) return relation;
  const auto out = std::make_shared<Relation>(*relation);
  PruneOwnColumns(*out, required);
  const bool has_own_columns =
      out->kind == Kind::kProject || out->kind == Kind::kAggregate || out->kind == Kind::kSetOp;
  ColumnSet below = has_own_columns ? ColumnSet() : required;
  VisitExprs(*out, [&](const ExprPtr& e) { AddReads(e, below); });
  ColumnSet removed;
  for (size_t i = out->inputs.size(); i-- > 0;) {
    RelationPtr& input = out->inputs[i];
    const bool reads_all =
        out->kind == Kind::kSetOp || out->kind == Kind::kDistinct || (out->kind == Kind::kWith && i > 0);
    ColumnSet before = Outputs(*input);
    input = Pruned(input, reads_all ? before : below);
    for (const RelationColumn& column : input->columns) before.erase(column.id);
    removed.merge(before);
    if (out->lateral && i == 1) AddOuterReads(*input, below);
  }
  if (!has_own_columns) std::erase_if(out->columns, [&](const RelationColumn& c) { return removed.contains(c.id); });
  return out;
}

}  // namespace orrery::sql::optimizer
