#include "sql/optimizer/rewrite/join_inputs.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "orrery/sql/binder/user_code.h"
#include "sql/optimizer/constants.h"
#include "sql/optimizer/expression_growth.h"
#include "sql/optimizer/guards.h"
#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {
namespace {

using NodeKind = Relation::Kind;

bool IsSteadyCondition(const ExprPtr& e) { return VolatilityOf(*e) != Volatility::kVolatile; }

bool IsColumnItself(const RelationColumn& column, const Expr& e) {
  return e.kind == Expr::Kind::kColumn && e.column == column.id;
}

class Taker {
 public:
  explicit Taker(std::vector<ExprPtr> above) : size_(ExpressionSize::OfLargest(above)) {
    for (const ExprPtr& e : above) Keep(e);
    out_.conjuncts = std::move(above);
  }

  void Take(const RelationPtr& r, std::vector<RelationPtr>& into) {
    if (IsInnerJoin(*r)) return TakeJoin(*r, into);
    if (r->kind == NodeKind::kFilter && MayOpen(*r)) {
      Keep(r->condition);
      Take(r->inputs[0], into);
      SplitConjuncts(r->condition, out_.conjuncts);
    } else if (r->kind == NodeKind::kProject && MayOpen(*r)) {
      for (size_t i = 0; i < r->columns.size(); ++i) {
        if (IsColumnItself(r->columns[i], *r->exprs[i])) continue;
        computed_.emplace_back(r->columns[i].id, r->exprs[i]);
        AddReads(r->exprs[i], HasSubquery(*r->exprs[i]) ? kept_ : read_);
      }
      const ExpressionSize above = std::exchange(size_, size_.With(ExpressionSize::OfLargest(r->exprs)));
      Take(r->inputs[0], into);
      size_ = above;
    } else {
      into.push_back(r);
    }
  }
  void TakeJoin(const Relation& r, std::vector<RelationPtr>& into) {
    Keep(r.condition);
    if (r.lateral) AddOuterReads(*r.inputs[1], kept_);
    out_.has_lateral |= r.lateral;
    Take(r.inputs[0], into);
    Take(r.inputs[1], into);
    SplitConjuncts(r.condition, out_.conjuncts);
  }

  std::vector<RelationPtr>& relations() { return out_.relations; }
  JoinInputs Finish() {
    Resolve();
    return std::move(out_);
  }

 private:
  // Columns that subqueries of a condition read stay columns: nothing is put in their place there.
  void Keep(const ExprPtr& condition) {
    kept_.merge(SubqueryReads(condition));
    if (condition) AddReads(condition, read_);
  }

  // Whether what the node does can as well be done above the joins.
  bool MayOpen(const Relation& r) const {
    const Relation& input = *r.inputs[0];
    if (r.kind == NodeKind::kFilter) {
      if (IsInnerJoin(input)) return true;
      std::vector<ExprPtr> conjuncts;
      SplitConjuncts(r.condition, conjuncts);
      return input.kind == NodeKind::kProject && !HasGuard(conjuncts) &&
             std::ranges::all_of(conjuncts, IsSteadyCondition) && MayOpen(input);
    }
    if (input.kind != NodeKind::kScan && input.kind != NodeKind::kJoin && input.kind != NodeKind::kFilter &&
        input.kind != NodeKind::kProject)
      return false;
    for (size_t i = 0; i < r.columns.size(); ++i) {
      if (IsColumnItself(r.columns[i], *r.exprs[i])) continue;
      // A subquery must not be copied, but one that only the result needs can wait for the rows that the joins keep.
      const bool can_wait = !read_.contains(r.columns[i].id) && IsMovable(r.exprs[i]);
      if (!(can_wait || CanSubstitute(r.exprs[i])) || kept_.contains(r.columns[i].id)) return false;
      if (size_.IsLarge() && !r.exprs[i]->args.empty()) return false;
    }
    return true;
  }

  // Puts expressions over the relations in the place of columns that subselects have computed.
  void Resolve() {
    // A subselect's columns are made of those of the ones within it, which came later.
    for (auto column = computed_.rbegin(); column != computed_.rend(); ++column)
      if (!out_.computed.contains(column->first))
        out_.computed[column->first] = Substitute(column->second, out_.computed);
    for (auto& [id, expr] : out_.computed) expr = Substitute(expr, out_.computed);
    if (out_.computed.empty()) return;
    for (ExprPtr& e : out_.conjuncts) e = Substitute(e, out_.computed);
  }

  JoinInputs out_;
  std::vector<std::pair<ColumnId, ExprPtr>> computed_;  // from outside to inside
  ColumnSet kept_;
  ColumnSet read_;       // by the conditions and opened projections above the present node
  ExpressionSize size_;  // that the projections opened above the present node give a condition or column
};

}  // namespace

bool IsInnerJoin(const Relation& r) {
  return r.kind == NodeKind::kJoin && r.join == JoinType::kInner &&
         (!r.lateral || !HasSideEffectsInJoins(*r.inputs[1]));
}

JoinInputs TakeApart(const Relation& join, std::vector<ExprPtr> above) {
  Taker taker(std::move(above));
  taker.TakeJoin(join, taker.relations());
  return taker.Finish();
}

RelationPtr WithColumnsOf(const Relation& join, RelationPtr made, const Substitution& computed) {
  const auto is_computed = [&](const RelationColumn& column) { return computed.contains(column.id); };
  if (std::ranges::none_of(join.columns, is_computed)) return made;
  auto project = std::make_shared<Relation>();
  project->kind = NodeKind::kProject;
  project->columns = join.columns;
  for (const RelationColumn& column : join.columns) {
    const ExprPtr plain = MakeColumn(column.id, column.type, column.name);
    project->exprs.push_back(is_computed(column) ? computed.at(column.id) : plain);
  }
  project->inputs = {std::move(made)};
  return project;
}

RelationPtr PutTogether(const JoinInputs& inputs) {
  std::unordered_map<ColumnId, size_t> owners;
  for (size_t i = 0; i < inputs.relations.size(); ++i)
    for (const RelationColumn& column : inputs.relations[i]->columns) owners.emplace(column.id, i);
  std::vector<std::pair<ExprPtr, std::set<size_t>>> waiting;  // each with the inputs that it lacks
  for (const ExprPtr& e : inputs.conjuncts) {
    auto& lacks = waiting.emplace_back(e, std::set<size_t>()).second;
    for (const ColumnId id : Reads(e))
      if (const auto owner = owners.find(id); owner != owners.end() && owner->second != 0) lacks.insert(owner->second);
  }
  std::set<size_t> rest;
  for (size_t i = 1; i < inputs.relations.size(); ++i) rest.insert(i);
  RelationPtr joined = inputs.relations[0];
  while (!rest.empty()) {
    size_t next = SIZE_MAX;
    for (const auto& [e, lacks] : waiting)
      if (lacks.size() == 1) next = std::min(next, *lacks.begin());
    if (next == SIZE_MAX || inputs.has_lateral) next = *rest.begin();
    rest.erase(next);
    Conjuncts on;
    for (auto& [e, lacks] : waiting)
      if (lacks.erase(next) > 0 && lacks.empty()) on.push_back(e);
    ColumnSet outer;
    if (inputs.has_lateral) AddOuterReads(*inputs.relations[next], outer);
    const bool is_lateral = !outer.empty() && Intersects(outer, Outputs(*joined));
    joined = MakeJoin(JoinType::kInner, std::move(joined), inputs.relations[next], std::move(on));
    joined->lateral = is_lateral;
    joined = OrNothing(std::move(joined));
  }
  return joined;
}

}  // namespace orrery::sql::optimizer
