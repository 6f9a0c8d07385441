// Paths for scans and filters.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "orrery/sql/binder/user_code.h"
#include "sql/optimizer/rewrite/late_subqueries.h"
#include "sql/optimizer/search/join_search.h"
#include "sql/optimizer/search/planner.h"
#include "sql/optimizer/virtual_keys.h"

namespace orrery::sql::optimizer {

Planner::Filtering Planner::EstimateFilter(const Conjuncts& conjuncts, const ColumnSet& columns, double rows) {
  Conjuncts plain = conjuncts;
  const Conjuncts subqueries = Extract(plain, [](const ExprPtr& e) { return HasSubquery(*e); });
  const Selectivity selectivity = context_.SelectivityOver(columns);
  Filtering out{.part = selectivity.Of(plain)};
  for (const ExprPtr& e : plain) out.cost += CallCount(*e, 0) * cost::kCall;
  for (const ExprPtr& e : subqueries) {
    const double each = CostOf(e, columns, rows * out.part);
    if (Intersects(SubqueryReads(e), columns)) out.subquery_cost += out.part * each;
    out.part *= selectivity.Of({e});
  }
  if (!subqueries.empty()) out.part = selectivity.Of(conjuncts);
  out.cost += out.subquery_cost;
  return out;
}

Candidates Planner::PlanFilter(const RelationPtr& input, const Conjuncts& conjuncts, const Goal& goal) {
  if (input->kind == Relation::Kind::kScan) return PlanScan(input, conjuncts, goal);
  Candidates inputs = Plan(input, goal.ForAllRows(goal.order));
  if (conjuncts.empty()) return inputs;
  const Filtering filter = EstimateFilter(conjuncts, Outputs(*input), goal.runs * inputs[0].path->rows);
  Candidates out;
  for (const auto& [in, sorted] : inputs) {
    Path path{.step = Path::Step::kFilter, .inputs = {in}, .rows = in->rows * filter.part, .conditions = conjuncts};
    path.cost = in->cost.PlusRun(in->rows * filter.cost);
    Offer(out, std::move(path), sorted, goal);
  }
  return out;
}

// Correlated subqueries are tested either before the joins or after them.
Candidates Planner::PlanJoinsAndFilters(const RelationPtr& joins, const Goal& goal) {
  constexpr double kSecondSearchCostMin = 5'000;
  Candidates out = PlanJoins(*this, joins, goal);
  const bool is_cheap = Cheapest(out)->cost.total < kSecondSearchCostMin && context_.controls().seed == 0;
  const bool is_forced = context_.controls().forces_late_subqueries;
  if ((is_cheap && !is_forced) || context_.is_exhausted()) return out;
  Conjuncts late;
  const RelationPtr early = WithoutCorrelatedFilters(joins, late);
  if (early == joins) return out;
  const double rows = out[0].path->rows;
  if (is_forced) out.clear();
  for (const auto& [path, sorted] : PlanFilter(early, late, goal)) {
    Path same_rows = *path;
    same_rows.rows = rows;
    Offer(out, std::move(same_rows), sorted, goal);
  }
  return out;
}

Candidates Planner::PlanCatalogScan(const RelationPtr& scan, const Conjuncts& conjuncts, const Goal& goal) {
  constexpr double kRowsOfKey = 5;
  const double all = TableRows(*scan);
  const auto key = FindVirtualKey(*scan, conjuncts);
  const double read = key ? kRowsOfKey * cost::Rows(double(key->values.size())) : all;
  const Filtering filter = EstimateFilter(conjuncts, Outputs(*scan), goal.runs * all);
  Path path{
      .step = Path::Step::kScan, .relation = scan, .rows = std::min(read, all * filter.part), .conditions = conjuncts};
  path.cost = Cost().PlusStartup(read * (cost::kCatalogRow + filter.cost));
  Candidates out;
  Offer(out, std::move(path), 0, goal);
  return out;
}

Candidates Planner::PlanScan(const RelationPtr& scan, const Conjuncts& conjuncts, const Goal& goal) {
  if (scan->members) return PlanFamilyScan(scan, conjuncts, goal);
  context_.profiles().AddScan(scan);
  if (scan->table->virtual_table) return PlanCatalogScan(scan, conjuncts, goal);
  const double all = TableRows(*scan);
  const Filtering filter = EstimateFilter(conjuncts, Outputs(*scan), goal.runs * all);
  const AccessPaths paths(context_, *scan, context_.needed());
  std::vector<Access> accesses = paths.All(conjuncts, goal.order);
  if (goal.wants_startup) ChargeRejectedRowsFirst(accesses);
  const double rows = std::min(all * filter.part, std::ranges::min_element(accesses, {}, &Access::entries)->entries);
  const bool is_settled = accesses.size() == 1 && accesses[0].match.is_one_row();
  auto alternatives = is_settled ? std::nullopt : paths.BestUnion(conjuncts);
  if (!is_settled && (accesses.size() > 1 || alternatives || context_.has_joins()))
    context_.ProbeSelectivity(scan, conjuncts);

  Candidates out;
  std::optional<Access> nearest;
  if (goal.bound && !goal.order.empty() && goal.distinct_keys == 0 && !is_settled)
    nearest =
        paths.Nearest(conjuncts, goal.order[0], goal.bound, CountOf(goal.bound).value_or(all) * all / cost::Rows(rows));
  if (nearest) {
    context_.ProbeSelectivity(scan, conjuncts);
    const auto found = std::make_shared<const Path>(Path{.step = Path::Step::kScan,
                                                         .relation = scan,
                                                         .rows = cost::Rows(nearest->passed * filter.part),
                                                         .cost = nearest->cost,
                                                         .accesses = {*nearest}});
    Offer(out, Sorted({found}, goal), goal.order.size(), goal);
  }
  const auto offer = [&](Access access, double returned) {
    if (nearest) access.cost = access.cost.PlusRun(access.passed * cost::kVectorRow);
    if (access.fetches && (!goal.wants_startup || context_.expects_misses()))
      access.cost = access.cost.PlusRun(context_.MissCost(access.passed * cost::kGet));
    Path path{.step = Path::Step::kScan,
              .relation = scan,
              .rows = returned,
              .cost = access.cost.PlusRun(all * filter.subquery_cost)};
    const size_t sorted = path.accesses.emplace_back(std::move(access)).sorted;
    Offer(out, std::move(path), sorted, goal);
  };
  for (Access& access : accesses) {
    if (goal.distinct_keys > 0 && access.sorted == goal.order.size()) {
      const std::vector keys(goal.order.begin(), goal.order.begin() + ptrdiff_t(goal.distinct_keys));
      if (const auto skipping = paths.SkippingDuplicates(access, keys)) offer(*skipping, skipping->entries);
    }
    double saved = 1 - context_.ColumnarRows(access.entries, cost::kScanSpeedup) / access.entries;
    saved = access.may_be_columnar() && saved > 0 ? saved * context_.CachedPartOf(*scan, access.match.index) : 0;
    if (saved > 0) {
      Access cached = access;
      cached.cost = Cost().PlusStartup(access.cost.At(1 - saved));
      offer(std::move(cached), rows);
    }
    offer(std::move(access), rows);
  }
  if (alternatives) {
    Path path{.step = Path::Step::kIndexUnion, .relation = scan, .rows = rows, .conditions = conjuncts};
    path.cost = alternatives->cost.PlusRun(all * filter.subquery_cost);
    path.accesses = std::move(alternatives->arms);
    Offer(out, std::move(path), 0, goal);
  }
  if (!nearest && std::ranges::all_of(conjuncts, CanSubstitute)) HedgeFirstRows(goal, out);
  return out;
}

// One index provides the order and another finds the rows. The estimate for the first assumes that matching rows are
// spread evenly, which can be very wrong, so the executor tries both with a budget.
void Planner::HedgeFirstRows(const Goal& goal, Candidates& scans) {
  constexpr int64_t kFirstRowsMax = 1000;
  if (goal.order.empty() || !goal.bound || !IsConstant(*goal.bound)) return;
  const int64_t wanted = goal.bound->value.as_int();
  Candidates in_order;
  Candidates others;
  for (const Candidate& c : scans) (c.sorted == goal.order.size() ? in_order : others).push_back(c);
  if (wanted == 0 || wanted > kFirstRowsMax || in_order.empty() || others.empty()) return;
  const PathPtr ordered = Cheapest(in_order, double(wanted));
  const PathPtr found = Cheapest(others);
  if (found->step != Path::Step::kScan || !found->accesses[0].is_bounded() || ordered->accesses[0].match.rest.empty() ||
      found->accesses[0].match.skips_first || ordered->accesses[0].match.skips_first ||
      found->accesses[0].match.full_key)
    return;
  const auto sorted = std::make_shared<const Path>(Sorted({found}, goal));
  if (std::max(ordered->cost.startup, sorted->cost.startup) >= cost::kDisabled) return;
  Path both{.step = Path::Step::kFirstRows, .inputs = {ordered, sorted}, .rows = found->rows, .bound = goal.bound};
  const double in_order_cost = ordered->cost.At(double(wanted) / ordered->rows);
  both.cost = Cost().PlusStartup(std::min(in_order_cost, sorted->cost.total));
  if (in_order_cost < sorted->cost.total)
    both.demand = cost::Rows(2 * ordered->accesses[0].entries * sorted->cost.total / ordered->cost.total);
  scans = {{std::make_shared<const Path>(std::move(both)), goal.order.size()}};
}

// A filter that runs again and again for other outer values can hash its input once.
void Planner::AddHashedFilters(const RelationPtr& input, Conjuncts conjuncts, const Goal& goal, Candidates& out) {
  const ColumnSet columns = Outputs(*input);
  const Conjuncts own =
      Extract(conjuncts, [&](const ExprPtr& e) { return IsSubset(Reads(e), columns) && IsMovable(e); });
  Conjuncts keys = conjuncts;
  std::erase_if(keys, [&](const ExprPtr& e) { return !AsOuterEquality(e, columns); });
  if (keys.empty() || HasSideEffectsInJoins(*input)) return;
  ColumnSet outer;
  AddOuterReads(*input, outer);
  if (!outer.empty()) return;
  const PathPtr unhashed = Cheapest(out);
  const double matching = context_.SelectivityOver(columns).Of(keys);
  const bool is_catalog = input->kind == Relation::Kind::kScan && input->table->virtual_table;
  if (is_catalog) out.clear();  // the operator itself starts by finding rows by key
  for (const auto& [in, sorted] : PlanFilter(input, own, {.order = goal.order})) {
    constexpr double kPassesMax = 2;  // the first runs do not hash
    const double shared = kPassesMax * (in->cost.total + in->rows * cost::kInsert) / goal.runs;
    Path path{.step = Path::Step::kHashedFilter, .inputs = {in}, .rows = unhashed->rows, .conditions = conjuncts};
    path.cost = Cost{0, in->rows * matching * cost::kProbe}.PlusStartup(shared + cost::kProbe);
    if (is_catalog && unhashed->cost.total < path.cost.total) path.cost = unhashed->cost;
    Offer(out, std::move(path), sorted, goal);
  }
}

}  // namespace orrery::sql::optimizer
