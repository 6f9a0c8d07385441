#include "sql/optimizer/rewrite/normalize.h"

#include <algorithm>
#include <memory>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "orrery/sql/binder/implication.h"
#include "sql/optimizer/constants.h"
#include "sql/optimizer/expression_growth.h"
#include "sql/optimizer/guards.h"
#include "sql/optimizer/keys.h"
#include "sql/optimizer/rewrite/conditions.h"
#include "sql/optimizer/rewrite/equivalences.h"
#include "sql/optimizer/rewrite/join_inputs.h"
#include "sql/optimizer/rewrite/outer_joins.h"
#include "sql/optimizer/rewrite/subquery_joins.h"
#include "sql/optimizer/rewrite/window_limits.h"

namespace orrery::sql::optimizer {
namespace {

RelationPtr Copy(const Relation& r) { return std::make_shared<Relation>(r); }

RelationPtr WithFilter(RelationPtr input, Conjuncts conjuncts) {
  if (conjuncts.empty()) return input;
  if (std::ranges::any_of(conjuncts, [](const ExprPtr& e) { return IsNeverTrue(*e); })) {
    if (RelationPtr nothing = NothingOf(*input)) return nothing;
  }
  auto filter = std::make_shared<Relation>();
  filter->kind = Relation::Kind::kFilter;
  filter->columns = input->columns;
  filter->inputs = {std::move(input)};
  filter->condition = CheapFirst(std::move(conjuncts));
  return filter;
}

// A rewritten condition guards if the one it was made of does.
ExprPtr SameGuard(const ExprPtr& made, const Expr& of) { return of.guards ? MakeGuard(made) : made; }

ColumnSet PartitionColumns(const Relation& window) {
  ColumnSet columns;
  for (const ExprPtr& e : window.exprs) {
    if (Plain(e)->kind == Expr::Kind::kColumn) columns.insert(Plain(e)->column);
  }
  return columns;
}

}  // namespace

// Conjuncts that stay above a relation. Subqueries become joins of the rows that passed the rest, if they can.
RelationPtr Normalizer::WithRest(const RelationPtr& input, Conjuncts conjuncts) {
  if (is_restricting_) return WithFilter(input, std::move(conjuncts));
  std::vector<SemiJoin> joins = ExtractSemiJoins(functions_, *input, conjuncts);
  RelationPtr out = WithFilter(input, std::move(conjuncts));
  for (SemiJoin& join : joins) {
    Conjuncts on = ConjunctsOf(Canonical(functions_, MakeAnd(std::move(join.on))));
    const RelationPtr joined = MakeJoin(join.type, out, Normalize(join.right), std::move(on));
    is_restricting_ = true;
    out = OrNothing(PushIntoOuterJoin(*joined, {}));
    is_restricting_ = false;
  }
  return out;
}

RelationPtr Normalizer::PushThroughProject(const Relation& r, Conjuncts conjuncts) {
  Substitution with;
  ColumnSet unmovable;
  ColumnSet computed;
  bool is_volatile = false;
  for (size_t i = 0; i < r.columns.size() && !conjuncts.empty(); ++i) {
    with[r.columns[i].id] = r.exprs[i];
    if (!CanSubstitute(r.exprs[i])) unmovable.insert(r.columns[i].id);
    if (!PassesThrough(r, i)) computed.insert(r.columns[i].id);
    is_volatile = is_volatile || !IsMovable(r.exprs[i]);
  }
  const Conjuncts movable = Extract(conjuncts, [&](const ExprPtr& e) {
    // PostgreSQL computes volatile outputs for all the rows that a subquery tests.
    if (is_volatile && Intersects(SubqueryReads(e), Outputs(r))) return false;
    return CanPushDown(e) && !Intersects(Reads(e), unmovable) && !WouldOutgrow(*e, with) &&
           !Intersects(SubqueryReads(e), computed);
  });
  Conjuncts below;
  for (const auto& e : movable) SplitConjuncts(SameGuard(Simplified(Substitute(e, with)), *e), below);
  auto copy = Copy(r);
  copy->inputs[0] = Push(r.inputs[0], std::move(below));
  if (!is_restricting_) copy->inputs[0] = AttachScalarJoins(*this, copy->inputs[0], copy->exprs);
  return WithRest(std::move(copy), std::move(conjuncts));
}

// What is not about the sets decides on the rows that they are made for.
RelationPtr Normalizer::PushThroughSets(const Relation& r, Conjuncts conjuncts) {
  auto copy = Copy(r);
  if (!r.inputs.empty()) {
    ColumnSet made;
    for (const SetCall& call : r.sets)
      for (const RelationColumn& output : call.outputs) made.insert(output.id);
    copy->inputs[0] =
        Push(r.inputs[0],
             Extract(conjuncts, [&](const ExprPtr& e) { return CanSubstitute(e) && !Intersects(Reads(e), made); }));
  }
  return WithRest(std::move(copy), std::move(conjuncts));
}

// DISTINCT and windows take rows together that are equal in `keys`: what is about those alone keeps all or none.
RelationPtr Normalizer::PushThroughGroups(const Relation& r, const ColumnSet& keys, Conjuncts conjuncts) {
  ColumnSet others = Outputs(r);
  for (const ColumnId key : keys) others.erase(key);
  auto copy = Copy(r);
  copy->inputs[0] =
      Push(r.inputs[0],
           Extract(conjuncts, [&](const ExprPtr& e) { return CanSubstitute(e) && !Intersects(Reads(e), others); }));
  if (r.kind == Relation::Kind::kWindow) copy = WithWindowLimit(copy, conjuncts);
  return WithRest(std::move(copy), std::move(conjuncts));
}

// Rows of either side that do not pass would not be in the result.
RelationPtr Normalizer::PushThroughSetOperation(const Relation& r, Conjuncts conjuncts) {
  const Conjuncts movable = Extract(conjuncts, [](const ExprPtr& e) { return CanSubstitute(e); });
  auto copy = Copy(r);
  for (auto& input : copy->inputs) {
    Substitution with;
    for (size_t i = 0; i < r.columns.size(); ++i) {
      const RelationColumn& column = input->columns[i];
      with[r.columns[i].id] = MakeColumn(column.id, column.type, column.name);
    }
    Conjuncts below;
    for (const auto& e : movable) below.push_back(Substitute(e, with));
    input = Push(input, std::move(below));
  }
  return WithRest(std::move(copy), std::move(conjuncts));
}

RelationPtr Normalizer::PushThroughAggregate(const Relation& r, Conjuncts conjuncts) {
  Substitution with;
  ColumnSet groups;
  for (size_t i = 0; i < r.exprs.size(); ++i) {
    if (!CanSubstitute(r.exprs[i])) continue;
    with[r.columns[i].id] = r.exprs[i];
    groups.insert(r.columns[i].id);
  }
  const ColumnSet outputs = Outputs(r);
  // Only about groups: a group's rows all pass or all fail. Without groups there is one row even of nothing.
  const Conjuncts movable = Extract(conjuncts, [&](const ExprPtr& e) {
    if (r.exprs.empty() || !r.grouping_sets.empty() || !CanSubstitute(e)) return false;
    ColumnSet local;
    for (const ColumnId id : Reads(e)) {
      if (outputs.contains(id)) local.insert(id);
    }
    return !local.empty() && IsSubset(local, groups) && !WouldOutgrow(*e, with);
  });
  Conjuncts below;
  for (const auto& e : movable) below.push_back(Substitute(e, with));
  auto copy = Copy(r);
  copy->inputs[0] = Push(r.inputs[0], std::move(below));
  return WithRest(std::move(copy), std::move(conjuncts));
}

void Normalizer::AddImplied(const Expr& condition, const ColumnSet& columns, Conjuncts& to) const {
  if (!is_restricting_) SplitConjuncts(Canonical(functions_, ImpliedFor(condition, columns)), to);
}

RelationPtr Normalizer::PushIntoOuterJoin(const Relation& r, Conjuncts conjuncts) {
  auto copy = Copy(r);
  if (!copy->lateral) {
    copy->join = ReducedJoin(r, conjuncts);
    if (copy->join == JoinType::kInner) return PushIntoInnerJoin(*copy, std::move(conjuncts));
  }
  if (copy->join == JoinType::kRight && !copy->lateral) {
    copy->join = JoinType::kLeft;
    std::swap(copy->inputs[0], copy->inputs[1]);
  }
  if (copy->join == JoinType::kFull || copy->join == JoinType::kRight) return StopAt(*copy, std::move(conjuncts));
  const ColumnSet left = Outputs(*copy->inputs[0]);
  const ColumnSet right = Outputs(*copy->inputs[1]);
  const auto is_of_left = [&](const ExprPtr& e) { return CanPushDown(e) && !Intersects(Reads(e), right); };
  const auto is_of_right = [&](const ExprPtr& e) { return CanPushDown(e) && !Intersects(Reads(e), left); };
  Conjuncts on = ConjunctsOf(copy->condition);
  Conjuncts to_left = Extract(conjuncts, is_of_left);
  for (const ExprPtr& e : conjuncts) AddImplied(*e, left, to_left);
  if (copy->join == JoinType::kSemi) {
    const auto cannot_fail = [&](const ExprPtr& e) { return is_of_left(e) && IsLeakproof(*e); };
    to_left = Concatenated(std::move(to_left), Extract(on, cannot_fail));
    Conjuncts implied =
        copy->lateral ? Conjuncts() : PropagateValues(functions_, copy->inputs, Concatenated(on, to_left));
    to_left = Concatenated(std::move(to_left), Extract(implied, cannot_fail));
  }
  copy->inputs[0] = Push(copy->inputs[0], to_left);
  Conjuncts to_right;
  if (!copy->lateral) {
    Conjuncts implied = PropagateValues(functions_, copy->inputs, Concatenated(on, to_left));
    to_right = Concatenated(Extract(on, is_of_right), Extract(implied, is_of_right));
    for (const ExprPtr& e : on) AddImplied(*e, right, to_right);
  }
  copy->condition = CheapFirst(std::move(on));
  copy->inputs[1] = Push(copy->inputs[1], std::move(to_right));
  return WithRest(std::move(copy), std::move(conjuncts));
}

RelationPtr Normalizer::PushIntoInnerJoin(const Relation& r, Conjuncts conjuncts) {
  JoinInputs tree = TakeApart(r, std::move(conjuncts));
  Conjuncts pinned = Extract(tree.conjuncts, [](const ExprPtr& e) { return !CanPushDown(e); });
  std::unordered_map<ColumnId, size_t> owners;
  for (size_t i = 0; i < tree.relations.size(); ++i)
    for (const RelationColumn& column : tree.relations[i]->columns) owners.emplace(column.id, i);
  std::vector<Conjuncts> own(tree.relations.size());
  Conjuncts between;
  for (const ExprPtr& e : Concatenated(tree.conjuncts, PropagateValues(functions_, tree.relations, tree.conjuncts))) {
    std::set<size_t> inputs;
    for (const ColumnId id : Reads(e))
      if (const auto owner = owners.find(id); owner != owners.end()) inputs.insert(owner->second);
    if (inputs.size() <= 1) {
      own[inputs.empty() ? 0 : *inputs.begin()].push_back(e);
      continue;
    }
    (HasSubquery(*e) ? pinned : between).push_back(e);  // the former may become semi joins
    for (const size_t i : inputs) {
      if (e->kind == Expr::Kind::kOr) AddImplied(*e, Outputs(*tree.relations[i]), own[i]);
      // A join by a column makes an index WHERE column IS NOT NULL usable.
      for (const IndexExprs& index : tree.relations[i]->index_exprs)
        if (index.predicate && IsLeakproof(*index.predicate) && Implies({e}, index.predicate) &&
            IsSubset(Reads(index.predicate), Reads(e)) && !Implies(own[i], index.predicate))
          SplitConjuncts(index.predicate, own[i]);
    }
  }
  for (size_t i = 0; i < own.size(); ++i) tree.relations[i] = Push(tree.relations[i], std::move(own[i]));
  tree.conjuncts = std::move(between);
  const RelationPtr joined = WithRest(PutTogether(tree), std::move(pinned));
  RelationPtr out = WithColumnsOf(r, joined, tree.computed);
  if (out != joined && !is_restricting_) out->inputs[0] = AttachScalarJoins(*this, joined, out->exprs);
  return out;
}

// Nodes that conjuncts do not pass: their inputs are rewritten by themselves.
RelationPtr Normalizer::StopAt(const Relation& r, Conjuncts conjuncts) {
  auto copy = Copy(r);
  for (auto& input : copy->inputs) input = Push(input, {});
  return WithRest(std::move(copy), std::move(conjuncts));
}

// A security barrier is a limit that removes no rows. Leakproof conditions pass it, so that keys can find the rows.
RelationPtr Normalizer::PushThroughLimit(const Relation& r, Conjuncts conjuncts) {
  if (!r.offset || !r.offset->guards) return StopAt(r, std::move(conjuncts));
  auto copy = Copy(r);
  copy->inputs[0] = Push(r.inputs[0], Extract(conjuncts, [&](const ExprPtr& e) { return IsLeakproofIn(r, e); }));
  return WithRest(std::move(copy), std::move(conjuncts));
}

RelationPtr Normalizer::PushThroughFilter(const Relation& r, Conjuncts conjuncts) {
  Conjuncts own = ConjunctsOf(r.condition);
  // Outer guards wait too: a barrier view's owner is not trusted with the rows that a policy below it hides.
  const Conjuncts late =
      HasGuard(own) ? Extract(conjuncts, [](const ExprPtr& e) { return !IsLeakproof(*e); }) : Conjuncts();
  // The inner ones first: they may guard the outer ones.
  return WithRest(Push(r.inputs[0], Concatenated(std::move(own), conjuncts)), late);
}

RelationPtr Normalizer::PushInto(const RelationPtr& r, Conjuncts conjuncts) {
  switch (r->kind) {
    case Relation::Kind::kScan:
      if (!is_restricting_) parameters_.AddPredicates(*r, conjuncts);
      return WithRest(r, std::move(conjuncts));
    case Relation::Kind::kFilter: return PushThroughFilter(*r, std::move(conjuncts));
    case Relation::Kind::kProject: return PushThroughProject(*r, std::move(conjuncts));
    case Relation::Kind::kAggregate: return PushThroughAggregate(*r, std::move(conjuncts));
    case Relation::Kind::kDistinct:
      return PushThroughGroups(*r, ColumnSet(r->on.begin(), r->on.end()), std::move(conjuncts));
    case Relation::Kind::kWindow: return PushThroughGroups(*r, PartitionColumns(*r), std::move(conjuncts));
    case Relation::Kind::kSetOp: return PushThroughSetOperation(*r, std::move(conjuncts));
    case Relation::Kind::kProjectSet: return PushThroughSets(*r, std::move(conjuncts));
    case Relation::Kind::kJoin:
      return IsInnerJoin(*r) ? PushIntoInnerJoin(*r, std::move(conjuncts))
                             : PushIntoOuterJoin(*r, std::move(conjuncts));
    case Relation::Kind::kLimit: return PushThroughLimit(*r, std::move(conjuncts));
    case Relation::Kind::kWith:
    case Relation::Kind::kLock:
    case Relation::Kind::kSort: {
      auto copy = Copy(*r);
      for (RelationPtr& input : copy->inputs) input = Push(input, std::exchange(conjuncts, {}));
      return copy;
    }
    default: return StopAt(*r, std::move(conjuncts));
  }
}

RelationPtr Normalizer::Push(const RelationPtr& r, Conjuncts conjuncts) {
  if (is_restricting_ && conjuncts.empty()) return r;
  return OrNothing(PushInto(r, std::move(conjuncts)));
}

// The predicates of partial indexes get the same form, so that they still match.
RelationPtr Normalizer::WithCanonicalConditions(const RelationPtr& r) {
  RelationPtr out = r;
  const auto changed = [&]() -> Relation& {
    if (out == r) out = Copy(*r);
    return *out;
  };
  const ExprPtr condition = parameters_.WithoutOptions(Canonical(functions_, r->condition));
  if (condition != r->condition) changed().condition = condition;
  for (size_t i = 0; i < r->index_exprs.size(); ++i) {
    const ExprPtr predicate = Canonical(functions_, r->index_exprs[i].predicate);
    if (predicate != r->index_exprs[i].predicate) changed().index_exprs[i].predicate = predicate;
  }
  if (r->members) {
    std::vector<RelationPtr> members = *r->members;
    for (RelationPtr& member : members) member = WithCanonicalConditions(member);
    changed().members = std::make_shared<const std::vector<RelationPtr>>(std::move(members));
  }
  for (size_t i = 0; i < r->inputs.size(); ++i) {
    const RelationPtr input = WithCanonicalConditions(r->inputs[i]);
    if (input != r->inputs[i]) changed().inputs[i] = input;
  }
  return out;
}

RelationPtr Normalizer::Normalize(const RelationPtr& root) {
  return Push(ReduceOuterJoins(WithCanonicalConditions(WithoutConstants(root))), {});
}

RelationPtr Normalizer::Restrict(const RelationPtr& normalized, Conjuncts conjuncts) {
  const bool before = std::exchange(is_restricting_, true);
  RelationPtr restricted = Push(normalized, std::move(conjuncts));
  is_restricting_ = before;
  return restricted;
}

}  // namespace orrery::sql::optimizer
