#include "sql/optimizer/search/join_graph.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "orrery/sql/binder/user_code.h"
#include "orrery/sql/types/alike.h"
#include "sql/optimizer/guards.h"
#include "sql/optimizer/properties.h"
#include "sql/optimizer/rewrite/conditions.h"
#include "sql/optimizer/rewrite/equivalences.h"
#include "sql/optimizer/rewrite/subquery_joins.h"
#include "sql/optimizer/search/planner.h"

namespace orrery::sql::optimizer {
namespace {

constexpr size_t kLeavesMax = 64;
constexpr size_t kEquivalentColumnsMax = 12;  // the number of implied edges is quadratic
constexpr double kPartOfBand = 0.02;          // two inequalities usually describe a narrow range
constexpr double kUnmatchedPart = 0.1;

bool CanFloat(const ExprPtr& condition) { return CanPushDown(condition) && !HasGuard(ConjunctsOf(condition)); }

// Whether the node can be dissolved into a graph.
bool IsReorderable(const Relation& r) {
  switch (r.kind) {
    case Relation::Kind::kJoin:
      return r.join != JoinType::kFull && r.join != JoinType::kRight && CanFloat(r.condition) &&
             !(r.lateral && HasSideEffectsInJoins(*r.inputs[1]));
    case Relation::Kind::kFilter: return IsReorderable(*r.inputs[0]) && CanFloat(r.condition);
    case Relation::Kind::kProject:
      for (size_t i = 0; i < r.columns.size(); ++i)
        if (!PassesThrough(r, i)) return false;
      return IsReorderable(*r.inputs[0]) && IsSubset(Outputs(r), Outputs(*r.inputs[0]));
    default: return false;
  }
}

bool IsInequality(const Expr& e) {
  return IsOperator(e, "<") || IsOperator(e, "<=") || IsOperator(e, ">") || IsOperator(e, ">=");
}

}  // namespace

bool StartsJoins(const Relation& r) {
  return r.kind == Relation::Kind::kJoin || (r.kind == Relation::Kind::kFilter && IsReorderable(r));
}

std::optional<size_t> JoinEdge::KeySide(LeafSet left, LeafSet right) const {
  for (size_t side = 0; side < 2 && sides[0].leaves != 0; ++side)
    if (Includes(left, sides[side].leaves) && Includes(right, sides[1 - side].leaves)) return side;
  return std::nullopt;
}

JoinGraph::JoinGraph(Planner& planner, const RelationPtr& root) : planner_(planner) {
  if (IsReorderable(*root)) {
    Flatten(root, planner.context().controls().keeps_join_order ? 2 : kLeavesMax);
    CloseEquivalences();
  } else {
    AddLeaf(root->inputs[0]);
    AddRightSide(*root, LeafBit(0));
  }
  for (uint32_t i = 0; i < edges_.size(); ++i) {
    for (LeafSet rest = edges_[i].leaves; rest != 0; rest &= rest - 1) {
      leaves_[FirstLeaf(rest)].edges.push_back(i);
      leaves_[FirstLeaf(rest)].neighbors |= edges_[i].leaves;
    }
  }
  for (size_t i = 0; i < leaves_.size(); ++i) {
    leaves_[i].neighbors |= leaves_[i].needs;
    for (LeafSet rest = leaves_[i].needs; rest != 0; rest &= rest - 1)
      leaves_[FirstLeaf(rest)].neighbors |= leaves_[i].needs | LeafBit(i);
  }
}

void JoinGraph::Flatten(const RelationPtr& r, size_t room) {
  if (room < 2 || !IsReorderable(*r)) return AddLeaf(r);
  const size_t before = leaves_.size();
  Flatten(r->inputs[0], r->kind == Relation::Kind::kJoin ? room - 1 : room);
  if (r->kind == Relation::Kind::kJoin) {
    if (r->join != JoinType::kInner || r->lateral) return AddRightSide(*r, 0);
    Flatten(r->inputs[1], room - (leaves_.size() - before));
  }
  AddConditions(r->condition);
}

void JoinGraph::AddLeaf(const RelationPtr& r) {
  for (const RelationColumn& column : r->columns) owners_.emplace(column.id, leaves_.size());
  leaves_.push_back({.relation = r, .columns = Outputs(*r)});
}

void JoinGraph::AddRightSide(const Relation& join, LeafSet needs) {
  ColumnSet outer;
  if (join.lateral) AddOuterReads(*join.inputs[1], outer);
  const LeafSet lateral = LeavesOf(outer);
  const LeafSet own = LeafBit(leaves_.size());
  AddLeaf(join.inputs[1]);
  JoinLeaf& leaf = leaves_.back();
  leaf.type = join.join;
  leaf.is_lateral = lateral != 0;
  leaf.needs = needs | lateral;
  if (join.join == JoinType::kInner && needs == 0) return AddConditions(join.condition);
  for (const ExprPtr& e : ConjunctsOf(join.condition)) {
    edges_.push_back({.condition = e, .leaves = LeavesOf(Reads(e)) | own, .is_on_clause = true});
    leaf.needs |= edges_.back().leaves & ~own;
  }
}

void JoinGraph::AddConditions(const ExprPtr& condition) {
  for (const ExprPtr& e : ConjunctsOf(condition)) {
    const LeafSet leaves = std::max(LeavesOf(Reads(e)), LeafBit(0));
    JoinLeaf& first = leaves_[FirstLeaf(leaves)];
    if (std::has_single_bit(leaves) && first.type == JoinType::kInner) {
      first.relation = planner_.context().normalizer().Restrict(first.relation, {e});
    } else {
      edges_.push_back({.condition = e, .leaves = leaves});
    }
  }
}

LeafSet JoinGraph::LeavesOf(const ColumnSet& columns) const {
  LeafSet set = 0;
  for (const ColumnId id : columns)
    if (const auto owner = owners_.find(id); owner != owners_.end()) set |= LeafBit(owner->second);
  return set;
}

// `a.x = b.x AND b.x = c.x` lets a be joined with c directly.
void JoinGraph::CloseEquivalences() {
  const auto is_member = [&](const ExprPtr& e) {
    const auto owner = owners_.find(Plain(e)->column);
    return Plain(e)->kind == Expr::Kind::kColumn && owner != owners_.end() &&
           leaves_[owner->second].type == JoinType::kInner;
  };
  std::map<ColumnId, std::vector<size_t>> incident;
  for (size_t i = 0; i < edges_.size(); ++i) {
    const Expr& e = *edges_[i].condition;
    if (edges_[i].is_on_clause || !IsEquivalence(e) || !std::ranges::all_of(e.args, is_member)) continue;
    for (const ExprPtr& arg : e.args) incident[Plain(arg)->column].push_back(i);
  }
  while (!incident.empty()) {
    std::vector<ExprPtr> members;
    std::vector<size_t> written = {incident.begin()->second[0]};
    for (size_t i = 0; i < written.size(); ++i) {
      for (const ExprPtr& arg : edges_[written[i]].condition->args) {
        const auto found = incident.extract(Plain(arg)->column);
        if (found.empty()) continue;
        members.push_back(arg);
        written.insert(written.end(), found.mapped().begin(), found.mapped().end());
      }
    }
    if (members.size() <= kEquivalentColumnsMax) AddEquivalence(members, written);
  }
}

// One edge for each join suffices only if all pairs of members have an edge, and no leaf has two members.
void JoinGraph::AddEquivalence(const std::vector<ExprPtr>& members, const std::vector<size_t>& written) {
  const auto number = int(equivalences_.size());
  std::vector<JoinEdge> implied;
  for (size_t a = 0; a < members.size(); ++a) {
    for (size_t b = a + 1; b < members.size(); ++b) {
      const LeafSet pair = LeavesOf({Plain(members[a])->column, Plain(members[b])->column});
      if (std::has_single_bit(pair)) return;
      if (std::ranges::any_of(written, [&](size_t i) { return edges_[i].leaves == pair; })) continue;
      const ExprPtr equal =
          EqualityLike(planner_.context().functions(), *edges_[written[0]].condition, members[a], members[b]);
      if (!equal) return;
      implied.push_back({.condition = equal, .leaves = pair, .equivalence = number});
    }
  }
  for (const size_t i : written) edges_[i].equivalence = number;
  edges_.insert(edges_.end(), implied.begin(), implied.end());
  equivalences_.push_back(members);
}

std::vector<SortKey> JoinGraph::OrderFor(size_t leaf, const std::vector<SortKey>& order) const {
  std::vector<SortKey> own;
  if (leaves_[leaf].is_dependent()) return own;
  for (SortKey key : order) {
    const ExprPtr column = Plain(key.expr);
    for (const std::vector<ExprPtr>& members : equivalences_) {
      if (std::ranges::none_of(members, [&](const ExprPtr& e) { return Plain(e)->column == column->column; })) continue;
      for (const ExprPtr& member : members) {
        const ExprPtr& other = Plain(member);
        if (!leaves_[leaf].columns.contains(other->column)) continue;
        if (IsIntegral(other->type.oid)) key.expr = other;
        else if (other->type.oid == column->type.oid) key.expr = Substitute(key.expr, {{column->column, other}});
      }
    }
    if (LeavesOf(Reads(key.expr)) != LeafBit(leaf)) break;
    own.push_back(std::move(key));
  }
  return own;
}

// Values that were propagated to both sides, and NULLs that were filtered out, must not count again in the join.
ValueProfile JoinGraph::ProfileOfKey(const ExprPtr& key, LeafSet leaves) const {
  ValueProfile profile = planner_.context().profiles().Of(key);
  const JoinLeaf& leaf = leaves_[FirstLeaf(leaves)];
  for (const ExprPtr& e : PassedConditions(*leaf.relation)) {
    if (e->kind == Expr::Kind::kIsNull && e->negated && SameExpr(*Plain(e->args[0]), *Plain(key)))
      profile.null_part = 0;
    const bool is_list = (e->kind == Expr::Kind::kIn || e->kind == Expr::Kind::kAnyArray) && !e->negated;
    const ExprPtr subject = is_list ? e->args[0] : FixedColumn(*e, leaf.columns);
    if (!subject || !SameExpr(*Plain(subject), *Plain(key))) continue;
    const double values = e->kind == Expr::Kind::kAnyArray
                              ? planner_.context().SelectivityOver({}).ElementsOf(e->args[1])
                              : double(e->args.size() - 1);
    profile = {
        .distinct = std::min(profile.distinct, cost::Rows(values)), .null_part = 0, .source_rows = profile.source_rows};
  }
  return profile;
}

void JoinGraph::Estimate(const std::vector<double>& rows) {
  for (JoinEdge& edge : edges_) {
    const ExprPtr& e = edge.condition;
    ColumnSet columns = Reads(e);
    std::erase_if(columns, [&](ColumnId id) { return !owners_.contains(id); });
    const Selectivity selectivity = planner_.context().SelectivityOver(columns);
    const double runs = rows[FirstLeaf(LeavesOf(SubqueryReads(e)) | LeafBit(rows.size() - 1))];
    edge.cost = planner_.CostOf(e, columns, runs);
    if (AsEquiPair(e, columns, columns) && !MayHaveUnlikeFields(*e->args[0], *e->args[1])) {
      for (size_t side = 0; side < 2; ++side) {
        const LeafSet leaves = LeavesOf(Reads(e->args[side]));
        edge.sides[side] = {leaves, ProfileOfKey(e->args[side], leaves), planner_.CostOf(e->args[side], columns, runs)};
      }
      edge.selectivity = JoinSelectivity(edge.sides[0].profile, edge.sides[1].profile);
      continue;
    }
    edge.selectivity = selectivity.Of({e});
    if (std::has_single_bit(edge.leaves)) {  // a test for the NULLs of an outer join
      edge.selectivity = std::max(edge.selectivity, kUnmatchedPart);
      continue;
    }
    // The leaves have already been filtered by what an OR implies for them.
    for (LeafSet rest = edge.is_on_clause ? 0 : edge.leaves; rest != 0; rest &= rest - 1) {
      const JoinLeaf& leaf = leaves_[FirstLeaf(rest)];
      const ExprPtr implied = leaf.type == JoinType::kInner ? ImpliedFor(*e, leaf.columns) : nullptr;
      if (implied) edge.selectivity = std::min(1.0, edge.selectivity / std::max(1e-9, selectivity.Of({implied})));
    }
  }
  FindCompositeKeys();
}

// The columns of a composite key are not independent: a table has no more combinations than rows.
void JoinGraph::FindCompositeKeys() {
  std::map<LeafSet, std::pair<double, double>> pairs;  // the product of the selectivities, and its lower bound
  for (const JoinEdge& edge : edges_) {
    if (edge.sides[0].leaves == 0 || std::popcount(edge.leaves) != 2) continue;
    auto& [product, least] = pairs.try_emplace(edge.leaves, 1, 1).first->second;
    const double rows = std::min(edge.sides[0].profile.source_rows, edge.sides[1].profile.source_rows);
    product *= edge.selectivity;
    least = std::min({least, edge.selectivity, 1 / cost::Rows(rows)});
  }
  for (const auto& [pair, key] : pairs)
    if (key.first < key.second)
      composite_keys_.emplace_back(pair, key.second / std::max(key.first, 1 / cost::kRowsMax));
}

JoinStep JoinGraph::Between(LeafSet left, LeafSet right) const {
  JoinStep step;
  const bool is_leaf = std::has_single_bit(right);
  if (is_leaf) step.type = leaves_[FirstLeaf(right)].type;
  const LeafSet fewer = is_leaf || std::popcount(right) <= std::popcount(left) ? right : left;
  for (LeafSet rest = fewer; rest != 0; rest &= rest - 1) {
    for (const uint32_t i : leaves_[FirstLeaf(rest)].edges) {
      const JoinEdge& edge = edges_[i];
      if (!Includes(left | right, edge.leaves) || (!is_leaf && Includes(fewer, edge.leaves))) continue;
      if (FirstLeaf(edge.leaves & fewer) != FirstLeaf(rest)) continue;  // seen at another leaf
      const auto is_equivalent = [&](uint32_t other) { return edges_[other].equivalence == edge.equivalence; };
      auto* const same = edge.equivalence < 0 ? step.on.end() : std::ranges::find_if(step.on, is_equivalent);
      if (same == step.on.end()) {
        (step.type == JoinType::kInner || edge.is_on_clause ? step.on : step.after).push_back(i);
      } else if (edge.selectivity > edges_[*same].selectivity) {
        *same = i;  // each side has only the values of its member with the fewest
      }
    }
  }
  std::sort(step.on.begin(), step.on.end());
  EstimateStep(left, right, step);
  return step;
}

void JoinGraph::EstimateStep(LeafSet left, LeafSet right, JoinStep& step) const {
  int inequalities = 0;
  for (const uint32_t i : step.on) {
    const JoinEdge& edge = edges_[i];
    const auto side = edge.KeySide(left, right);
    if (!side) {
      step.selectivity *= edge.selectivity * (IsInequality(*edge.condition) && ++inequalities == 2 ? kPartOfBand : 1);
      step.rest_cost += edge.cost;
      continue;
    }
    const JoinEdge::Side& a = edge.sides[*side];
    const JoinEdge::Side& b = edge.sides[1 - *side];
    step.key_cost[0] += a.cost;
    step.key_cost[1] += b.cost;
    if (!b.profile.is_guess) step.matched = std::min(step.matched, b.profile.distinct / a.profile.distinct);
    step.has_keys = true;
    step.key_selectivity *= edge.selectivity;
  }
  double correction = 1;
  for (const auto& [pair, factor] : composite_keys_)
    if ((pair & left) != 0 && (pair & right) != 0) correction = std::max(correction, factor);
  step.key_selectivity = std::min(1.0, step.key_selectivity * correction);
  step.selectivity *= step.key_selectivity;
}

}  // namespace orrery::sql::optimizer
