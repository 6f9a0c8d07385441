#include "sql/optimizer/rewrite/normalize.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <iterator>
#include <unordered_map>

#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/record.h"
#include "sql/optimizer/alternatives.h"
#include "sql/optimizer/columns.h"
#include "sql/optimizer/constants.h"
#include "sql/optimizer/cost/selectivity.h"
#include "sql/optimizer/expression_growth.h"
#include "sql/optimizer/given_keys.h"
#include "sql/optimizer/guards.h"
#include "sql/optimizer/keys.h"
#include "sql/optimizer/rewrite/join_inputs.h"
#include "sql/optimizer/rewrite/outer_joins.h"
#include "sql/optimizer/rewrite/subquery_joins.h"
#include "sql/optimizer/virtual_keys.h"
#include "sql/optimizer/whole_catalogs.h"

namespace orrery::sql::optimizer {
namespace {

RelationPtr Copy(const Relation& r) { return std::make_shared<Relation>(r); }

// What PostgreSQL has no function for: to make a row or an array, and to take one apart.
bool IsMadeOfParts(const Expr& e) {
  const Function* const free[] = {&RecordConstructor(), &WholeRow(),       &RecordField(),
                                  &ArrayConstructor(),  &ArraySubscript(), &ArraySlice()};
  return std::find(std::begin(free), std::end(free), e.function) != std::end(free);
}

// How many functions are called for a row, roughly: PostgreSQL tests what is cheap first, and relies on it.
double CostOf(const Expr& e) {
  double cost = 0;
  switch (e.kind) {
    case Expr::Kind::kFunction: cost = IsMadeOfParts(e) ? 0 : 1; break;
    case Expr::Kind::kDistinct:
    case Expr::Kind::kGreatest:
    case Expr::Kind::kLeast:
    case Expr::Kind::kNullIf: cost = 1; break;
    case Expr::Kind::kCast:
      cost = e.cast->method == CastPath::Method::kText ? 2 : e.cast->method != CastPath::Method::kRelabel;
      break;
    case Expr::Kind::kIn: cost = 0.5 * double(e.args.size() - 1); break;
    case Expr::Kind::kAnyArray: cost = 5; break;
    case Expr::Kind::kSubquery: cost = 1000; break;
    default: break;
  }
  for (const ExprPtr& arg : e.args) cost += arg ? CostOf(*arg) : 0;
  return cost;
}

ExprPtr CheapFirst(Conjuncts conjuncts) {
  std::stable_sort(conjuncts.begin(), conjuncts.end(),
                   [](const ExprPtr& a, const ExprPtr& b) { return CostOf(*a) < CostOf(*b); });
  return MakeAnd(std::move(conjuncts));
}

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

// Takes those conjuncts out of `from` that satisfy `test`.
template <class Test>
Conjuncts Take(Conjuncts& from, Test&& test) {
  Conjuncts taken;
  std::erase_if(from, [&](const ExprPtr& e) {
    if (!test(e)) return false;
    taken.push_back(e);
    return true;
  });
  return taken;
}

// Conjuncts that stay above a relation. Subqueries become joins of the rows that passed the rest, if they can.
RelationPtr WithRest(const RelationPtr& input, Conjuncts conjuncts) {
  Conjuncts subqueries = Take(conjuncts, [](const ExprPtr& e) { return HasSubquery(*e); });
  if (subqueries.empty()) return WithFilter(input, std::move(conjuncts));
  const size_t asked = subqueries.size();
  RelationPtr joined = AttachSemiJoins(WithFilter(input, conjuncts), subqueries);
  if (subqueries.size() < asked) return WithFilter(std::move(joined), std::move(subqueries));
  conjuncts.insert(conjuncts.end(), subqueries.begin(), subqueries.end());
  return WithFilter(input, std::move(conjuncts));
}

// A rewritten condition guards if the one it was made of does.
ExprPtr SameGuard(const ExprPtr& made, const Expr& of) { return of.guards ? MakeGuard(made) : made; }

bool Movable(const ExprPtr& e) { return VolatilityOf(*e) != Volatility::kVolatile; }

RelationPtr Push(const RelationPtr& r, Conjuncts conjuncts);

// Conjuncts above a projection, rewritten to what lies below it.
RelationPtr PushThroughProject(const Relation& r, Conjuncts conjuncts) {
  Substitution with;
  ColumnSet unmovable;
  for (size_t i = 0; i < r.columns.size(); ++i) {
    with[r.columns[i].id] = r.exprs[i];
    if (!CanSubstitute(r.exprs[i])) unmovable.insert(r.columns[i].id);
  }
  const Conjuncts movable = Take(conjuncts, [&](const ExprPtr& e) {
    if (!Movable(e) || Intersects(Reads(e), unmovable) || WouldOutgrow(*e, with)) return false;
    // A subquery's columns are not substituted: it may only read what the projection passes through as it is.
    if (!HasSubquery(*e)) return true;
    return !Intersects(Reads(e), Outputs(r));
  });
  Conjuncts below;
  for (const auto& e : movable) SplitConjuncts(SameGuard(Simplified(Substitute(e, with)), *e), below);
  auto copy = Copy(r);
  copy->inputs[0] = AttachScalarJoins(Push(r.inputs[0], std::move(below)), copy->exprs);
  return WithRest(std::move(copy), std::move(conjuncts));
}

// What is not about the sets decides on the rows that they are made for.
RelationPtr PushThroughSets(const Relation& r, Conjuncts conjuncts) {
  auto copy = Copy(r);
  if (!r.inputs.empty()) {
    ColumnSet made;
    for (const SetCall& call : r.sets)
      for (const RelationColumn& output : call.outputs) made.insert(output.id);
    copy->inputs[0] = Push(r.inputs[0], Take(conjuncts, [&](const ExprPtr& e) {
                             return Movable(e) && !HasSubquery(*e) && !Intersects(Reads(e), made);
                           }));
  }
  return WithRest(std::move(copy), std::move(conjuncts));
}

// DISTINCT and windows take rows together that are equal in `keys`: what is about those alone keeps all or none.
RelationPtr PushThroughGroups(const Relation& r, const ColumnSet& keys, Conjuncts conjuncts) {
  ColumnSet others = Outputs(r);
  for (const ColumnId key : keys) others.erase(key);
  auto copy = Copy(r);
  copy->inputs[0] = Push(r.inputs[0], Take(conjuncts, [&](const ExprPtr& e) {
                           return Movable(e) && !HasSubquery(*e) && !Intersects(Reads(e), others);
                         }));
  return WithRest(std::move(copy), std::move(conjuncts));
}

ColumnSet PartitionColumns(const Relation& window) {
  ColumnSet columns;
  for (const ExprPtr& e : window.exprs) {
    if (e->kind == Expr::Kind::kColumn) columns.insert(e->column);
  }
  return columns;
}

// Rows of either side that do not pass would not be in the result.
RelationPtr PushThroughSetOperation(const Relation& r, Conjuncts conjuncts) {
  const Conjuncts movable = Take(conjuncts, [](const ExprPtr& e) { return Movable(e) && !HasSubquery(*e); });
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

RelationPtr PushThroughAggregate(const Relation& r, Conjuncts conjuncts) {
  Substitution with;
  ColumnSet groups;
  for (size_t i = 0; i < r.exprs.size(); ++i) {
    if (!CanSubstitute(r.exprs[i])) continue;
    with[r.columns[i].id] = r.exprs[i];
    groups.insert(r.columns[i].id);
  }
  const ColumnSet outputs = Outputs(r);
  // Only about groups: a group's rows all pass or all fail. Without groups there is one row even of nothing.
  const Conjuncts movable = Take(conjuncts, [&](const ExprPtr& e) {
    if (r.exprs.empty() || !r.grouping_sets.empty() || !Movable(e) || HasSubquery(*e)) return false;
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

bool IsEquality(const Expr& e) {
  return e.kind == Expr::Kind::kFunction && e.op && e.op->name == "=" && e.args.size() == 2;
}

// ---- joins -------------------------------------------------------------------------------------------------

RelationPtr MakeInnerJoin(RelationPtr left, RelationPtr right, Conjuncts conjuncts) {
  auto join = std::make_shared<Relation>();
  join->kind = Relation::Kind::kJoin;
  join->join = JoinType::kInner;
  join->columns = left->columns;
  join->columns.insert(join->columns.end(), right->columns.begin(), right->columns.end());
  join->inputs = {std::move(left), std::move(right)};
  join->condition = conjuncts.empty() ? nullptr : CheapFirst(std::move(conjuncts));
  return join;
}

// An input of a tree of inner joins, and what choosing among them looks at again and again.
struct JoinInput {
  RelationPtr relation;
  ColumnSet columns;
  ColumnSet needs = {};  // of other inputs: it is made for each of their rows
  double rows = 0;
  bool is_whole = false;  // ReadsWholeCatalog
};
struct JoinCondition {
  ExprPtr expr;
  ColumnSet reads;
  bool equality = false;
};

// Whether an equality connects the input with the columns there are already.
bool IsConnected(const JoinInput& input, const ColumnSet& have, const std::vector<JoinCondition>& conditions) {
  return std::any_of(conditions.begin(), conditions.end(), [&](const JoinCondition& c) {
    return c.equality && Intersects(c.reads, input.columns) && Intersects(c.reads, have) &&
           std::all_of(c.reads.begin(), c.reads.end(),
                       [&](ColumnId id) { return have.contains(id) || input.columns.contains(id); });
  });
}

// How many rows there are once the input is joined to what there is, and whether to prefer it for that.
struct JoinStep {
  double rows = 0;
  double score = 0;
};
JoinStep StepTo(const JoinInput& input, const Relation& joined, double rows, const ColumnSet& have,
                const std::vector<JoinCondition>& conditions, bool is_known) {
  constexpr double kOfAllPairs = 1e6;
  constexpr double kWholeCatalog = 1000;
  constexpr double kPassesMore = 0.3;  // a guess: of rows that are joined already, those that another condition leaves
  const bool is_lateral = !input.needs.empty();
  const bool is_connected = is_lateral || IsConnected(input, have, conditions);
  const double worst = is_connected && !is_lateral ? std::max(rows, input.rows) : rows * input.rows;
  Conjuncts between;
  for (const JoinCondition& c : conditions) {
    const bool is_now = std::all_of(c.reads.begin(), c.reads.end(),
                                    [&](ColumnId id) { return have.contains(id) || input.columns.contains(id); });
    if (is_now) between.push_back(c.expr);
  }
  if (!is_known) {
    const bool has_more = between.size() > (is_connected ? 1 : 0);
    const bool is_whole = input.is_whole && !FindsByJoin(*input.relation, between, have);
    return {worst, input.rows * (has_more ? kPassesMore : 1) * (is_connected ? 1 : kOfAllPairs) *
                       (is_whole ? kWholeCatalog : 1)};
  }
  const auto part = PartOfPairs(joined, *input.relation, between);
  const double after = part ? std::max(1.0, rows * input.rows * *part) : worst;
  return {after, after * (is_connected ? 1 : kOfAllPairs)};
}

// Whether no equality compares the input with another one.
bool IsApart(const ColumnSet& input, const ColumnSet& all, const Conjuncts& conjuncts) {
  return std::ranges::none_of(conjuncts, [&](const ExprPtr& e) {
    const ColumnSet reads = Reads(e);
    return IsEquality(*e) && Intersects(reads, input) &&
           std::ranges::any_of(reads, [&](ColumnId id) { return all.contains(id) && !input.contains(id); });
  });
}

// What only concerns one input. Conditions on columns of outer queries stay above the join, which is made once and then
// looked up for each of their rows; but not if it would be made of all pairs, or finds rows of a system catalog.
Conjuncts TakeOwn(Conjuncts& conjuncts, const Relation& relation, const ColumnSet& input, const ColumnSet& all) {
  const bool is_apart = input.size() < all.size() && IsApart(input, all, conjuncts);
  return Take(conjuncts, [&](const ExprPtr& e) {
    const ColumnSet reads = Reads(e);
    if (!Movable(e)) return false;
    if (IsSubset(reads, input)) return true;
    const bool is_own = !HasSubquery(*e) && Intersects(reads, input) && std::ranges::none_of(reads, [&](ColumnId id) {
      return all.contains(id) && !input.contains(id);
    });
    return is_own && (is_apart || FindsBy(relation, *e, all));
  });
}

// Whether joins that begin with the input never have to pair rows that nothing connects. Other inputs may be connected by
// one alone that is made of rows.
bool LeadsToAll(size_t first, const std::vector<JoinInput>& inputs, const std::vector<JoinCondition>& conditions) {
  ColumnSet have = inputs[first].columns;
  std::vector<bool> is_joined(inputs.size());
  is_joined[first] = true;
  for (bool goes_on = true; goes_on;) {
    goes_on = false;
    for (size_t i = 0; i < inputs.size(); ++i) {
      const JoinInput& input = inputs[i];
      if (is_joined[i] || !IsSubset(input.needs, have)) continue;
      if (input.needs.empty() && !IsConnected(input, have, conditions)) continue;
      is_joined[i] = goes_on = true;
      have.insert(input.columns.begin(), input.columns.end());
    }
  }
  return std::ranges::all_of(is_joined, std::identity());
}

// The smallest that can be made by itself, and without reading a system catalog whole.
size_t FirstOf(const std::vector<JoinInput>& inputs, const std::vector<JoinCondition>& conditions) {
  const bool has_lateral = std::ranges::any_of(inputs, [](const JoinInput& input) { return !input.needs.empty(); });
  std::optional<size_t> best;
  const auto size = [&](size_t i) { return std::pair(inputs[i].is_whole, inputs[i].rows); };
  for (const bool leads_to_all : {true, false}) {
    for (size_t i = 0; i < inputs.size() && (!best || leads_to_all); ++i) {
      if (!inputs[i].needs.empty() || (best && size(i) >= size(*best))) continue;
      if (!has_lateral || !leads_to_all || LeadsToAll(i, inputs, conditions)) best = i;
    }
  }
  return best.value_or(0);
}

// Each with the conditions that concern it alone.
std::vector<JoinInput> InputsOf(const JoinInputs& tree, Conjuncts& conjuncts) {
  ColumnSet all;
  for (const auto& relation : tree.relations) all.merge(Outputs(*relation));
  std::vector<JoinInput> inputs;
  for (const auto& relation : tree.relations) {
    JoinInput input{.columns = Outputs(*relation)};
    if (tree.has_lateral) {
      ColumnSet outer;
      AddOuterReads(*relation, outer);
      std::ranges::set_intersection(outer, all, std::inserter(input.needs, input.needs.end()));
    }
    Conjuncts own = TakeOwn(conjuncts, *relation, input.columns, all);
    input.relation = Push(relation, std::move(own));
    input.rows = EstimateRows(*input.relation);
    input.is_whole = ReadsWholeCatalog(*input.relation);
    inputs.push_back(std::move(input));
  }
  return inputs;
}

// Greedy: begin with the smallest input; then always the one that a condition connects, smallest result first. Equal
// sizes keep the order in which they were written; of very many inputs, those that come next in it are compared.
RelationPtr OrderJoins(const JoinInputs& tree) {
  constexpr size_t kComparedMax = 50;
  Conjuncts conjuncts = tree.conjuncts;
  AddGivenKeys(tree.relations, conjuncts);
  std::vector<JoinInput> inputs = InputsOf(tree, conjuncts);
  std::vector<JoinCondition> conditions;
  for (const ExprPtr& e : Take(conjuncts, Movable)) conditions.push_back({e, Reads(e), IsEquality(*e)});
  auto best = inputs.begin() + ptrdiff_t(FirstOf(inputs, conditions));
  const bool is_known =
      std::all_of(inputs.begin(), inputs.end(), [](const JoinInput& input) { return IsKnown(*input.relation); });
  RelationPtr joined = best->relation;
  ColumnSet have = std::move(best->columns);
  double rows = best->rows;
  inputs.erase(best);
  while (!inputs.empty()) {
    JoinStep next;
    best = inputs.end();
    size_t compared = 0;
    for (auto input = inputs.begin(); input != inputs.end() && compared < kComparedMax; ++input) {
      if (!IsSubset(input->needs, have)) continue;
      ++compared;
      const JoinStep step = StepTo(*input, *joined, rows, have, conditions, is_known);
      if (best == inputs.end() || step.score < next.score) best = input, next = step;
    }
    rows = next.rows;
    have.merge(best->columns);
    Conjuncts on;
    std::erase_if(conditions, [&](const JoinCondition& c) {
      const bool now = IsSubset(c.reads, have);
      if (now) on.push_back(c.expr);
      return now;
    });
    joined = MakeInnerJoin(std::move(joined), best->relation, std::move(on));
    joined->lateral = !best->needs.empty();
    joined = OrNothing(std::move(joined));
    inputs.erase(best);
  }
  for (const JoinCondition& c : conditions) conjuncts.push_back(c.expr);
  return WithRest(std::move(joined), std::move(conjuncts));
}

// A condition of a left join about the right side alone decides which right rows there are to match.
Conjuncts TakeForRight(Conjuncts& on, const ColumnSet& left, const ColumnSet& right) {
  return Take(on,
              [&](const ExprPtr& e) { return Movable(e) && !Intersects(Reads(e), left) && IsSubset(Reads(e), right); });
}

// What else follows for the right side from the conditions and from what all left rows have passed: by what keys system
// catalogs find its rows.
void AddGivenToRight(const RelationPtr& left, const RelationPtr& right, Conjuncts on, Conjuncts& to_right) {
  const auto written = ptrdiff_t(on.size());
  AddGivenKeys({left, right}, on);
  const ColumnSet columns = Outputs(*right);
  std::copy_if(on.begin() + written, on.end(), std::back_inserter(to_right),
               [&](const ExprPtr& e) { return IsSubset(Reads(e), columns); });
}

RelationPtr MakeLeftJoin(RelationPtr left, const LaterJoin& later) {
  ColumnSet outer;
  AddOuterReads(*later.right, outer);
  const ColumnSet left_columns = Outputs(*left);
  const bool is_lateral = Intersects(outer, left_columns);  // it may read what the join as written had beside it
  Conjuncts on;
  SplitConjuncts(later.condition, on);
  Conjuncts to_right;
  if (!is_lateral) {
    to_right = TakeForRight(on, left_columns, Outputs(*later.right));
    AddGivenToRight(left, later.right, on, to_right);
  }
  auto join = std::make_shared<Relation>(
      *MakeInnerJoin(std::move(left), Push(later.right, std::move(to_right)), std::move(on)));
  join->join = JoinType::kLeft;
  join->lateral = is_lateral;
  return OrNothing(std::move(join));
}

RelationPtr PushIntoJoin(const RelationPtr& r, Conjuncts conjuncts);

RelationPtr PushIntoOuterJoin(const Relation& r, Conjuncts conjuncts) {
  auto copy = Copy(r);
  if (!copy->lateral) {
    copy->join = ReducedJoin(r, conjuncts);
    if (copy->join == JoinType::kInner) return PushIntoJoin(copy, std::move(conjuncts));
  }
  if (copy->join == JoinType::kRight && !copy->lateral) {
    copy->join = JoinType::kLeft;
    std::swap(copy->inputs[0], copy->inputs[1]);
  }
  const ColumnSet left = Outputs(*copy->inputs[0]);
  const ColumnSet right = Outputs(*copy->inputs[1]);
  Conjuncts on;
  SplitConjuncts(copy->condition, on);
  Conjuncts to_left;
  Conjuncts to_right;
  const bool keeps_left = copy->join != JoinType::kFull && copy->join != JoinType::kRight;
  if (keeps_left) {
    to_left = Take(conjuncts, [&](const ExprPtr& e) { return Movable(e) && !Intersects(Reads(e), right); });
    if (!copy->lateral) to_right = TakeForRight(on, left, right);
  }
  copy->inputs[0] = Push(copy->inputs[0], std::move(to_left));
  if (keeps_left && !copy->lateral) AddGivenToRight(copy->inputs[0], copy->inputs[1], on, to_right);
  copy->condition = on.empty() ? nullptr : CheapFirst(std::move(on));
  copy->inputs[1] = Push(copy->inputs[1], std::move(to_right));
  return WithRest(std::move(copy), std::move(conjuncts));
}

RelationPtr PushIntoJoin(const RelationPtr& r, Conjuncts conjuncts) {
  if (!IsInnerJoin(*r)) return PushIntoOuterJoin(*r, std::move(conjuncts));
  const JoinInputs tree = TakeApart(*r, std::move(conjuncts));
  RelationPtr joined = OrderJoins(tree);
  for (auto next = tree.later.rbegin(); next != tree.later.rend(); ++next)
    joined = MakeLeftJoin(std::move(joined), *next);
  return WithColumnsOf(*r, std::move(joined), tree.computed);
}

// Nodes that conjuncts do not pass: their inputs are rewritten by themselves.
RelationPtr StopAt(const Relation& r, Conjuncts conjuncts) {
  auto copy = Copy(r);
  for (auto& input : copy->inputs) input = Push(input, {});
  return WithRest(std::move(copy), std::move(conjuncts));
}

// A security barrier is a limit that removes no rows. Leakproof conditions pass it, so that keys can find the rows.
RelationPtr PushThroughLimit(const Relation& r, Conjuncts conjuncts) {
  if (!r.offset || !r.offset->guards) return StopAt(r, std::move(conjuncts));
  auto copy = Copy(r);
  copy->inputs[0] = Push(r.inputs[0], Take(conjuncts, [&](const ExprPtr& e) { return IsLeakproofIn(r, e); }));
  return WithRest(std::move(copy), std::move(conjuncts));
}

// The relation with what is known now of how many rows common tables have.
RelationPtr WithCommonRows(const RelationPtr& r, const std::unordered_map<uint32_t, double>& rows) {
  RelationPtr out = r;
  if (r->kind == Relation::Kind::kCommonScan && rows.contains(r->commons[0])) {
    out = Copy(*r);
    out->expected_rows = rows.at(r->commons[0]);
  }
  for (size_t i = 0; i < r->inputs.size(); ++i) {
    RelationPtr input = WithCommonRows(r->inputs[i], rows);
    if (input == r->inputs[i]) continue;
    if (out == r) out = Copy(*r);
    out->inputs[i] = std::move(input);
  }
  return out;
}

// A common table reads only those before it, and perhaps itself.
RelationPtr PushThroughWith(const Relation& r, Conjuncts conjuncts) {
  auto copy = Copy(r);
  std::unordered_map<uint32_t, double> rows;
  for (size_t i = 1; i < copy->inputs.size(); ++i) {
    copy->inputs[i] = Push(WithCommonRows(copy->inputs[i], rows), {});
    rows[r.commons[i - 1]] = EstimateRows(*copy->inputs[i]);
  }
  copy->inputs[0] = Push(WithCommonRows(copy->inputs[0], rows), std::move(conjuncts));
  return copy;
}

RelationPtr PushInto(const RelationPtr& r, Conjuncts conjuncts) {
  switch (r->kind) {
    case Relation::Kind::kFilter: {
      Conjuncts all;  // the inner ones first: they may guard the outer ones
      SplitConjuncts(r->condition, all);
      const bool guards = HasGuard(all);
      for (ExprPtr& e : all) e = SameGuard(JoinAlternatives(e), *e);
      // Outer guards wait too: a barrier view's owner is not trusted with the rows that a policy below it hides.
      const Conjuncts late = guards ? Take(conjuncts, [](const ExprPtr& e) { return !IsLeakproof(*e); }) : Conjuncts();
      all.insert(all.end(), conjuncts.begin(), conjuncts.end());
      return WithRest(Push(r->inputs[0], std::move(all)), late);
    }
    case Relation::Kind::kProject: return PushThroughProject(*r, std::move(conjuncts));
    case Relation::Kind::kAggregate: return PushThroughAggregate(*r, std::move(conjuncts));
    case Relation::Kind::kDistinct:
      return PushThroughGroups(*r, ColumnSet(r->on.begin(), r->on.end()), std::move(conjuncts));
    case Relation::Kind::kWindow: return PushThroughGroups(*r, PartitionColumns(*r), std::move(conjuncts));
    case Relation::Kind::kSetOp: return PushThroughSetOperation(*r, std::move(conjuncts));
    case Relation::Kind::kProjectSet: return PushThroughSets(*r, std::move(conjuncts));
    case Relation::Kind::kWith: return PushThroughWith(*r, std::move(conjuncts));
    case Relation::Kind::kJoin: return PushIntoJoin(r, std::move(conjuncts));
    case Relation::Kind::kLimit: return PushThroughLimit(*r, std::move(conjuncts));
    case Relation::Kind::kLock:
    case Relation::Kind::kSort: {
      auto copy = Copy(*r);
      copy->inputs[0] = Push(r->inputs[0], std::move(conjuncts));
      return copy;
    }
    default: return StopAt(*r, std::move(conjuncts));
  }
}

RelationPtr Push(const RelationPtr& r, Conjuncts conjuncts) { return OrNothing(PushInto(r, std::move(conjuncts))); }

// Of a system catalog. Among ten thousand tables it has many more, but few that belong to one.
double VirtualRows(const Relation& scan, const Conjuncts& conjuncts) {
  constexpr double kAll = 200;
  constexpr double kOfOne = 5;
  if (const auto key = FindVirtualKey(scan, conjuncts)) return kOfOne * double(std::max<size_t>(1, key->values.size()));
  const ColumnSet columns = Outputs(scan);
  const bool has_value = std::ranges::any_of(conjuncts, [&](const ExprPtr& e) {
    return IsEquality(*e) && (!Intersects(Reads(e->args[0]), columns) || !Intersects(Reads(e->args[1]), columns));
  });
  return has_value ? 2 * kOfOne : kAll;
}

double FilteredScanRows(const Relation& scan, const ExprPtr& condition) {
  Conjuncts conjuncts;
  SplitConjuncts(condition, conjuncts);
  if (scan.table->virtual_table) return VirtualRows(scan, conjuncts);
  const KeyMatch match = BestMatch(scan, conjuncts);
  if (const TableStatistics* const known = KnownStatistics(scan); known && !match.full_key) {
    return std::max(1.0, known->rows * PartThatPasses(scan, conjuncts));
  }
  return std::max(1.0, MatchedRows(match, 1000));
}

// An array that a program gives is rather a list of keys than a table.
double RowsOfCall(const SetCall& call) {
  if (call.kind == SetFunction::kValue) return 1;
  if (call.kind != SetFunction::kElements) return 1000;
  const Expr& array = *call.args[0];
  return IsConstant(array) && !array.value.is_null() ? double(Array::Unpack(array.value).elements.size()) : 100;
}

}  // namespace

double JoinedRows(const Relation& join, double left, double right) {
  if (join.join != JoinType::kSemi && join.join != JoinType::kAnti && join.condition) {
    Conjuncts conjuncts;
    SplitConjuncts(join.condition, conjuncts);
    if (const auto part = PartOfPairs(*join.inputs[0], *join.inputs[1], conjuncts)) {
      const double least = join.join == JoinType::kLeft || join.join == JoinType::kFull ? left : 1;
      return std::max({1.0, least, left * right * *part});
    }
  }
  if (join.join == JoinType::kSemi || join.join == JoinType::kAnti) return std::max(1.0, left * 0.5);
  return join.condition ? std::max(left, right) : left * right;
}

double EstimateRows(const Relation& r) {
  switch (r.kind) {
    case Relation::Kind::kScan: return FilteredScanRows(r, nullptr);
    case Relation::Kind::kValues: return double(std::max<size_t>(1, r.rows.size()));
    case Relation::Kind::kProjectSet: {
      double rows = 1;
      for (const SetCall& call : r.sets) rows = std::max(rows, RowsOfCall(call));
      return (r.inputs.empty() ? 1 : EstimateRows(*r.inputs[0])) * rows;
    }
    case Relation::Kind::kExternal:
    case Relation::Kind::kChange: return 1000;
    case Relation::Kind::kCommonScan: return r.expected_rows;
    case Relation::Kind::kFilter:
      if (r.inputs[0]->kind == Relation::Kind::kScan) return FilteredScanRows(*r.inputs[0], r.condition);
      return std::max(1.0, EstimateRows(*r.inputs[0]) * 0.3);
    case Relation::Kind::kAggregate:
      if (!r.grouping_sets.empty())
        return double(r.grouping_sets.size()) * std::max(1.0, EstimateRows(*r.inputs[0]) * 0.1);
      return r.exprs.empty() ? 1 : std::max(1.0, EstimateRows(*r.inputs[0]) * 0.1);
    case Relation::Kind::kDistinct: return std::max(1.0, EstimateRows(*r.inputs[0]) * 0.5);
    case Relation::Kind::kLimit: {
      const bool known = r.limit && IsConstant(*r.limit) && !r.limit->value.is_null();
      const double limit = known ? std::max(1.0, double(r.limit->value.as_int())) : 100;
      return std::min(limit, EstimateRows(*r.inputs[0]));
    }
    case Relation::Kind::kSetOp: {
      double rows = 0;
      for (const RelationPtr& input : r.inputs) rows += EstimateRows(*input);
      return rows;
    }
    case Relation::Kind::kJoin: return JoinedRows(r, EstimateRows(*r.inputs[0]), EstimateRows(*r.inputs[1]));
    default: return r.inputs.empty() ? 1 : EstimateRows(*r.inputs[0]);
  }
}

RelationPtr Normalize(const RelationPtr& root) { return Push(ReduceOuterJoins(WithoutConstants(root)), {}); }

}  // namespace orrery::sql::optimizer
