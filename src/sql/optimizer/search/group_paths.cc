// Paths for aggregation, DISTINCT, windows and set operations, all of which can profit from sorted input.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/optimizer/inverted.h"
#include "sql/optimizer/properties.h"
#include "sql/optimizer/rewrite/constant_keys.h"
#include "sql/optimizer/rewrite/extremes.h"
#include "sql/optimizer/search/planner.h"

namespace orrery::sql::optimizer {
namespace {

constexpr double kStreamedRows = 16;  // that a streaming operator reads at least
constexpr double kWindowRowCost = 0.4;

// An order in which equal values are adjacent.
SortKey GroupingOrder(const ExprPtr& value) {
  const Type type{Comparator(value->type).type(), -1, value->type.collation};
  if (type.oid == value->type.oid) return {value};
  const auto cast = std::make_shared<Expr>(*MakeExpr(Expr::Kind::kCast, type, {value}));
  cast->cast = std::make_shared<const CastPath>(CastPath{.source = value->type.oid, .target = {type.oid}});
  return {cast};
}

// An order by the groups that starts with as much of `wanted` as possible. Returns how much that is.
size_t OrderOfGroups(const Relation& r, const std::vector<ExprPtr>& groups, const std::vector<SortKey>& wanted,
                     std::vector<SortKey>& order) {
  std::vector<bool> is_taken(groups.size());
  const auto can_sort = [&](size_t i) {
    return i < groups.size() && CanSubstitute(groups[i]) && IsKeyType(groups[i]->type.oid);
  };
  for (const SortKey& key : wanted) {
    const ColumnId id = Plain(key.expr)->column;
    const auto i = size_t(std::ranges::find(r.columns, id, &RelationColumn::id) - r.columns.begin());
    if (!can_sort(i) || is_taken[i]) break;
    is_taken[i] = true;
    order.push_back({Substitute(key.expr, {{id, groups[i]}}), key.direction, key.nulls});
  }
  const size_t provided = order.size();
  for (size_t i = 0; i < groups.size(); ++i)
    if (!is_taken[i] && can_sort(i)) order.push_back(GroupingOrder(groups[i]));
  return provided;
}

// How many rows beyond a row's peers the call reads; none if there is no known limit.
std::optional<uint64_t> LookaheadOf(const WindowCall& call) {
  const auto distance = [](const ExprPtr& e) -> std::optional<uint64_t> {
    if (!IsConstant(*e) || e->value.is_null() || e->value.as_int() < 0) return std::nullopt;
    return uint64_t(e->value.as_int());
  };
  if (!std::ranges::all_of(call.args, IsMovable) || !IsMovable(call.filter)) return std::nullopt;  // rows are repeated
  switch (call.kind) {
    case WindowFunction::kRowNumber:
    case WindowFunction::kRank:
    case WindowFunction::kDenseRank: return 0;
    case WindowFunction::kPercentRank:
    case WindowFunction::kCumeDist:
    case WindowFunction::kNtile: return std::nullopt;
    case WindowFunction::kLag:
    case WindowFunction::kLead: return call.args.size() > 1 ? distance(call.args[1]) : 1;
    default: break;
  }
  const WindowFrame& frame = call.frame;
  if (frame.end == WindowFrame::Bound::kCurrentRow) return 0;
  return frame.mode == WindowFrame::Mode::kRows && frame.end_offset ? distance(frame.end_offset) : std::nullopt;
}

bool HasSortStep(const Path& path) {
  return (path.step == Path::Step::kSort && path.presorted == 0) ||
         (!path.inputs.empty() && HasSortStep(*path.inputs[0]));
}

}  // namespace

Candidates Planner::PlanGroups(const RelationPtr& r, const std::vector<ExprPtr>& groups, const Goal& goal) {
  Goal below{.wants_startup = goal.wants_startup && !groups.empty(), .runs = goal.runs};
  const size_t provided = r->grouping_sets.empty() ? OrderOfGroups(*r, groups, goal.order, below.order) : 0;
  const bool can_sort = !groups.empty() && below.order.size() == groups.size();
  if (can_sort && r->aggregates.empty()) below.distinct_keys = groups.size();
  Candidates inputs = Plan(r->inputs[0], below);
  if (can_sort && context_.is_steered() && !(r->kind == Relation::Kind::kDistinct && IsSortedByQuery(*r)))
    inputs.push_back({std::make_shared<const Path>(Sorted({Cheapest(inputs)}, below)), groups.size()});

  Profiles& profiles = context_.profiles();
  for (size_t i = 0; i < groups.size(); ++i) profiles.Add(r->columns[i].id, profiles.Of(groups[i]));
  const ColumnSet columns = Outputs(*r->inputs[0]);
  std::vector<ExprPtr> varying = groups;
  for (const ExprPtr& e : groups.empty() ? Conjuncts() : PassedConditions(*r->inputs[0])) {
    if (const ExprPtr fixed = FixedColumn(*e, columns))
      std::erase_if(varying, [&](const ExprPtr& group) { return SameExpr(*Plain(group), *Plain(fixed)); });
  }
  const double input_rows = inputs[0].path->rows;
  double rows = r->grouping_sets.empty() ? profiles.Distinct(varying, input_rows) : 0;
  for (const auto& set : r->grouping_sets) {
    std::vector<ExprPtr> keys;
    for (const uint32_t i : set) keys.push_back(groups[i]);
    rows += profiles.Distinct(keys, input_rows);
  }
  double per_row = (groups.empty() ? 0 : cost::kProbe) + double(r->aggregates.size()) * cost::kCall;
  VisitExprs(*r, [&](const ExprPtr& e) { per_row += CostOf(e, columns, goal.runs * input_rows); });
  per_row *= cost::Rows(double(r->grouping_sets.size()));

  Candidates out;
  for (const auto& [in, sorted] : inputs) {
    Path path{.relation = r,
              .inputs = {in},
              .rows = rows,
              .keys = {below.order.begin(), below.order.begin() + ptrdiff_t(sorted)}};
    std::vector<ExprPtr> prefix;
    for (const SortKey& key : path.keys) prefix.push_back(key.expr);
    const double segment = std::max(kStreamedRows, in->rows / std::min(rows, profiles.Distinct(prefix, in->rows)));
    const double per_group = cost::kInsert * double(1 + r->aggregates.size()) / (sorted > 0 ? 2 : 1);
    const double grouping = context_.ColumnarRows(in->rows, cost::kProbeSpeedup) * per_row +
                            context_.ColumnarRows(rows, cost::kBuildSpeedup) * per_group;
    path.cost = cost::InBatches(in->cost.PlusRun(grouping), in->rows, segment);
    if (sorted < groups.size()) path.cost = path.cost.PlusStartup(context_.Penalty(PlanMethod::kHashAggregate));
    Offer(out, std::move(path), std::min(sorted, provided), goal);
  }
  return out;
}

Candidates Planner::PlanAggregate(const RelationPtr& r, const Goal& goal) {
  Candidates out = PlanGroups(r, r->exprs, goal);
  const RelationPtr extremes = context_.is_exhausted() ? nullptr : ExtremesAsSubqueries(*r);
  if (!extremes) return out;
  Path path{.relation = extremes, .inputs = {Cheapest(Plan(extremes->inputs[0], {}))}};
  for (const ExprPtr& subquery : extremes->exprs) {
    const PathPtr first = PlanSubquery(*subquery, goal.runs);
    if (HasSortStep(*first)) return out;
    path.cost = path.cost.PlusStartup(cost::kRestart + first->cost.total);
  }
  Offer(out, std::move(path), 0, goal);
  return out;
}

Candidates Planner::PlanDistinct(const RelationPtr& r, const Goal& goal) {
  std::vector<ExprPtr> groups;
  for (const RelationColumn& column : r->columns)
    if (std::ranges::count(r->on, column.id) > 0) groups.push_back(ColumnOf(column));
  const RelationPtr& input = r->inputs[0];
  if (groups.size() == r->columns.size()) {
    const bool projects = !groups.empty() && input->kind == Relation::Kind::kProject;
    const RelationPtr fewer = projects ? DistinctByVarying(*r) : nullptr;
    return fewer ? Plan(fewer, goal) : PlanGroups(r, groups, goal);
  }
  Goal below = goal.ForAllRows({});
  for (const ExprPtr& group : groups) below.order.push_back(GroupingOrder(group));
  if (input->kind == Relation::Kind::kSort) below.order = input->sort_keys;
  ColumnSet missing(r->on.begin(), r->on.end());
  while (below.distinct_keys < below.order.size() && !missing.empty())
    missing.erase(Plain(below.order[below.distinct_keys++].expr)->column);
  if (!missing.empty()) below.distinct_keys = 0;
  Candidates out;
  for (const auto& [in, sorted] : PlanSorted(input, below)) {
    Path path{.relation = r, .inputs = {in}, .rows = context_.profiles().Distinct(groups, in->rows)};
    path.cost = in->cost.PlusRun(in->rows * cost::kCompare);
    Offer(out, std::move(path), CommonPrefix(goal.order, below.order), goal);
  }
  return out;
}

Candidates Planner::PlanWindow(const RelationPtr& r, const Goal& goal) {
  std::vector<SortKey> order;
  for (const ExprPtr& e : r->exprs) order.push_back(GroupingOrder(e));
  order.insert(order.end(), r->sort_keys.begin(), r->sort_keys.end());
  const size_t keys = order.size();
  order.erase(std::ranges::find_if(order, [](const SortKey& key) { return !CanSubstitute(key.expr); }), order.end());
  std::optional<uint64_t> lookahead = goal.wants_startup ? std::optional<uint64_t>(0) : std::nullopt;
  for (const WindowCall& call : r->windows) {
    const bool are_all_peers = r->sort_keys.empty() && call.kind != WindowFunction::kRowNumber;
    const auto own = are_all_peers ? std::nullopt : LookaheadOf(call);
    lookahead = lookahead && own ? std::max(lookahead, own) : std::nullopt;
  }
  Candidates out;
  const Goal below = goal.ForAllRows(order);
  Candidates inputs = Plan(r->inputs[0], below);
  // An incremental sort completes a partial order, so that the first rows need not wait for their whole partition.
  const Candidates streamable = lookahead && order.size() == keys ? inputs : Candidates();
  for (const Candidate& input : streamable) {
    if (input.sorted > r->exprs.size() && input.sorted < keys) Offer(inputs, Sorted(input, below), keys, below);
  }
  for (const auto& [in, sorted] : inputs) {
    const auto partitioned = ptrdiff_t(std::min(sorted, r->exprs.size()));
    Path path{.relation = r, .inputs = {in}, .rows = in->rows, .keys = {order.begin(), order.begin() + partitioned}};
    double segment =
        in->rows / context_.profiles().Distinct({r->exprs.begin(), r->exprs.begin() + partitioned}, in->rows);
    const double sorting = sorted < keys ? cost::Sort(segment, segment) * in->rows / segment : 0;
    if (sorted == keys && lookahead) {
      path.lookahead = lookahead;
      segment = std::min(segment, double(*lookahead));
    }
    path.cost =
        cost::InBatches(in->cost.PlusRun(sorting + in->rows * kWindowRowCost), in->rows, segment + kStreamedRows);
    const size_t provided = CommonPrefix(goal.order, order);
    path.keeps_order = provided > 0;
    Offer(out, std::move(path), provided, goal);
  }
  return out;
}

// UNION ALL, as a merge of sorted inputs if there is an order: once for all rows and once for the first ones.
void Planner::AddAppends(const RelationPtr& r, const std::vector<SortKey>& order, const Goal& goal, Candidates& out) {
  std::vector<Candidates> inputs;
  for (const RelationPtr& input : r->inputs) {
    Substitution with;
    for (size_t i = 0; i < r->columns.size(); ++i) with[r->columns[i].id] = ColumnOf(input->columns[i]);
    Goal below = order.size() == goal.order.size() ? goal : goal.ForAllRows(order);
    for (SortKey& key : below.order) key.expr = Substitute(key.expr, with);
    inputs.push_back(PlanSorted(input, below));
  }
  for (const double wanted : {0.0, CountOf(goal.bound).value_or(kStreamedRows)}) {
    Path path{.relation = r, .rows = 0, .keys = order};
    for (const Candidates& candidates : inputs) {
      const Path& in = *path.inputs.emplace_back(Cheapest(candidates, wanted));
      path.rows += in.rows;
      path.cost.total += in.cost.total;
      if (!order.empty()) path.cost.startup += in.cost.At(1 / in.rows);
    }
    if (order.empty()) path.cost.startup = path.inputs[0]->cost.startup;
    if (!order.empty())
      path.cost.total += path.rows * (cost::kRow + 2 * cost::kCompare * std::log2(double(inputs.size())));
    Offer(out, std::move(path), order.size(), goal);
    if (!goal.wants_startup) break;
  }
}

Candidates Planner::PlanSetOperation(const RelationPtr& r, const Goal& goal) {
  Candidates out;
  if (r->set_operation == SetOperation::kUnion && r->set_all) {
    AddAppends(r, {}, goal, out);
    // A computed key might fail for rows that a filter above removes.
    const auto end = std::ranges::find_if(goal.order, [&](const SortKey& key) {
      return !IsPlainKey(key) && !(goal.bound && IsVectorDistance(key.expr));
    });
    if (end != goal.order.begin()) AddAppends(r, {goal.order.begin(), end}, goal, out);
  } else {
    Path path{.relation = r, .rows = 0};
    for (const RelationPtr& input : r->inputs) {
      const Path& in = *path.inputs.emplace_back(Cheapest(Plan(input, {.runs = goal.runs})));
      path.cost = path.cost.PlusStartup(in.cost.total + in.rows * cost::kInsert);
      if (r->set_operation == SetOperation::kUnion || path.inputs.size() == 1) path.rows += in.rows;
      if (r->set_operation == SetOperation::kIntersect) path.rows = std::min(path.rows, in.rows);
    }
    Offer(out, std::move(path), 0, goal);
  }
  for (size_t i = 0; i < r->columns.size(); ++i) {
    ValueProfile profile{.distinct = double(r->inputs.size()), .source_rows = out[0].path->rows};
    for (const RelationPtr& input : r->inputs)
      profile.distinct = std::max(profile.distinct, context_.profiles().Of(ColumnOf(input->columns[i])).distinct);
    context_.profiles().Add(r->columns[i].id, profile);
  }
  return out;
}

}  // namespace orrery::sql::optimizer
