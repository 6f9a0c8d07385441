#include "sql/optimizer/search/leaf_paths.h"

#include <algorithm>
#include <cstdint>

#include "orrery/sql/catalog/finding_table.h"
#include "sql/optimizer/guards.h"
#include "sql/optimizer/properties.h"
#include "sql/optimizer/search/planner.h"

namespace orrery::sql::optimizer {
namespace {

// With more entries for a key, stopping early or using a range may beat a lookup join's batches.
constexpr double kFewEntries = 16;

// The scan that a leaf consists of, whose filter is added to `conjuncts`; null if it computes anything.
RelationPtr PlainScan(RelationPtr r, Conjuncts& conjuncts) {
  for (; r->kind == Relation::Kind::kProject; r = r->inputs[0]) {
    for (size_t i = 0; i < r->columns.size(); ++i)
      if (!PassesThrough(*r, i)) return nullptr;
  }
  if (r->kind == Relation::Kind::kFilter) {
    SplitConjuncts(r->condition, conjuncts);
    r = r->inputs[0];
  }
  return r->kind == Relation::Kind::kScan && !r->members ? r : nullptr;
}

// Whether a condition that is pushed into the relation may reach an index.
bool ReachesIndex(const Relation& r) {
  if (r.kind == Relation::Kind::kScan) return !r.table->virtual_table;
  if (r.kind == Relation::Kind::kLimit && !(r.offset && r.offset->guards)) return false;
  return std::ranges::any_of(r.inputs, [](const RelationPtr& input) { return ReachesIndex(*input); });
}

// Whether a subquery in the expression may give another value when the same row is read again.
bool HasVaryingSubquery(const ExprPtr& e) {
  if (!e) return false;
  ColumnSet outer;
  if (e->query && HasSideEffects(*e->query)) AddOuterReads(*e->query, outer);
  return !outer.empty() || std::ranges::any_of(e->args, HasVaryingSubquery);
}

// A lookup join may evaluate the conditions of top-level filters and joins for each lookup, as it does its own.
bool MayRunAgain(const Relation& r, bool is_plain = true) {
  using Kind = Relation::Kind;
  const bool has_conditions = r.kind == Kind::kFilter || r.kind == Kind::kJoin;
  is_plain = is_plain && (has_conditions || r.kind == Kind::kProject);
  bool may = r.kind != Kind::kLock && r.kind != Kind::kChange && r.kind != Kind::kWith;
  VisitExprs(r, [&](const ExprPtr& e) {
    may = may && CanPushDown(e) && ((is_plain && has_conditions) || !HasVaryingSubquery(e));
  });
  return may && std::ranges::all_of(r.inputs, [&](const RelationPtr& input) { return MayRunAgain(*input, is_plain); });
}

bool FindsCatalogRows(const Relation& leaf, const Conjuncts& on) {
  const Relation* r = &leaf;
  while (r->kind == Relation::Kind::kProject || r->kind == Relation::Kind::kFilter) r = r->inputs[0].get();
  if (r->kind != Relation::Kind::kScan || !r->table->virtual_table) return false;
  const auto finds = [&](const ExprPtr& key) {
    const auto column = std::ranges::find(r->columns, key->column, &RelationColumn::id);
    return column != r->columns.end() &&
           FinderBy(*r->table, r->ordinals[size_t(column - r->columns.begin())]) != nullptr;
  };
  return std::ranges::any_of(
      on, [&](const ExprPtr& e) { return IsOperator(*e, "=") && std::ranges::any_of(e->args, finds); });
}

}  // namespace

void LeafPaths::FindLookup(const JoinLeaf& leaf, const Conjuncts& on, Probes& probes) {
  Conjuncts own;
  probes.scan = PlainScan(leaf.relation, own);
  if (!probes.scan || probes.scan->table->virtual_table) return;
  const Conjuncts all = Concatenated(on, own);
  const auto may_leak = [](const ExprPtr& e) { return !e->guards && !IsLeakproof(*e); };
  if (HasGuard(all) && std::ranges::any_of(all, may_leak)) return;
  ColumnSet outer;
  for (const ExprPtr& e : on) AddReads(e, outer);
  const ColumnSet columns = Outputs(*probes.scan);
  std::erase_if(outer, [&](ColumnId id) { return columns.contains(id); });
  PlanningContext& context = planner_.context();
  probes.lookup = AccessPaths(context, *probes.scan, context.needed()).BestLookup(all, outer);
  if (!probes.lookup) return;
  // As in the other methods, the join's conditions see only rows that have passed the table's own.
  Conjuncts& rest = probes.lookup->match.rest;
  std::stable_partition(rest.begin(), rest.end(), [&](const ExprPtr& e) { return std::ranges::count(own, e) > 0; });
  probes.lookup_cost = probes.lookup->cost.total;
  for (const ExprPtr& e : all)
    if (HasSubquery(*e))
      probes.lookup_cost +=
          planner_.CostOf(e, Reads(e), 1) * (std::ranges::count(own, e) > 0 ? probes.lookup->entries : 1);
}

const Probes& LeafPaths::ProbesOf(size_t number, const JoinStep& step, double whole) {
  const auto [known, is_new] = probes_.try_emplace({number, step.on});
  Probes& probes = known->second;
  const JoinLeaf& leaf = graph_.leaves()[number];
  if (!is_new || step.on.empty()) return probes;
  Conjuncts on;
  for (const uint32_t edge : step.on) on.push_back(graph_.edges()[edge].condition);
  PlanningContext& context = planner_.context();
  context.Spend(10);
  probes.finds_catalog_rows = FindsCatalogRows(*leaf.relation, on);
  if (!ReachesIndex(*leaf.relation) || !MayRunAgain(*leaf.relation)) return probes;
  FindLookup(leaf, on, probes);
  const bool has_good_lookup = probes.lookup && probes.lookup->entries <= kFewEntries;
  if ((has_good_lookup && !context.is_steered()) || context.is_exhausted() || !std::ranges::all_of(on, CanPushDown))
    return probes;
  const bool needs_one = ReturnsLeftOnly(step.type);
  const RelationPtr restricted = context.normalizer().Restrict(leaf.relation, on);
  const PathPtr path = Cheapest(planner_.Plan(restricted, {.wants_startup = needs_one}), needs_one ? 1 : 0);
  // Scanning everything for each left row would be a disaster if there were more of these than estimated.
  const bool stops_early = needs_one && probes.lookup;
  if (path->cost.total < whole / 2 || stops_early) probes.parameterized = path;
  return probes;
}

PathPtr LeafPaths::Unique(size_t number, const JoinStep& step) {
  const auto [known, is_new] = unique_.try_emplace(number);
  if (!is_new) return known->second;
  const JoinLeaf& leaf = graph_.leaves()[number];
  Conjuncts on;
  for (const uint32_t edge : step.on) on.push_back(graph_.edges()[edge].condition);
  if (!std::ranges::all_of(on, IsMovable)) return nullptr;
  RelationPtr unique = leaf.relation;
  if (!MatchesAtMostOnce(*unique, on)) {
    unique = Above(Relation::Kind::kAggregate, leaf.relation);
    unique->columns.clear();
    for (const ExprPtr& e : on) {
      if (!Intersects(Reads(e), leaf.columns)) continue;
      const ExprPtr fixed = FixedColumn(*e, leaf.columns);
      if (!fixed) return nullptr;
      const ExprPtr& key = unique->exprs.emplace_back(Plain(fixed));
      unique->columns.push_back({key->column, key->name, key->type});
    }
    if (unique->exprs.empty()) return nullptr;
  }
  return known->second = Cheapest(planner_.Plan(unique, {}));
}

PathPtr LeafPaths::SortedBy(uint32_t edge, size_t side) {
  const auto [known, is_new] = sorted_.try_emplace({edge, side});
  if (!is_new) return known->second;
  const ExprPtr& key = graph_.edges()[edge].condition->args[side];
  const JoinLeaf& leaf = graph_.leaves()[FirstLeaf(graph_.edges()[edge].sides[side].leaves)];
  Conjuncts own;
  const RelationPtr scan = PlainScan(leaf.relation, own);
  bool is_useful = planner_.context().is_steered() && !planner_.context().is_exhausted();
  for (uint32_t i = 0; scan && !scan->table->virtual_table && i < scan->table->indexes.size() && !is_useful; ++i) {
    const ExprPtr first = PartExpr(*scan, i, 0);
    is_useful = first && SameExpr(*first, *Plain(key));
  }
  if (is_useful) known->second = Cheapest(planner_.PlanSorted(leaf.relation, {.order = {{key}}}));
  return known->second;
}

}  // namespace orrery::sql::optimizer
