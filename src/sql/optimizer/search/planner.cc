#include "sql/optimizer/search/planner.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "orrery/sql/types/row_codec.h"
#include "sql/optimizer/expression_growth.h"
#include "sql/optimizer/locks.h"
#include "sql/optimizer/rewrite/constant_keys.h"
#include "sql/optimizer/rewrite/pruning.h"
#include "sql/optimizer/search/join_search.h"

namespace orrery::sql::optimizer {
namespace {

constexpr double kUnknownRows = 100;  // of functions, data changes and limits
constexpr double kWorkTableRows = 10;
constexpr int64_t kBoundMax = int64_t{1} << 40;
constexpr double kSegmentRows = 16;

bool IsSameGoal(const Goal& a, const Goal& b) {
  return a.wants_startup == b.wants_startup && a.runs == b.runs && a.distinct_keys == b.distinct_keys &&
         (a.bound && b.bound ? SameExpr(*a.bound, *b.bound) : a.bound == b.bound) && a.order.size() == b.order.size() &&
         CommonPrefix(a.order, b.order) == a.order.size();
}

bool HasNothingToPrune(const Relation& query) {
  const Relation* r = query.kind == Relation::Kind::kProject ? query.inputs[0].get() : &query;
  if (r->kind == Relation::Kind::kFilter) r = r->inputs[0].get();
  return r->inputs.empty();
}

// LIMIT plus OFFSET, without overflow; null if they may not be evaluated twice.
ExprPtr BoundOf(const Relation& limit, const FunctionCatalog& functions) {
  if (!limit.limit || !limit.sort_keys.empty()) return nullptr;
  std::vector<ExprPtr> counts;
  int64_t constant = 0;
  for (const ExprPtr& count : {limit.limit, limit.offset}) {
    if (!count) continue;
    if (!CanSubstitute(count) || (IsConstant(*count) && count->value.is_null())) return nullptr;
    if (IsConstant(*count)) constant += std::clamp<int64_t>(count->value.as_int(), 0, kBoundMax);
    if (!IsConstant(*count))
      counts.push_back(MakeExpr(Expr::Kind::kLeast, {oid::kInt8}, {count, MakeCount(kBoundMax)}));
  }
  ExprPtr sum = MakeCount(constant);
  for (const ExprPtr& count : counts)
    sum = MakeOperator(*functions.ExactOperator("+", oid::kInt8, oid::kInt8), sum, count);
  return sum;
}

double RowsOfCall(const SetCall& call, PlanningContext& context) {
  if (call.kind == SetFunction::kValue) return 1;
  if (call.kind == SetFunction::kElements) return context.SelectivityOver({}).ElementsOf(call.args[0]);
  if (call.kind != SetFunction::kSeries) return kUnknownRows;
  double series[] = {0, 0, 1};  // start, stop, step
  for (size_t i = 0; i < call.args.size() && i < std::size(series); ++i) {
    const auto value = IsIntegral(call.args[i]->type.oid) ? context.values().Of(call.args[i]) : std::nullopt;
    if (!value || value->is_null()) return kUnknownRows;
    series[i] = double(value->as_int());
  }
  return series[2] == 0 ? 1 : (series[1] - series[0]) / series[2] + 1;
}

}  // namespace

const PathPtr& Cheapest(const Candidates& candidates, double rows) {
  const auto cost = [&](const Candidate& c) { return c.path->cost.At(rows > 0 ? rows / c.path->rows : 1); };
  return std::ranges::min_element(candidates, {}, cost)->path;
}

size_t CommonPrefix(const std::vector<SortKey>& a, const std::vector<SortKey>& b) {
  const auto is_same = [](const SortKey& x, const SortKey& y) {
    return x.direction == y.direction && x.nulls == y.nulls && SameExpr(*x.expr, *y.expr);
  };
  return size_t(std::ranges::mismatch(a, b, is_same).in1 - a.begin());
}

bool IsPlainKey(const SortKey& key) {
  return Plain(key.expr)->kind == Expr::Kind::kColumn && IsKeyType(key.expr->type.oid);
}

void Planner::Offer(Candidates& to, Path path, size_t sorted, const Goal& goal) {
  path.rows = cost::Rows(path.rows);
  path.cost = context_.Distorted(path.cost);
  for (const Candidate& other : to)
    if (other.sorted >= sorted && IsNoWorse(other.path->cost, path.cost, goal)) return;
  std::erase_if(to, [&](const Candidate& c) { return sorted >= c.sorted && IsNoWorse(path.cost, c.path->cost, goal); });
  to.push_back({std::make_shared<const Path>(std::move(path)), sorted});
}

RelationPtr Planner::Prepare(const RelationPtr& query, const ColumnSet& required) {
  RelationPtr prepared = context_.normalizer().Normalize(query);
  if (required.empty() || !HasNothingToPrune(*prepared)) prepared = Pruned(prepared, required);
  AddAllReads(*prepared, context_.needed());
  return prepared;
}

Candidates Planner::Plan(const RelationPtr& relation, const Goal& goal) {
  for (const Planned& planned : planned_[relation.get()])
    if (IsSameGoal(planned.goal, goal)) return planned.candidates;
  context_.Spend(2);
  if (!context_.status().ok()) return {{std::make_shared<const Path>()}};
  Candidates found = PlanNew(relation, goal);
  if (relation->kind != Relation::Kind::kJoin) {
    const double rows = found[0].path->rows;
    for (const RelationColumn& column : relation->columns) {
      const bool are_listed = relation->inputs.empty();
      context_.profiles().Add(
          column.id, {.distinct = are_listed ? rows : std::min(rows, ValueProfile().distinct), .source_rows = rows});
    }
  }
  planned_[relation.get()].push_back({relation, goal, found});
  return found;
}

Candidates Planner::PlanNew(const RelationPtr& r, const Goal& goal) {
  if (StartsJoins(*r)) return PlanJoinsAndFilters(r, goal);
  switch (r->kind) {
    case Relation::Kind::kScan: return PlanScan(r, {}, goal);
    case Relation::Kind::kFilter: {
      const Conjuncts conjuncts = ConjunctsOf(r->condition);
      Candidates out = PlanFilter(r->inputs[0], conjuncts, goal);
      if (goal.runs > 1) AddHashedFilters(r->inputs[0], conjuncts, goal, out);
      return out;
    }
    case Relation::Kind::kProject: return PlanProject(r, goal);
    case Relation::Kind::kProjectSet: return PlanProjectSet(r, goal);
    case Relation::Kind::kAggregate: return PlanAggregate(r, goal);
    case Relation::Kind::kWindow: return PlanWindow(r, goal);
    case Relation::Kind::kDistinct: return PlanDistinct(r, goal);
    case Relation::Kind::kSort: return PlanSort(r, goal);
    case Relation::Kind::kLock: return PlanLock(r->inputs[0], LockPurpose::kHold, goal);
    case Relation::Kind::kLimit: return PlanLimit(r, goal);
    case Relation::Kind::kSetOp: return PlanSetOperation(r, goal);
    case Relation::Kind::kWith: return PlanWith(r, goal);
    default: return PlanLeaf(r);
  }
}

Candidates Planner::PlanLeaf(const RelationPtr& r) {
  double rows = r->kind == Relation::Kind::kValues ? double(r->rows.size()) : kUnknownRows;
  if (r->kind == Relation::Kind::kCommonScan) {
    const auto known = common_tables_.find(r->commons[0]);
    rows = known == common_tables_.end() ? kWorkTableRows : known->second.second;
    for (size_t i = 0; known != common_tables_.end() && i < r->columns.size(); ++i) {
      const auto& columns = known->second.first->columns;
      if (i < columns.size()) context_.profiles().Add(r->columns[i].id, context_.profiles().Of(ColumnOf(columns[i])));
    }
  }
  Candidates out;
  Offer(out, {.relation = r, .rows = rows, .cost = {0, rows * cost::kRow}}, 0, {});
  return out;
}

Candidates Planner::PlanProject(const RelationPtr& r, const Goal& goal) {
  Goal below = goal;
  below.order = OrderBelow(*r, goal.order);
  if (below.order.size() < goal.order.size()) below = goal.ForAllRows(below.order);
  if (!std::ranges::all_of(r->exprs, IsMovable)) below.distinct_keys = 0;
  const Candidates inputs = Plan(r->inputs[0], below);
  const ColumnSet columns = Outputs(*r->inputs[0]);
  double per_row = 0;
  for (size_t i = 0; i < r->exprs.size(); ++i) {
    if (PassesThrough(*r, i)) continue;
    per_row += CostOf(r->exprs[i], columns, goal.runs * inputs[0].path->rows);
    context_.profiles().Add(r->columns[i].id, context_.profiles().Of(r->exprs[i]));
  }
  Candidates out;
  for (const auto& [input, sorted] : inputs) {
    const Cost cost = input->cost.PlusRun(input->rows * per_row);
    Offer(out, {.relation = r, .inputs = {input}, .rows = input->rows, .cost = cost}, sorted, goal);
  }
  return out;
}

Candidates Planner::PlanProjectSet(const RelationPtr& r, const Goal& goal) {
  double rows = 1;
  for (const SetCall& call : r->sets) rows = std::max(rows, RowsOfCall(call, context_));
  const double per_input = rows * (cost::kRow + cost::kCall);
  Candidates out;
  if (r->inputs.empty()) {
    Offer(out, {.relation = r, .rows = rows, .cost = {0, per_input}}, 0, goal);
    return out;
  }
  const ColumnSet columns = Outputs(*r->inputs[0]);
  const auto end =
      std::ranges::find_if(goal.order, [&](const SortKey& key) { return !IsSubset(Reads(key.expr), columns); });
  for (const auto& [input, sorted] : Plan(r->inputs[0], goal.ForAllRows({goal.order.begin(), end}))) {
    const Cost cost = input->cost.PlusRun(input->rows * per_input);
    Offer(out, {.relation = r, .inputs = {input}, .rows = input->rows * rows, .cost = cost}, sorted, goal);
  }
  return out;
}

std::optional<double> Planner::CountOf(const ExprPtr& count) const {
  if (!count) return std::nullopt;
  const auto value = context_.values().Of(count);
  if (!value) return kUnknownRows;
  return value->is_null() ? std::nullopt : std::optional(std::max(0.0, double(value->as_int())));
}

Path Planner::Sorted(const Candidate& input, const Goal& goal) {
  const Path& in = *input.path;
  Path sort{
      .step = Path::Step::kSort, .inputs = {input.path}, .rows = in.rows, .keys = goal.order, .bound = goal.bound};
  if (context_.Penalty(PlanMethod::kIncrementalSort) == 0) sort.presorted = input.sorted;
  std::vector<ExprPtr> prefix;
  for (size_t i = 0; i < sort.presorted; ++i) prefix.push_back(goal.order[i].expr);
  const double segment =
      std::min(in.rows, std::max(kSegmentRows, in.rows / context_.profiles().Distinct(prefix, in.rows)));
  const double per_segment = cost::Sort(segment, CountOf(goal.bound).value_or(segment));
  sort.cost = cost::InBatches(in.cost.PlusRun(per_segment * in.rows / segment), in.rows, segment);
  if (sort.presorted == 0) sort.cost = sort.cost.PlusStartup(context_.Penalty(PlanMethod::kSort));
  return sort;
}

Candidates Planner::PlanSorted(const RelationPtr& relation, const Goal& goal) {
  Candidates out;
  for (const Candidate& input : Plan(relation, goal))
    Offer(out, input.sorted == goal.order.size() ? *input.path : Sorted(input, goal), goal.order.size(), goal);
  return out;
}

Candidates Planner::PlanSort(const RelationPtr& r, const Goal& goal) {
  Goal below = goal;
  below.order = VaryingSortKeys(*r);
  if (below.order.empty()) return Plan(r->inputs[0], goal);
  const size_t sorted = CommonPrefix(goal.order, r->sort_keys);
  if (sorted < goal.order.size()) below = goal.ForAllRows(below.order);
  if (below.order.size() < r->sort_keys.size()) below.distinct_keys = 0;
  Candidates out = PlanSorted(r->inputs[0], below);
  for (Candidate& candidate : out) candidate.sorted = sorted;
  return out;
}

Candidates Planner::PlanLimit(const RelationPtr& r, const Goal& goal) {
  context_.ProbeCount(r->limit);
  context_.ProbeCount(r->offset);
  const auto limit = CountOf(r->limit);
  const double offset = CountOf(r->offset).value_or(0);
  Goal below{
      .wants_startup = limit || goal.wants_startup, .runs = goal.runs, .bound = BoundOf(*r, context_.functions())};
  if (r->offset && r->offset->guards) below.order = goal.order;  // a security barrier removes no rows
  Candidates out;
  for (const auto& [input, sorted] : Plan(r->inputs[0], below)) {
    const double demand = limit ? cost::Rows(*limit + offset) : 0;
    const double read = limit ? std::min(demand, input->rows) : input->rows;
    // Matching rows are rarely spread evenly, so the first ones tend to cost more than their share.
    const Cost cost{input->cost.At(offset / input->rows), input->cost.At((1.5 * read + 4) / input->rows)};
    Offer(out, {.relation = r, .inputs = {input}, .rows = read - offset, .cost = cost, .demand = demand}, sorted, goal);
  }
  return out;
}

Candidates Planner::PlanWith(const RelationPtr& r, const Goal& goal) {
  std::vector<PathPtr> inputs(1);
  double common_cost = 0;
  for (size_t i = 1; i < r->inputs.size(); ++i) {
    const PathPtr table = Cheapest(Plan(r->inputs[i], {.runs = goal.runs}));
    common_tables_.try_emplace(r->commons[i - 1], r->inputs[i], table->rows);
    common_cost += table->cost.total + table->rows * cost::kInsert;
    inputs.push_back(table);
  }
  Candidates out;
  for (const auto& [input, sorted] : Plan(r->inputs[0], goal)) {
    inputs[0] = input;
    Offer(out, {.relation = r, .inputs = inputs, .rows = input->rows, .cost = input->cost.PlusStartup(common_cost)},
          sorted, goal);
  }
  return out;
}

Candidates Planner::PlanLock(const RelationPtr& input, LockPurpose purpose, const Goal& goal) {
  auto taken = TakeLockedInput(input, purpose, context_.needed());
  context_.Fail(taken.status());
  if (!taken.ok() || *taken == nullptr) return Plan(input, goal);
  Candidates out;
  // Some rows may be skipped or may no longer qualify, so no bound holds below.
  for (const auto& [rows, sorted] : Plan((*taken)->rows, goal.ForAllRows(goal.order))) {
    const Cost cost = rows->cost.PlusRun(rows->rows * cost::kGet);
    Offer(out, {.step = Path::Step::kLock, .inputs = {rows}, .rows = rows->rows, .cost = cost, .lock = *taken}, sorted,
          goal);
  }
  return out;
}

const Planner::Subquery& Planner::PrepareSubquery(const Expr& subquery) {
  const bool is_exists = subquery.subquery_kind == Expr::SubqueryKind::kExists;
  Subquery& known = subqueries_[is_exists ? 1 : 0][subquery.query.get()];
  if (known.written) return known;
  known.written = subquery.query;
  const ColumnSet result = is_exists ? ColumnSet() : Outputs(*subquery.query);
  context_.needed().insert(result.begin(), result.end());
  known.prepared = Prepare(std::const_pointer_cast<Relation>(subquery.query), result);
  AddOuterReads(*known.prepared, known.outer);
  return known;
}

PathPtr Planner::PlanSubquery(const Expr& subquery, double runs) {
  const Subquery& known = PrepareSubquery(subquery);
  Goal goal{.wants_startup = subquery.subquery_kind == Expr::SubqueryKind::kExists};
  if (!known.outer.empty()) {
    // Results are cached for each combination of outer values. Rounding lets similar requests share their paths.
    std::vector<ExprPtr> outer;
    for (const ColumnId id : known.outer) outer.push_back(MakeColumn(id, {}, ""));
    runs = std::max(kRepeatedRunsMin, context_.profiles().Distinct(outer, cost::Rows(runs)));
    goal.runs = std::exp2(std::floor(std::log2(runs)));
  }
  PathPtr path = Cheapest(Plan(known.prepared, goal), goal.wants_startup ? 1 : 0);
  context_.profiles().SetRows(*subquery.query, path->rows);
  return path;
}

double Planner::CostOf(const ExprPtr& expr, const ColumnSet& columns, double runs) {
  if (!expr) return 0;
  double total = expr->args.empty() ? 0 : cost::kCall;
  for (const ExprPtr& arg : expr->args) total += CostOf(arg, columns, runs);
  if (!expr->query) return total;
  const bool is_per_row = Intersects(PrepareSubquery(*expr).outer, columns);
  const PathPtr path = PlanSubquery(*expr, is_per_row ? runs : 1);
  const double fraction = expr->subquery_kind == Expr::SubqueryKind::kExists ? 1 / path->rows : 1;
  return total + cost::kProbe + (is_per_row ? cost::kRestart + path->cost.At(fraction) : 0);
}

}  // namespace orrery::sql::optimizer
