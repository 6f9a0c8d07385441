#include "sql/optimizer/builder.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "orrery/base/stack_limit.h"
#include "orrery/sql/binder/user_code.h"
#include "orrery/sql/binder/varying_input.h"
#include "orrery/sql/optimizer/partition_pruning.h"
#include "sql/optimizer/alternatives.h"
#include "sql/optimizer/virtual_keys.h"

namespace orrery::sql::optimizer {
namespace {

double WidthOf(const std::vector<OutputColumn>& output) {
  double width = 0;
  for (const auto& column : output) {
    const TypeInfo* info = FindType(column.type.oid);
    width += info && info->length > 0 ? info->length : 32;
  }
  return width;
}

void AddOutput(PhysicalNode& node, const RelationColumn& column) { node.output.push_back({column.name, column.type}); }

// Puts a node that passes its input's columns on above `input`.
Built Stacked(PhysicalNodePtr node, Built input) {
  node->output = input.node->output;
  node->inputs.push_back(std::move(input.node));
  return {std::move(node), std::move(input.slots)};
}

}  // namespace

void SetEstimate(PhysicalNode& node, double rows, const Cost& cost) {
  node.estimate = {cost.startup, cost.total, std::round(cost::Rows(rows)), WidthOf(node.output)};
}

void SetEstimate(PhysicalNode& node, double rows) {
  const bool is_direct = node.kind <= PhysicalKind::kPointDelete;
  const bool writes = node.kind >= PhysicalKind::kInsert || (is_direct && node.kind != PhysicalKind::kPointGet);
  Cost cost = Cost{0, writes ? rows * cost::kWrite : 0}.PlusStartup(is_direct ? cost::kRequest + cost::kGet : 0);
  for (const auto& input : node.inputs)
    cost = {cost.startup + input->estimate.startup_cost, cost.total + input->estimate.total_cost};
  SetEstimate(node, rows, cost);
}

std::vector<ColumnId> IdsOf(const std::vector<RelationColumn>& columns) {
  std::vector<ColumnId> ids;
  for (const RelationColumn& column : columns) ids.push_back(column.id);
  return ids;
}

StatusOr<Built> Builder::Build(const Relation& relation) {
  const PathPtr path = Cheapest(planner_.Plan(std::make_shared<Relation>(relation), {}));
  if (scopes_.empty()) evaluations_ = path->rows;  // of a data change's expressions
  return BuildPath(*path, 0);
}

StatusOr<Built> Builder::BuildLock(const RelationPtr& input, LockPurpose purpose) {
  const PathPtr path = Cheapest(planner_.PlanLock(input, purpose, {}));
  evaluations_ = path->rows;
  return BuildPath(*path, 0);
}

StatusOr<Built> Builder::BuildPath(const Path& path, double demand) {
  RETURN_IF_ERROR(CheckStackDepth());
  context_.Spend(2);
  RETURN_IF_ERROR(context_.status());
  const double fraction = demand > 0 ? std::min(1.0, demand / path.rows) : 1;
  const double tested = std::max(path.rows, path.inputs.empty() ? 0 : path.inputs[0]->rows);
  const double outer = std::exchange(evaluations_, cost::Rows(runs_ * fraction * tested));
  ASSIGN_OR_RETURN(Built built, BuildStep(path, demand));
  evaluations_ = outer;
  SetEstimate(*built.node, path.rows, path.cost);
  if (path.step == Path::Step::kScan && built.node->kind == PhysicalKind::kScan && context_.allows_columnar()) {
    const bool repays = path.accesses[0].entries * fraction >= cost::kColumnarRowsMin ||
                        context_.controls().columnar == PlannerControls::Columnar::kAlways;
    if (repays && path.accesses[0].may_be_columnar())
      plan_.has_columnar_scans = static_cast<PhysicalScan&>(*built.node).columnar = true;
  }
  return built;
}

StatusOr<Built> Builder::BuildInput(const Path& path, double demand) {
  return BuildPath(*path.inputs[0], demand * path.inputs[0]->rows / path.rows);
}

StatusOr<Built> Builder::BuildArranged(const Path& path, double demand, const std::vector<RelationColumn>& columns) {
  ASSIGN_OR_RETURN(Built built, BuildPath(path, demand));
  return Arrange(std::move(built), IdsOf(columns), columns);
}

StatusOr<Built> Builder::BuildStep(const Path& path, double demand) {
  switch (path.step) {
    case Path::Step::kRelation: return BuildRelation(path, demand);
    case Path::Step::kScan:
      if (path.accesses.empty()) return BuildVirtualScan(*path.relation, path.conditions);
      return BuildAccess(*path.relation, path.accesses[0], needed_, demand);
    case Path::Step::kIndexUnion: return BuildAlternatives(*path.relation, path.conditions, path.accesses);
    case Path::Step::kFirstRows: return BuildFirstRows(path);
    case Path::Step::kFilter:
    case Path::Step::kHashedFilter: return BuildFilter(path, demand);
    case Path::Step::kSort: return BuildSort(path, demand);
    case Path::Step::kHashJoin:
    case Path::Step::kMergeJoin:
    case Path::Step::kNestedLoop: return BuildJoin(path, demand);
    case Path::Step::kLookupJoin: return BuildLookupJoin(path, demand);
    case Path::Step::kLateralLoop: return BuildLateralJoin(path, demand);
    case Path::Step::kLock: return BuildLockRows(path, demand);
  }
  return InternalError("optimizer: unknown step");
}

StatusOr<Built> Builder::BuildRelation(const Path& path, double demand) {
  const Relation& r = *path.relation;
  switch (r.kind) {
    case Relation::Kind::kValues: return BuildValues(r);
    case Relation::Kind::kProjectSet: return BuildProjectSet(path, demand);
    case Relation::Kind::kProject: return BuildProject(path, demand);
    case Relation::Kind::kAggregate: return BuildAggregate(path, demand);
    case Relation::Kind::kWindow: return BuildWindow(path, demand);
    case Relation::Kind::kDistinct: return BuildDistinct(path, demand);
    case Relation::Kind::kLimit: return BuildLimit(path, demand);
    case Relation::Kind::kSetOp: return BuildSetOperation(path, demand);
    case Relation::Kind::kWith: return BuildWith(path, demand);
    case Relation::Kind::kCommonScan: return BuildCommonScan(r);
    case Relation::Kind::kChange: return BuildChange(r);
    case Relation::Kind::kExternal: {
      auto node = std::make_unique<PhysicalExternal>();
      for (const auto& column : r.columns) AddOutput(*node, column);
      return Built{std::move(node), IdsOf(r.columns)};
    }
    default: return InternalError("optimizer: unknown relation");
  }
}

// ---- leaves ------------------------------------------------------------------------------------------------

StatusOr<Built> Builder::BuildVirtualScan(const Relation& scan, const std::vector<ExprPtr>& conjuncts) {
  auto node = std::make_unique<PhysicalFindingScan>();
  Built built;
  node->table = scan.table;
  node->alias = scan.alias;
  for (size_t i = 0; i < scan.columns.size(); ++i) {
    if (!needed_.contains(scan.columns[i].id)) continue;
    AddOutput(*node, scan.columns[i]);
    node->ordinals.push_back(scan.ordinals[i]);
    built.slots.push_back(scan.columns[i].id);
  }
  if (!conjuncts.empty()) {
    ASSIGN_OR_RETURN(node->filter, Translate(MakeAnd(conjuncts), built.slots));
  }
  if (auto key = FindVirtualFilter(scan, conjuncts)) {
    ASSIGN_OR_RETURN(key->values, TranslateAll(key->values, {}));
    ASSIGN_OR_RETURN(key->array, Translate(key->array, {}));
    node->key = std::move(key);
  }
  built.node = std::move(node);
  return built;
}

StatusOr<std::unique_ptr<PhysicalTableLeaf>> Builder::LeafOf(const Access& access) {
  const KeyMatch& match = access.match;
  const std::vector<ColumnId> no_slots;
  if (match.full_key) {
    auto lookup = std::make_unique<PhysicalKeyLookup>();
    for (const auto& key : match.keys) {
      ASSIGN_OR_RETURN(auto translated, TranslateAll(key, no_slots));
      lookup->keys.push_back(std::move(translated));
    }
    ASSIGN_OR_RETURN(lookup->array, Translate(match.array, no_slots));
    lookup->reverse = access.reverse;
    return std::unique_ptr<PhysicalTableLeaf>(std::move(lookup));
  }
  auto scan = std::make_unique<PhysicalScan>();
  for (const auto& begin : match.begins) {
    ASSIGN_OR_RETURN(auto translated, TranslateAll(begin, no_slots));
    scan->begins.push_back(std::move(translated));
  }
  ASSIGN_OR_RETURN(scan->array, Translate(match.array, no_slots));
  scan->bounds = match.bounds;
  scan->skips_first = match.skips_first;
  scan->distinct_parts = access.distinct_parts;
  ASSIGN_OR_RETURN(scan->bounds.equal, TranslateAll(match.bounds.equal, no_slots));
  for (ExprPtr* const bound : {&scan->bounds.lower, &scan->bounds.upper, &scan->bounds.like}) {
    ASSIGN_OR_RETURN(*bound, Translate(*bound, no_slots));
  }
  ASSIGN_OR_RETURN(scan->bounds.lower_more, TranslateAll(match.bounds.lower_more, no_slots));
  ASSIGN_OR_RETURN(scan->bounds.upper_more, TranslateAll(match.bounds.upper_more, no_slots));
  scan->reverse = access.reverse;
  return std::unique_ptr<PhysicalTableLeaf>(std::move(scan));
}

StatusOr<Built> Builder::BuildFirstRows(const Path& path) {
  auto node = std::make_unique<PhysicalFirstRows>();
  node->rows = uint64_t(path.bound->value.as_int());
  node->in_order_first = uint64_t(path.demand);
  ASSIGN_OR_RETURN(Built in_order, BuildPath(*path.inputs[0], double(node->rows)));
  ASSIGN_OR_RETURN(Built sorted, BuildPath(*path.inputs[1], 0));
  Built built = Stacked(std::move(node), std::move(in_order));
  built.node->inputs.push_back(std::move(sorted.node));
  return built;
}

StatusOr<Built> Builder::BuildAccess(const Relation& scan, const Access& access, const ColumnSet& columns,
                                     double demand) {
  ASSIGN_OR_RETURN(std::unique_ptr<PhysicalTableLeaf> leaf, LeafOf(access));
  Built built;
  if (leaf->kind == PhysicalKind::kScan && demand > 0)
    static_cast<PhysicalScan&>(*leaf).row_hint = uint64_t(std::round(cost::Rows(demand)));
  leaf->table = scan.table;
  leaf->alias = scan.alias;
  leaf->index = access.match.index;
  leaf->index_only = leaf->index != 0 && !access.fetches && IsIndexOnly(scan, leaf->index, columns);
  for (size_t i = 0; i < scan.columns.size(); ++i) {
    if (!columns.contains(scan.columns[i].id)) continue;
    AddOutput(*leaf, scan.columns[i]);
    leaf->ordinals.push_back(scan.ordinals[i]);
    built.slots.push_back(scan.columns[i].id);
  }
  if (!access.match.rest.empty()) {
    ASSIGN_OR_RETURN(leaf->filter, Translate(MakeAnd(access.match.rest), built.slots));
  }
  if (access.nearest.distance) {
    NearestSearch& nearest = static_cast<PhysicalScan&>(*leaf).nearest;
    ASSIGN_OR_RETURN(nearest.distance, Translate(access.nearest.distance, built.slots));
    ASSIGN_OR_RETURN(nearest.target, Translate(access.nearest.target, {}));
    ASSIGN_OR_RETURN(nearest.count, Translate(access.nearest.count, {}));
    plan_.is_immutable = false;  // settings decide how far it searches
  }
  built.node = std::move(leaf);
  return built;
}

StatusOr<Built> Builder::BuildValues(const Relation& r) {
  auto node = std::make_unique<PhysicalValues>();
  Built built;
  for (const auto& column : r.columns) {
    AddOutput(*node, column);
    built.slots.push_back(column.id);
  }
  for (const auto& row : r.rows) {
    ASSIGN_OR_RETURN(auto translated, TranslateAll(row, {}));
    node->rows.push_back(std::move(translated));
  }
  // No columns and no rows written: the one empty row of a SELECT without FROM.
  if (r.columns.empty() && r.rows.empty()) node->rows.emplace_back();
  built.node = std::move(node);
  return built;
}

StatusOr<Built> Builder::BuildProjectSet(const Path& path, double demand) {
  const Relation& r = *path.relation;
  auto node = std::make_unique<PhysicalProjectSet>();
  Built built;
  if (!r.inputs.empty()) {
    ASSIGN_OR_RETURN(built, BuildInput(path, demand));
    node->output = built.node->output;
  }
  node->with_ordinality = r.with_ordinality;
  for (const SetCall& call : r.sets) {
    node->sets.push_back(call);
    ASSIGN_OR_RETURN(node->sets.back().args, TranslateAll(call.args, built.slots));
    for (const RelationColumn& output : call.outputs) AddOutput(*node, output);
  }
  for (const SetCall& call : r.sets)
    for (const RelationColumn& output : call.outputs) built.slots.push_back(output.id);
  if (r.with_ordinality) {
    AddOutput(*node, r.columns.back());
    built.slots.push_back(r.columns.back().id);
  }
  if (built.node) node->inputs.push_back(std::move(built.node));
  for (const SetCall& call : node->sets)
    if (IsVolatileRoutine(call.function) && !IsCalledOnce(*node, call)) ++volatile_parts_;
  return Built{.node = std::move(node), .slots = std::move(built.slots)};
}

// ---- inner nodes -------------------------------------------------------------------------------------------

std::vector<uint32_t> Builder::CommonsSince(size_t position) const {
  const std::set<uint32_t> distinct(common_scans_.begin() + ptrdiff_t(position), common_scans_.end());
  return {distinct.begin(), distinct.end()};
}

StatusOr<Built> Builder::BuildFilter(const Path& path, double demand) {
  const size_t common_scans = common_scans_.size();
  const Varying before = VaryingSoFar();
  ASSIGN_OR_RETURN(Built input, BuildInput(path, path.step == Path::Step::kFilter ? demand : 0));
  const bool hashes = path.step == Path::Step::kHashedFilter && VaryingSoFar() == before;
  ASSIGN_OR_RETURN(ExprPtr condition, Translate(MakeAnd(path.conditions), input.slots));
  if (!hashes) {
    auto node = std::make_unique<PhysicalFilter>();
    node->condition = std::move(condition);
    return Stacked(std::move(node), std::move(input));
  }
  auto node = std::make_unique<PhysicalHashedFilter>();
  node->condition = std::move(condition);
  // A run that stops early still reads much of the input, unless many rows match.
  node->runs_often = runs_ > kRepeatedRunsMin && (demand == 0 || demand * kRepeatedRunsMin >= path.rows);
  for (const ExprPtr& e : path.conditions) {
    const auto equality = AsOuterEquality(e, {input.slots.begin(), input.slots.end()});
    if (!equality) continue;
    ASSIGN_OR_RETURN(node->keys.emplace_back(), Translate(equality->own, input.slots));
    ASSIGN_OR_RETURN(node->values.emplace_back(), Translate(equality->outer, {}));
  }
  node->commons = CommonsSince(common_scans);
  return Stacked(std::move(node), std::move(input));
}

StatusOr<Built> Builder::BuildProject(const Path& path, double demand) {
  const Relation& r = *path.relation;
  ASSIGN_OR_RETURN(Built input, BuildInput(path, demand));
  auto node = std::make_unique<PhysicalProject>();
  Built built;
  bool identity = true;
  for (size_t i = 0; i < r.columns.size(); ++i) {
    if (!needed_.contains(r.columns[i].id) && IsMovable(r.exprs[i])) continue;
    ASSIGN_OR_RETURN(ExprPtr expr, Translate(r.exprs[i], input.slots));
    identity &= expr->kind == Expr::Kind::kSlot && expr->index == node->exprs.size();
    AddOutput(*node, r.columns[i]);
    node->exprs.push_back(std::move(expr));
    built.slots.push_back(r.columns[i].id);
  }
  if (identity && node->exprs.size() == input.slots.size()) {
    for (size_t i = 0; i < node->output.size(); ++i) input.node->output[i].name = node->output[i].name;
    built.node = std::move(input.node);
    return built;
  }
  node->inputs.push_back(std::move(input.node));
  built.node = std::move(node);
  return built;
}

StatusOr<Built> Builder::Arrange(Built built, const std::vector<ColumnId>& columns,
                                 const std::vector<RelationColumn>& types) {
  if (built.slots == columns) return built;
  auto node = std::make_unique<PhysicalProject>();
  for (size_t i = 0; i < columns.size(); ++i) {
    const auto slot = std::find(built.slots.begin(), built.slots.end(), columns[i]);
    if (slot == built.slots.end()) return InternalError("optimizer: column " + types[i].name + " is not produced below");
    node->exprs.push_back(MakeSlot(uint32_t(slot - built.slots.begin()), types[i].type, types[i].name));
    AddOutput(*node, types[i]);
  }
  const double rows = built.node->estimate.rows;
  node->inputs.push_back(std::move(built.node));
  SetEstimate(*node, rows);
  return Built{.node = std::move(node), .slots = columns};
}

StatusOr<Built> Builder::BuildAggregate(const Path& path, double demand) {
  const Relation& r = *path.relation;
  ASSIGN_OR_RETURN(Built input, BuildInput(path, path.keys.empty() ? 0 : demand));
  const bool is_sorted = path.keys.size() == r.exprs.size() && r.grouping_sets.empty();
  auto node =
      std::make_unique<PhysicalAggregate>(is_sorted ? PhysicalKind::kStreamAggregate : PhysicalKind::kHashAggregate);
  node->grouping_sets = r.grouping_sets;
  Built built;
  ASSIGN_OR_RETURN(node->presorted, TranslateKeys(path.keys, input.slots));
  ASSIGN_OR_RETURN(node->groups, TranslateAll(r.exprs, input.slots));
  for (const AggregateCall& call : r.aggregates) {
    PhysicalAggregateCall physical{
        .function = call.function, .args = {}, .result = call.output.type.oid, .distinct = call.distinct};
    ASSIGN_OR_RETURN(physical.args, TranslateAll(call.args, input.slots));
    ASSIGN_OR_RETURN(physical.filter, Translate(call.filter, input.slots));
    ASSIGN_OR_RETURN(physical.order_by, TranslateKeys(call.order_by, input.slots));
    node->aggregates.push_back(std::move(physical));
  }
  for (const auto& column : r.columns) {
    AddOutput(*node, column);
    built.slots.push_back(column.id);
  }
  node->inputs.push_back(std::move(input.node));
  built.node = std::move(node);
  return built;
}

StatusOr<Built> Builder::BuildWindow(const Path& path, double demand) {
  const Relation& r = *path.relation;
  ASSIGN_OR_RETURN(Built built, BuildInput(path, path.keys.empty() && !path.lookahead ? 0 : demand));
  auto node = std::make_unique<PhysicalWindow>();
  ASSIGN_OR_RETURN(node->partition_by, TranslateAll(r.exprs, built.slots));
  ASSIGN_OR_RETURN(node->order_by, TranslateKeys(r.sort_keys, built.slots));
  ASSIGN_OR_RETURN(node->presorted, TranslateKeys(path.keys, built.slots));
  node->lookahead = path.lookahead;
  node->keeps_order = path.keeps_order;
  node->output = built.node->output;
  for (const WindowCall& call : r.windows) {
    node->calls.push_back(call);
    ASSIGN_OR_RETURN(node->calls.back().args, TranslateAll(call.args, built.slots));
    ASSIGN_OR_RETURN(node->calls.back().filter, Translate(call.filter, built.slots));
    WindowFrame& frame = node->calls.back().frame;
    for (ExprPtr* const e :
         {&frame.start_offset, &frame.end_offset, &frame.range_key, &frame.range_start, &frame.range_end}) {
      ASSIGN_OR_RETURN(*e, Translate(*e, built.slots));
    }
    AddOutput(*node, call.output);
  }
  // Two windows' columns: an input's own come first.
  for (const WindowCall& call : r.windows) built.slots.push_back(call.output.id);
  node->inputs.push_back(std::move(built.node));
  return Built{.node = std::move(node), .slots = std::move(built.slots)};
}

StatusOr<Built> Builder::BuildDistinct(const Path& path, double demand) {
  const Relation& r = *path.relation;
  const bool whole_rows = IsSubset(Outputs(r), {r.on.begin(), r.on.end()});
  const std::vector<RelationColumn> columns = NeededColumns(r);
  ASSIGN_OR_RETURN(Built input, BuildInput(path, whole_rows && path.keys.empty() ? 0 : demand));
  ASSIGN_OR_RETURN(input, Arrange(std::move(input), IdsOf(columns), columns));
  if (whole_rows && (path.keys.empty() || path.keys.size() < columns.size())) {
    auto node = std::make_unique<PhysicalAggregate>(PhysicalKind::kHashAggregate);
    for (uint32_t i = 0; i < columns.size(); ++i) node->groups.push_back(MakeSlot(i, columns[i].type, columns[i].name));
    ASSIGN_OR_RETURN(node->presorted, TranslateKeys(path.keys, input.slots));
    return Stacked(std::move(node), std::move(input));
  }
  auto node = std::make_unique<PhysicalDistinctOn>();
  for (const ColumnId id : r.on) node->on.push_back(uint32_t(std::ranges::find(input.slots, id) - input.slots.begin()));
  return Stacked(std::move(node), std::move(input));
}

StatusOr<Built> Builder::BuildSort(const Path& path, double demand) {
  constexpr double kSegmentRows = 32;  // read beyond the last row that is needed
  ASSIGN_OR_RETURN(Built input, BuildInput(path, path.presorted > 0 && demand > 0 ? demand + kSegmentRows : 0));
  auto node = std::make_unique<PhysicalSort>();
  node->presorted = path.presorted;
  ASSIGN_OR_RETURN(node->keys, TranslateKeys(path.keys, input.slots));
  ASSIGN_OR_RETURN(node->top, Translate(path.bound, {}));
  return Stacked(std::move(node), std::move(input));
}

StatusOr<Built> Builder::BuildLimit(const Path& path, double demand) {
  const Relation& r = *path.relation;
  ASSIGN_OR_RETURN(Built input, BuildPath(*path.inputs[0], path.demand > 0 ? path.demand : demand));
  auto node = std::make_unique<PhysicalLimit>();
  ASSIGN_OR_RETURN(node->limit, Translate(r.limit, {}));
  ASSIGN_OR_RETURN(node->offset, Translate(r.offset, {}));
  ASSIGN_OR_RETURN(node->ties, TranslateKeys(r.sort_keys, input.slots));
  return Stacked(std::move(node), std::move(input));
}

StatusOr<Built> Builder::BuildSetOperation(const Path& path, double demand) {
  const Relation& r = *path.relation;
  auto node = std::make_unique<PhysicalSetOperation>();
  node->operation = r.set_operation;
  node->all = r.set_all;
  if (path.pruning) {
    const auto pruning = std::make_shared<PartitionPruning>(*path.pruning);
    ASSIGN_OR_RETURN(pruning->values, TranslateAll(pruning->values, {}));
    node->pruning = pruning;
  }
  ASSIGN_OR_RETURN(node->order, TranslateKeys(path.keys, IdsOf(r.columns)));
  for (size_t i = 0; i < r.inputs.size(); ++i) {
    ASSIGN_OR_RETURN(Built side, BuildArranged(*path.inputs[i], node->IsAppend() ? demand : 0, r.inputs[i]->columns));
    node->inputs.push_back(std::move(side.node));
  }
  for (const auto& column : r.columns) AddOutput(*node, column);
  return Built{std::move(node), IdsOf(r.columns)};
}

StatusOr<Built> Builder::BuildWith(const Path& path, double demand) {
  const Relation& r = *path.relation;
  ASSIGN_OR_RETURN(Built built, BuildInput(path, demand));
  auto node = std::make_unique<PhysicalWith>();
  node->output = built.node->output;
  node->commons = r.commons;
  node->inputs.push_back(std::move(built.node));
  for (size_t i = 1; i < r.inputs.size(); ++i) {
    const Relation& common = *r.inputs[i];
    made_commons_.push_back({.number = r.commons[i - 1]});
    ASSIGN_OR_RETURN(Built table, BuildArranged(*path.inputs[i], 0, common.columns));
    volatile_parts_ -= made_commons_.back().own_scans;  // the recursion as a whole is repeatable
    made_commons_.pop_back();
    node->inputs.push_back(std::move(table.node));
    ColumnSet outer;
    AddOuterReads(common, outer);
    node->reruns.push_back(!outer.empty());
  }
  built.node = std::move(node);
  return built;
}

StatusOr<Built> Builder::BuildCommonScan(const Relation& r) {
  common_scans_.push_back(r.commons[0]);
  auto node = std::make_unique<PhysicalCommonScan>();
  Built built;
  node->common = r.commons[0];
  node->name = r.alias;
  // A step of a recursive query finds other rows each time.
  const auto made = std::ranges::find(made_commons_, r.commons[0], &MadeCommon::number);
  if (made != made_commons_.end()) {
    ++made->own_scans;
    ++volatile_parts_;
  }
  // Whoever reads the table depends on the outer columns that it is made of, and runs again when they change.
  RETURN_IF_ERROR(TranslateAll(r.exprs, {}).status());
  for (const auto& column : r.columns) {
    AddOutput(*node, column);
    built.slots.push_back(column.id);
  }
  built.node = std::move(node);
  return built;
}

// ---- expressions -------------------------------------------------------------------------------------------

StatusOr<std::vector<ExprPtr>> Builder::TranslateAll(const std::vector<ExprPtr>& exprs,
                                                     const std::vector<ColumnId>& slots) {
  std::vector<ExprPtr> out;
  out.reserve(exprs.size());
  for (const auto& e : exprs) {
    ASSIGN_OR_RETURN(ExprPtr translated, Translate(e, slots));
    out.push_back(std::move(translated));
  }
  return out;
}

StatusOr<ExprPtr> Builder::Translate(const ExprPtr& expr, const std::vector<ColumnId>& slots) {
  if (!expr) return ExprPtr();
  RETURN_IF_ERROR(CheckStackDepth());
  if (expr->kind == Expr::Kind::kColumn) {
    const auto slot = std::find(slots.begin(), slots.end(), expr->column);
    if (slot != slots.end()) return MakeSlot(uint32_t(slot - slots.begin()), expr->type, expr->name, expr->qualifier);
    auto variable = std::make_shared<Expr>(*expr);
    variable->kind = Expr::Kind::kVariable;
    ASSIGN_OR_RETURN(variable->index, VariableOf(expr));
    ++scopes_.back().variable_reads;
    return ExprPtr(variable);
  }
  for (const Operator* const op : expr->operators) {
    plan_.is_immutable &= op->function->volatility == Volatility::kImmutable;
    if (op->function->volatility == Volatility::kVolatile) ++volatile_parts_;
  }
  if (expr->kind == Expr::Kind::kSubquery && expr->query) return TranslateSubquery(expr, slots);
  if (expr->kind == Expr::Kind::kOr) {
    const ExprPtr joined = JoinAlternatives(expr);
    if (joined != expr) return Translate(joined, slots);
  }
  if ((expr->function || expr->cast) && OwnVolatility(*expr) == Volatility::kVolatile) ++volatile_parts_;
  if (OwnVolatility(*expr) != Volatility::kImmutable || VaryingJsonType(*expr)) plan_.is_immutable = false;
  Status failed;
  ExprPtr mapped = MapChildren(expr, [&](const ExprPtr& child) -> ExprPtr {
    auto translated = Translate(child, slots);
    if (translated.ok()) return *translated;
    failed = translated.status();
    return child;
  });
  if (!failed.ok()) return failed;
  return mapped;
}

// Returns the variable of an outer column. The scope whose row has the column sets it, and inner scopes inherit it.
StatusOr<uint32_t> Builder::VariableOf(const ExprPtr& column) {
  const ColumnId id = column->column;
  const auto source = std::find_if(scopes_.rbegin(), scopes_.rend(), [&](const Scope& scope) {
    return scope.variables.contains(id) || std::ranges::contains(scope.around, id);
  });
  if (source == scopes_.rend()) return InternalError("optimizer: column " + column->name + " is not in its row");
  const uint32_t variable = source->variables.contains(id) ? source->variables.at(id) : plan_.variable_count++;
  for (Scope* const scope : {&*source, &scopes_.back()}) {
    scope->variables.try_emplace(id, variable);
    scope->exprs.try_emplace(id, column);
  }
  return variable;
}

namespace {

bool WantsAllRows(const Expr& subquery) {
  return subquery.subquery_kind != Expr::SubqueryKind::kExists && subquery.subquery_kind != Expr::SubqueryKind::kScalar;
}

}  // namespace

StatusOr<std::optional<uint32_t>> Builder::FindSharedSubplan(const Expr& subquery, const std::vector<ColumnId>& slots) {
  for (const SharedSubplan& shared : shared_subplans_) {
    if (shared.query != subquery.query || shared.all_rows != WantsAllRows(subquery)) continue;
    ASSIGN_OR_RETURN(const std::vector<ExprPtr> values, TranslateAll(shared.outer_columns, slots));
    const auto is_same = [](const ExprPtr& value, const VariableBinding& binding) {
      return value->kind == Expr::Kind::kVariable && value->index == binding.variable;
    };
    if (std::ranges::equal(values, plan_.subplans[shared.number].variables, is_same))
      return std::optional(shared.number);
  }
  return std::optional<uint32_t>();
}

StatusOr<ExprPtr> Builder::TranslateSubquery(const ExprPtr& expr, const std::vector<ColumnId>& slots) {
  auto copy = std::make_shared<Expr>(*expr);
  copy->query = nullptr;
  ASSIGN_OR_RETURN(const std::optional<uint32_t> shared, FindSharedSubplan(*expr, slots));
  if (shared) {
    copy->index = *shared;
    common_scans_.append_range(plan_.subplans[*shared].commons);
    if (!plan_.subplans[*shared].variables.empty()) {
      ++volatile_parts_;
      ++parts_in_subqueries_;
    }
    ASSIGN_OR_RETURN(copy->args, TranslateAll(expr->args, slots));
    return ExprPtr(copy);
  }
  scopes_.push_back({.around = slots});
  const uint32_t volatile_parts = volatile_parts_;
  const uint32_t parts_in_subqueries = parts_in_subqueries_;
  const size_t common_scans = common_scans_.size();
  const PathPtr path = planner_.PlanSubquery(*expr, evaluations_);
  const double runs = std::exchange(runs_, SubqueryReads(expr).empty() ? 1 : evaluations_);
  const bool is_exists = expr->subquery_kind == Expr::SubqueryKind::kExists;
  ASSIGN_OR_RETURN(Built built, is_exists ? BuildPath(*path, 1) : BuildArranged(*path, 0, expr->query->columns));
  runs_ = runs;
  PhysicalSubplan subplan;
  subplan.root = std::move(built.node);
  subplan.commons = CommonsSince(common_scans);
  subplan.repeatable = volatile_parts_ == volatile_parts;
  parts_in_subqueries_ = parts_in_subqueries + (volatile_parts_ - volatile_parts);
  std::vector<ExprPtr> outer_columns;
  for (const auto& [column, variable] : scopes_.back().variables)
    outer_columns.push_back(scopes_.back().exprs.at(column));
  ASSIGN_OR_RETURN(subplan.variables, CloseScope(slots));
  copy->index = uint32_t(plan_.subplans.size());
  if (subplan.variables.empty() ||
      (!subplan.repeatable && std::ranges::all_of(subplan.variables, &VariableBinding::is_inherited)))
    shared_subplans_.push_back({expr->query, WantsAllRows(*expr), copy->index, std::move(outer_columns)});
  plan_.subplans.push_back(std::move(subplan));
  ASSIGN_OR_RETURN(copy->args, TranslateAll(expr->args, slots));
  return ExprPtr(copy);
}

// Ends the innermost scope: its variables, with their values as seen from the row around it.
StatusOr<std::vector<VariableBinding>> Builder::CloseScope(const std::vector<ColumnId>& slots) {
  const Scope scope = std::move(scopes_.back());
  scopes_.pop_back();
  std::vector<VariableBinding> bindings;
  for (const auto& [column, variable] : scope.variables) {
    VariableBinding binding{.variable = variable};
    ASSIGN_OR_RETURN(binding.value, Translate(scope.exprs.at(column), slots));
    bindings.push_back(std::move(binding));
  }
  return bindings;
}

StatusOr<std::vector<SortKey>> Builder::TranslateKeys(std::vector<SortKey> keys, const std::vector<ColumnId>& slots) {
  for (SortKey& key : keys) {
    ASSIGN_OR_RETURN(key.expr, Translate(key.expr, slots));
  }
  return keys;
}

}  // namespace orrery::sql::optimizer
