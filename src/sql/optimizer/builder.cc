#include "sql/optimizer/builder.h"

#include <algorithm>
#include <cmath>

#include "sql/optimizer/access.h"
#include "sql/optimizer/alternatives.h"
#include "sql/optimizer/expression_growth.h"
#include "sql/optimizer/keys.h"
#include "sql/optimizer/rewrite/normalize.h"
#include "sql/optimizer/virtual_keys.h"

namespace orrery::sql::optimizer {
namespace {

// PostgreSQL's cost units, so that EXPLAIN reads familiarly.
constexpr double kCpuTupleCost = 0.01;
constexpr double kCpuOperatorCost = 0.0025;
constexpr double kKeyAccessCost = 0.1;

double WidthOf(const std::vector<OutputColumn>& output) {
  double width = 0;
  for (const auto& column : output) {
    const TypeInfo* info = FindType(column.type.oid);
    width += info && info->length > 0 ? info->length : 32;
  }
  return width;
}

void AddOutput(PhysicalNode& node, const RelationColumn& column) { node.output.push_back({column.name, column.type}); }

// Whether rows in order `have` are in the wished order too.
bool InOrder(const std::vector<SortKey>& wish, const std::vector<SortKey>& have) {
  if (wish.empty() || wish.size() > have.size()) return false;
  for (size_t i = 0; i < wish.size(); ++i) {
    if (!SameExpr(*wish[i].expr, *have[i].expr) || wish[i].direction != have[i].direction || wish[i].nulls != have[i].nulls) {
      return false;
    }
  }
  return true;
}

std::optional<uint64_t> ConstantCount(const ExprPtr& e) {
  if (!e) return std::nullopt;
  if (e->kind != Expr::Kind::kConstant || e->value.is_null() || e->value.as_int() < 0) return std::nullopt;
  return uint64_t(e->value.as_int());
}

}  // namespace

void SetEstimate(PhysicalNode& node, double rows) {
  double startup = 0;
  double total = 0;
  double input_rows = 0;
  for (const auto& input : node.inputs) {
    startup += input->estimate.startup_cost;
    total += input->estimate.total_cost;
    input_rows += input->estimate.rows;
  }
  switch (node.kind) {
    case PhysicalKind::kSort:
      total += 2 * kCpuOperatorCost * input_rows * std::log2(std::max(2.0, input_rows));
      startup = total;
      break;
    case PhysicalKind::kHashAggregate:
      total += kCpuOperatorCost * input_rows;
      startup = total;
      break;
    case PhysicalKind::kScan:
    case PhysicalKind::kKeyLookup:
      startup = kKeyAccessCost;
      total = kKeyAccessCost + rows * kCpuTupleCost;
      break;
    default:
      break;
  }
  node.estimate = {startup, total + rows * kCpuTupleCost, std::max(1.0, std::floor(rows)), WidthOf(node.output)};
}

StatusOr<Built> Builder::Build(const Relation& r, const Wish& wish) {
  RETURN_IF_ERROR(stack_.Check());
  switch (r.kind) {
    case Relation::Kind::kScan: return BuildScan(r, {}, wish);
    case Relation::Kind::kValues: return BuildValues(r);
    case Relation::Kind::kProjectSet: return BuildProjectSet(r);
    case Relation::Kind::kFilter: return BuildFilter(r, wish);
    case Relation::Kind::kProject: return BuildProject(r, wish);
    case Relation::Kind::kJoin: return BuildJoin(r, wish);
    case Relation::Kind::kAggregate: return BuildAggregate(r);
    case Relation::Kind::kWindow: return BuildWindow(r);
    case Relation::Kind::kDistinct: return BuildDistinct(r);
    case Relation::Kind::kSort: return BuildSort(r, wish);
    case Relation::Kind::kLock: return BuildLock(r.inputs[0], LockPurpose::kHold, wish);
    case Relation::Kind::kLimit: return BuildLimit(r);
    case Relation::Kind::kSetOp: return BuildSetOperation(r);
    case Relation::Kind::kWith: return BuildWith(r, wish);
    case Relation::Kind::kCommonScan: return BuildCommonScan(r);
    case Relation::Kind::kChange: return BuildChange(r);
    case Relation::Kind::kExternal: {
      auto node = std::make_unique<PhysicalExternal>();
      Built built;
      for (const auto& column : r.columns) {
        AddOutput(*node, column);
        built.slots.push_back(column.id);
      }
      SetEstimate(*node, EstimateRows(r));
      built.node = std::move(node);
      return built;
    }
  }
  return InternalError("optimizer: unknown relation");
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
  if (auto key = FindVirtualKey(scan, conjuncts)) {
    ASSIGN_OR_RETURN(key->values, TranslateAll(key->values, {}));
    ASSIGN_OR_RETURN(key->array, Translate(key->array, {}));
    node->key = std::move(key);
  }
  SetEstimate(*node, EstimateRows(scan));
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
    lookup->reverse = access.direction < 0;
    return std::unique_ptr<PhysicalTableLeaf>(std::move(lookup));
  }
  auto scan = std::make_unique<PhysicalScan>();
  for (const auto& begin : match.begins) {
    ASSIGN_OR_RETURN(auto translated, TranslateAll(begin, no_slots));
    scan->begins.push_back(std::move(translated));
  }
  ASSIGN_OR_RETURN(scan->array, Translate(match.array, no_slots));
  scan->bounds = match.bounds;
  ASSIGN_OR_RETURN(scan->bounds.equal, TranslateAll(match.bounds.equal, no_slots));
  for (ExprPtr* const bound : {&scan->bounds.lower, &scan->bounds.upper, &scan->bounds.like}) {
    ASSIGN_OR_RETURN(*bound, Translate(*bound, no_slots));
  }
  ASSIGN_OR_RETURN(scan->bounds.lower_more, TranslateAll(match.bounds.lower_more, no_slots));
  ASSIGN_OR_RETURN(scan->bounds.upper_more, TranslateAll(match.bounds.upper_more, no_slots));
  scan->reverse = access.direction < 0;
  return std::unique_ptr<PhysicalTableLeaf>(std::move(scan));
}

StatusOr<Built> Builder::BuildScan(const Relation& scan, const std::vector<ExprPtr>& conjuncts, const Wish& wish) {
  if (scan.table->virtual_table) return BuildVirtualScan(scan, conjuncts);
  const Access access =
      ChooseAccess(scan, conjuncts, {.columns = needed_, .order = wish.order, .row_count = wish.row_count});
  const std::vector<Access> alternatives = ChooseAlternatives(scan, conjuncts, access.cost);
  if (!alternatives.empty()) return BuildAlternatives(scan, conjuncts, alternatives);
  if (!wish.may_need_more) {
    const auto ways =
        ChooseFirstRows(scan, conjuncts, {.columns = needed_, .order = wish.order, .row_count = wish.row_count});
    if (ways) return BuildFirstRows(scan, *ways, wish);
  }
  return BuildAccess(scan, access, needed_, wish);
}

StatusOr<Built> Builder::BuildFirstRows(const Relation& scan, const FirstRowsWays& ways, const Wish& wish) {
  ASSIGN_OR_RETURN(Built found, BuildAccess(scan, ways.by_condition, needed_, {}));
  auto sort = std::make_unique<PhysicalSort>();
  for (const SortKey& key : wish.order) {
    sort->keys.push_back(key);
    ASSIGN_OR_RETURN(sort->keys.back().expr, Translate(key.expr, found.slots));
  }
  sort->top = MakeConstant({oid::kInt8, -1}, Datum::Int(int64_t(*wish.row_count)));
  sort->output = found.node->output;
  const double rows = found.node->estimate.rows;
  sort->inputs.push_back(std::move(found.node));
  SetEstimate(*sort, rows);
  ASSIGN_OR_RETURN(Built built, BuildAccess(scan, ways.in_order, needed_, wish));
  auto node = std::make_unique<PhysicalFirstRows>();
  node->rows = *wish.row_count;
  node->output = built.node->output;
  node->inputs.push_back(std::move(built.node));
  node->inputs.push_back(std::move(sort));
  SetEstimate(*node, std::min(rows, double(*wish.row_count)));
  built.node = std::move(node);
  return built;
}

StatusOr<Built> Builder::BuildAccess(const Relation& scan, const Access& access, const ColumnSet& columns,
                                     const Wish& wish) {
  ASSIGN_OR_RETURN(std::unique_ptr<PhysicalTableLeaf> leaf, LeafOf(access));
  Built built;
  built.ordered = access.direction != 0;
  if (leaf->kind == PhysicalKind::kScan && (wish.order.empty() || built.ordered)) {
    static_cast<PhysicalScan&>(*leaf).row_hint = wish.row_count;
  }
  leaf->table = scan.table;
  leaf->alias = scan.alias;
  leaf->index = access.match.index;
  leaf->index_only = access.index_only;
  for (size_t i = 0; i < scan.columns.size(); ++i) {
    if (!columns.contains(scan.columns[i].id)) continue;
    AddOutput(*leaf, scan.columns[i]);
    leaf->ordinals.push_back(scan.ordinals[i]);
    built.slots.push_back(scan.columns[i].id);
  }
  if (!access.match.rest.empty()) {
    ASSIGN_OR_RETURN(leaf->filter, Translate(MakeAnd(access.match.rest), built.slots));
  }
  SetEstimate(*leaf, access.rows.value_or(MatchedRows(access.match, options_.default_table_rows)));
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
  SetEstimate(*node, double(node->rows.size()));
  built.node = std::move(node);
  return built;
}

StatusOr<Built> Builder::BuildProjectSet(const Relation& r) {
  auto node = std::make_unique<PhysicalProjectSet>();
  Built built;
  if (!r.inputs.empty()) {
    ASSIGN_OR_RETURN(built, Build(*r.inputs[0]));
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
  SetEstimate(*node, EstimateRows(r));
  return Built{.node = std::move(node), .slots = std::move(built.slots)};
}

// ---- inner nodes -------------------------------------------------------------------------------------------

Built Builder::Filtered(Built input, ExprPtr condition) {
  auto node = std::make_unique<PhysicalFilter>();
  node->condition = std::move(condition);
  node->output = input.node->output;
  const double rows = input.node->estimate.rows * 0.3;
  node->inputs.push_back(std::move(input.node));
  SetEstimate(*node, rows);
  input.node = std::move(node);
  return input;
}

namespace {

// `own = outer`, either way round: one side over the columns of a relation, the other over those of outer queries.
struct OuterEquality {
  ExprPtr own, outer;
};
std::optional<OuterEquality> AsOuterEquality(const ExprPtr& e, const ColumnSet& columns) {
  if (e->kind != Expr::Kind::kFunction || !e->op || e->op->name != "=" || !e->op->hashes) return std::nullopt;
  if (VolatilityOf(*e) == Volatility::kVolatile || LacksCollation(*e)) return std::nullopt;  // subqueries too
  for (const bool swapped : {false, true}) {
    const ColumnSet own = Reads(e->args[swapped ? 1 : 0]);
    const ColumnSet outer = Reads(e->args[swapped ? 0 : 1]);
    if (own.empty() || outer.empty() || !IsSubset(own, columns) || Intersects(outer, columns)) continue;
    return OuterEquality{e->args[swapped ? 1 : 0], e->args[swapped ? 0 : 1]};
  }
  return std::nullopt;
}

// Whether the key of the scanned table is given by columns of outer queries: then it finds the rows faster than a hash.
bool IsAccessByOuterKey(const Relation& input, const std::vector<ExprPtr>& conjuncts) {
  if (input.kind != Relation::Kind::kScan) return false;
  const KeyMatch match = BestMatch(input, conjuncts);
  const auto reads = [](const ExprPtr& e) { return e && !Reads(e).empty(); };
  const auto any_reads = [&](const std::vector<ExprPtr>& key) { return std::any_of(key.begin(), key.end(), reads); };
  return std::any_of(match.keys.begin(), match.keys.end(), any_reads) ||
         std::any_of(match.begins.begin(), match.begins.end(), any_reads) || any_reads(match.bounds.equal) ||
         reads(match.array) || reads(match.bounds.lower) || reads(match.bounds.upper);
}

}  // namespace

// Inside a subquery: a filter that compares its input with outer columns by equality, over an input that does not vary.
StatusOr<std::optional<Built>> Builder::TryHashedFilter(const Relation& input, const std::vector<ExprPtr>& conjuncts,
                                                        const Wish& wish) {
  const ColumnSet columns = Outputs(input);
  std::vector<ExprPtr> own;
  std::vector<ExprPtr> varying;
  std::vector<OuterEquality> equalities;
  for (const ExprPtr& e : conjuncts) {
    const bool varies = !IsSubset(Reads(e), columns) || VolatilityOf(*e) == Volatility::kVolatile;
    (varies ? varying : own).push_back(e);
    if (auto equality = AsOuterEquality(e, columns)) equalities.push_back(std::move(*equality));
  }
  if (equalities.empty() || IsAccessByOuterKey(input, conjuncts)) return std::optional<Built>();
  const Varying before = VaryingSoFar();
  const Wish below{.order = wish.order};
  auto built = input.kind == Relation::Kind::kScan ? BuildScan(input, own, below) : Build(input, below);
  if (!built.ok()) return built.status();
  if (input.kind != Relation::Kind::kScan && !own.empty()) {
    ASSIGN_OR_RETURN(ExprPtr condition, Translate(MakeAnd(own), built->slots));
    *built = Filtered(std::move(*built), std::move(condition));
  }
  const bool same = VaryingSoFar() == before;
  ASSIGN_OR_RETURN(ExprPtr condition, Translate(MakeAnd(varying), built->slots));
  if (!same) return std::optional<Built>(Filtered(std::move(*built), std::move(condition)));
  auto node = std::make_unique<PhysicalHashedFilter>();
  for (const OuterEquality& equality : equalities) {
    ASSIGN_OR_RETURN(ExprPtr key, Translate(equality.own, built->slots));
    ASSIGN_OR_RETURN(ExprPtr value, Translate(equality.outer, {}));
    node->keys.push_back(std::move(key));
    node->values.push_back(std::move(value));
  }
  node->condition = std::move(condition);
  node->output = built->node->output;
  const double rows = built->node->estimate.rows * 0.3;
  node->inputs.push_back(std::move(built->node));
  SetEstimate(*node, rows);
  built->node = std::move(node);
  return std::optional<Built>(std::move(*built));
}

StatusOr<Built> Builder::BuildFilter(const Relation& r, const Wish& wish) {
  const Relation& input = *r.inputs[0];
  std::vector<ExprPtr> conjuncts;
  SplitConjuncts(r.condition, conjuncts);
  if (!scopes_.empty()) {
    ASSIGN_OR_RETURN(auto hashed, TryHashedFilter(input, conjuncts, wish));
    if (hashed) return std::move(*hashed);
  }
  if (input.kind == Relation::Kind::kScan) return BuildScan(input, conjuncts, wish);
  ASSIGN_OR_RETURN(Built built, Build(input, {.order = wish.order}));
  ASSIGN_OR_RETURN(ExprPtr condition, Translate(r.condition, built.slots));
  return Filtered(std::move(built), std::move(condition));
}

StatusOr<Built> Builder::BuildProject(const Relation& r, const Wish& wish) {
  const auto order = OrderBelow(r, wish.order);
  const Wish below = order ? Wish{*order, wish.row_count, wish.may_need_more} : Wish{};
  ASSIGN_OR_RETURN(Built input, Build(*r.inputs[0], below));
  auto node = std::make_unique<PhysicalProject>();
  Built built;
  built.ordered = order && input.ordered;
  bool identity = true;
  for (size_t i = 0; i < r.columns.size(); ++i) {
    if (!needed_.contains(r.columns[i].id) && VolatilityOf(*r.exprs[i]) != Volatility::kVolatile) continue;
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
  const double rows = input.node->estimate.rows;
  node->inputs.push_back(std::move(input.node));
  SetEstimate(*node, rows);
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
  return Built{.node = std::move(node), .slots = columns, .ordered = built.ordered};
}

StatusOr<Built> Builder::BuildAggregate(const Relation& r) {
  ASSIGN_OR_RETURN(auto extremes, TryExtremes(r));
  if (extremes) return std::move(*extremes);
  ASSIGN_OR_RETURN(Built input, Build(*r.inputs[0]));
  const bool is_one_group = r.exprs.empty() && r.grouping_sets.empty();
  auto node = std::make_unique<PhysicalAggregate>(is_one_group ? PhysicalKind::kStreamAggregate
                                                               : PhysicalKind::kHashAggregate);
  node->grouping_sets = r.grouping_sets;
  Built built;
  ASSIGN_OR_RETURN(node->groups, TranslateAll(r.exprs, input.slots));
  for (const AggregateCall& call : r.aggregates) {
    PhysicalAggregateCall physical{
        .function = call.function, .args = {}, .result = call.output.type.oid, .distinct = call.distinct};
    ASSIGN_OR_RETURN(physical.args, TranslateAll(call.args, input.slots));
    ASSIGN_OR_RETURN(physical.filter, Translate(call.filter, input.slots));
    for (const SortKey& key : call.order_by) {
      physical.order_by.push_back(key);
      ASSIGN_OR_RETURN(physical.order_by.back().expr, Translate(key.expr, input.slots));
    }
    node->aggregates.push_back(std::move(physical));
  }
  for (const auto& column : r.columns) {
    AddOutput(*node, column);
    built.slots.push_back(column.id);
  }
  node->inputs.push_back(std::move(input.node));
  SetEstimate(*node, EstimateRows(r));
  built.node = std::move(node);
  return built;
}

StatusOr<Built> Builder::BuildWindow(const Relation& r) {
  ASSIGN_OR_RETURN(Built built, Build(*r.inputs[0]));
  auto node = std::make_unique<PhysicalWindow>();
  ASSIGN_OR_RETURN(node->partition_by, TranslateAll(r.exprs, built.slots));
  for (const SortKey& key : r.sort_keys) {
    node->order_by.push_back(key);
    ASSIGN_OR_RETURN(node->order_by.back().expr, Translate(key.expr, built.slots));
  }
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
  const double rows = built.node->estimate.rows;
  node->inputs.push_back(std::move(built.node));
  SetEstimate(*node, rows);
  return Built{.node = std::move(node), .slots = std::move(built.slots)};
}

namespace {
// Whether the column is the same for all rows of one run of `input`.
bool IsSameForAll(ColumnId id, const Relation& input) {
  if (input.kind != Relation::Kind::kProject) return false;
  const auto column =
      std::find_if(input.columns.begin(), input.columns.end(), [&](const RelationColumn& c) { return c.id == id; });
  if (column == input.columns.end()) return false;
  const ExprPtr& made = input.exprs[size_t(column - input.columns.begin())];
  return VolatilityOf(*made) != Volatility::kVolatile && !HasSubquery(*made) &&
         !Intersects(Reads(made), Outputs(*input.inputs[0]));
}

// DISTINCT over a projection, by the columns that vary alone: the others are added above. Null if all vary.
RelationPtr DistinctByVarying(const Relation& r) {
  const Relation& input = *r.inputs[0];
  auto varying = std::make_shared<Relation>(input);
  varying->columns.clear();
  varying->exprs.clear();
  auto out = std::make_shared<Relation>(input);
  for (size_t i = 0; i < input.columns.size(); ++i) {
    const RelationColumn& column = input.columns[i];
    if (IsSameForAll(column.id, input)) continue;
    varying->columns.push_back(column);
    varying->exprs.push_back(input.exprs[i]);
    out->exprs[i] = MakeColumn(column.id, column.type, column.name);
  }
  if (varying->columns.size() == input.columns.size()) return nullptr;
  auto rows = std::make_shared<Relation>(r);
  if (varying->columns.empty()) {  // one row is as good as all
    rows->kind = Relation::Kind::kLimit;
    rows->limit = MakeConstant({oid::kInt8, -1}, Datum::Int(1));
    return rows;
  }
  rows->columns = varying->columns;
  rows->on.clear();
  for (const RelationColumn& column : varying->columns) rows->on.push_back(column.id);
  rows->inputs = {std::move(varying)};
  out->inputs = {std::move(rows)};
  return out;
}
}  // namespace

StatusOr<Built> Builder::BuildDistinct(const Relation& r) {
  const bool whole_rows = r.on.size() >= r.columns.size();
  if (whole_rows && !r.columns.empty() && r.inputs[0]->kind == Relation::Kind::kProject) {
    if (const RelationPtr fewer = DistinctByVarying(r)) return Build(*fewer);
  }
  Wish wish;
  if (!whole_rows) {
    for (const ColumnId id : r.on) {
      const auto column = std::find_if(r.columns.begin(), r.columns.end(), [&](const auto& c) { return c.id == id; });
      if (column != r.columns.end()) wish.order.push_back({.expr = MakeColumn(id, column->type, column->name)});
    }
  }
  ASSIGN_OR_RETURN(Built input, Build(*r.inputs[0], wish));
  std::vector<ColumnId> columns;
  std::vector<RelationColumn> output;
  for (const auto& column : r.columns) {
    if (!needed_.contains(column.id)) continue;
    columns.push_back(column.id);
    output.push_back(column);
  }
  ASSIGN_OR_RETURN(input, Arrange(std::move(input), columns, output));
  if (whole_rows) {
    auto node = std::make_unique<PhysicalAggregate>(PhysicalKind::kHashAggregate);
    for (size_t i = 0; i < columns.size(); ++i)
      node->groups.push_back(MakeSlot(uint32_t(i), output[i].type, output[i].name));
    node->output = input.node->output;
    node->inputs.push_back(std::move(input.node));
    SetEstimate(*node, EstimateRows(r));
    return Built{.node = std::move(node), .slots = columns};
  }
  if (r.inputs[0]->kind != Relation::Kind::kSort && !input.ordered) {
    auto sort = std::make_unique<PhysicalSort>();
    for (const SortKey& key : wish.order) {
      sort->keys.push_back(key);
      ASSIGN_OR_RETURN(sort->keys.back().expr, Translate(key.expr, input.slots));
    }
    sort->output = input.node->output;
    const double rows = input.node->estimate.rows;
    sort->inputs.push_back(std::move(input.node));
    SetEstimate(*sort, rows);
    input.node = std::move(sort);
  }
  auto node = std::make_unique<PhysicalDistinctOn>();
  for (const ColumnId id : r.on) {
    node->on.push_back(uint32_t(std::find(columns.begin(), columns.end(), id) - columns.begin()));
  }
  node->output = input.node->output;
  node->inputs.push_back(std::move(input.node));
  SetEstimate(*node, EstimateRows(r));
  return Built{.node = std::move(node), .slots = columns};
}

StatusOr<Built> Builder::BuildSort(const Relation& r, const Wish& wish) {
  std::vector<SortKey> keys;
  for (const SortKey& key : r.sort_keys)
    if (key.expr->kind != Expr::Kind::kColumn || !IsSameForAll(key.expr->column, *r.inputs[0])) keys.push_back(key);
  if (keys.empty()) return Build(*r.inputs[0], wish);
  ASSIGN_OR_RETURN(Built input, Build(*r.inputs[0], {.order = keys,
                                                     .row_count = wish.row_count,
                                                     .may_need_more = wish.may_need_more}));
  const bool sorted_already = input.ordered;
  input.ordered = InOrder(wish.order, keys);
  if (sorted_already) return input;
  auto node = std::make_unique<PhysicalSort>();
  for (const SortKey& key : keys) {
    node->keys.push_back(key);
    ASSIGN_OR_RETURN(node->keys.back().expr, Translate(key.expr, input.slots));
  }
  node->output = input.node->output;
  const double rows = input.node->estimate.rows;
  node->inputs.push_back(std::move(input.node));
  SetEstimate(*node, rows);
  input.node = std::move(node);
  return input;
}

StatusOr<Built> Builder::BuildLimit(const Relation& r) {
  const auto limit = ConstantCount(r.limit);
  const auto offset = r.offset ? ConstantCount(r.offset) : std::optional<uint64_t>(0);
  const bool with_ties = !r.sort_keys.empty();
  Wish wish;
  if (limit && offset && !with_ties && *limit < (uint64_t{1} << 40) && *offset < (uint64_t{1} << 40)) {
    wish.row_count = *limit + *offset;
  }
  ASSIGN_OR_RETURN(Built input, Build(*r.inputs[0], wish));
  if (input.node->kind == PhysicalKind::kSort && !with_ties) {
    auto& sort = static_cast<PhysicalSort&>(*input.node);
    if (wish.row_count) {
      sort.top = MakeConstant({oid::kInt8, -1}, Datum::Int(int64_t(*wish.row_count)));
    } else if (r.limit && !r.offset && !HasSubquery(*r.limit)) {
      ASSIGN_OR_RETURN(sort.top, Translate(r.limit, {}));
    }
  }
  auto node = std::make_unique<PhysicalLimit>();
  ASSIGN_OR_RETURN(node->limit, Translate(r.limit, {}));
  ASSIGN_OR_RETURN(node->offset, Translate(r.offset, {}));
  for (const SortKey& key : r.sort_keys) {
    node->ties.push_back(key);
    ASSIGN_OR_RETURN(node->ties.back().expr, Translate(key.expr, input.slots));
  }
  node->output = input.node->output;
  const double rows = std::min(input.node->estimate.rows, limit ? double(*limit) : 100.0);
  node->inputs.push_back(std::move(input.node));
  SetEstimate(*node, rows);
  input.node = std::move(node);
  input.ordered = false;  // which rows stay is the order's below; that is not the order asked for here
  return input;
}

StatusOr<Built> Builder::BuildSetOperation(const Relation& r) {
  auto node = std::make_unique<PhysicalSetOperation>();
  node->operation = r.set_operation;
  node->all = r.set_all;
  for (const RelationPtr& side : r.inputs) {
    ASSIGN_OR_RETURN(Built built, Build(*side));
    std::vector<ColumnId> columns;
    for (const auto& column : side->columns) columns.push_back(column.id);
    ASSIGN_OR_RETURN(built, Arrange(std::move(built), columns, side->columns));
    node->inputs.push_back(std::move(built.node));
  }
  Built built;
  for (const auto& column : r.columns) {
    AddOutput(*node, column);
    built.slots.push_back(column.id);
  }
  SetEstimate(*node, EstimateRows(r));
  built.node = std::move(node);
  return built;
}

StatusOr<Built> Builder::BuildWith(const Relation& r, const Wish& wish) {
  ASSIGN_OR_RETURN(Built built, Build(*r.inputs[0], wish));
  auto node = std::make_unique<PhysicalWith>();
  node->output = built.node->output;
  node->commons = r.commons;
  const double rows = built.node->estimate.rows;
  node->inputs.push_back(std::move(built.node));
  for (size_t i = 1; i < r.inputs.size(); ++i) {
    const Relation& common = *r.inputs[i];
    made_commons_.push_back(r.commons[i - 1]);
    ASSIGN_OR_RETURN(Built table, Build(common));
    made_commons_.pop_back();
    std::vector<ColumnId> columns;
    for (const auto& column : common.columns) columns.push_back(column.id);
    ASSIGN_OR_RETURN(table, Arrange(std::move(table), columns, common.columns));
    node->inputs.push_back(std::move(table.node));
    ColumnSet outer;
    AddOuterReads(common, outer);
    node->reruns.push_back(!outer.empty());
  }
  SetEstimate(*node, rows);
  built.node = std::move(node);
  return built;
}

StatusOr<Built> Builder::BuildCommonScan(const Relation& r) {
  auto node = std::make_unique<PhysicalCommonScan>();
  Built built;
  node->common = r.commons[0];
  node->name = r.alias;
  // A step of a recursive query finds other rows each time.
  if (std::find(made_commons_.begin(), made_commons_.end(), r.commons[0]) != made_commons_.end()) ++volatile_parts_;
  // Whoever reads the table depends on the outer columns that it is made of, and runs again when they change.
  RETURN_IF_ERROR(TranslateAll(r.exprs, {}).status());
  for (const auto& column : r.columns) {
    AddOutput(*node, column);
    built.slots.push_back(column.id);
  }
  SetEstimate(*node, EstimateRows(r));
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
  RETURN_IF_ERROR(stack_.Check());
  if (expr->kind == Expr::Kind::kColumn) {
    const auto slot = std::find(slots.begin(), slots.end(), expr->column);
    if (slot != slots.end()) return MakeSlot(uint32_t(slot - slots.begin()), expr->type, expr->name);
    if (scopes_.empty()) return InternalError("optimizer: column " + expr->name + " is not in its row");
    Scope& scope = scopes_.back();
    const auto [it, added] = scope.variables.try_emplace(expr->column, plan_.variable_count);
    if (added) {
      ++plan_.variable_count;
      scope.exprs[expr->column] = expr;
    }
    ++scope.variable_reads;
    auto variable = std::make_shared<Expr>(*expr);
    variable->kind = Expr::Kind::kVariable;
    variable->index = it->second;
    return ExprPtr(variable);
  }
  if (expr->kind == Expr::Kind::kSubquery && expr->query) return TranslateSubquery(expr, slots);
  if (expr->kind == Expr::Kind::kOr) {
    const ExprPtr joined = JoinAlternatives(expr);
    if (joined != expr) return Translate(joined, slots);
  }
  if (expr->function && expr->function->volatility == Volatility::kVolatile) ++volatile_parts_;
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

namespace {

bool WantsAllRows(const Expr& subquery) {
  return subquery.subquery_kind != Expr::SubqueryKind::kExists && subquery.subquery_kind != Expr::SubqueryKind::kScalar;
}

}  // namespace

StatusOr<ExprPtr> Builder::TranslateSubquery(const ExprPtr& expr, const std::vector<ColumnId>& slots) {
  auto copy = std::make_shared<Expr>(*expr);
  copy->query = nullptr;
  const bool all_rows = WantsAllRows(*expr);
  for (const SharedSubplan& shared : shared_subplans_) {
    if (shared.query != expr->query || shared.all_rows != all_rows) continue;
    copy->index = shared.number;
    ASSIGN_OR_RETURN(copy->args, TranslateAll(expr->args, slots));
    return ExprPtr(copy);
  }
  scopes_.emplace_back();
  const uint32_t volatile_parts = volatile_parts_;
  const RelationPtr query = Normalize(std::const_pointer_cast<Relation>(expr->query));
  std::vector<ColumnId> columns;
  for (const auto& column : query->columns) columns.push_back(column.id);
  // Who holds the expression may know only its own row, as RETURNING does. EXISTS needs no columns.
  if (expr->subquery_kind != Expr::SubqueryKind::kExists) Need(columns);
  ColumnSet reads;
  AddAllReads(*query, reads);
  Need(reads);
  ASSIGN_OR_RETURN(Built built, Build(*query));
  if (expr->subquery_kind != Expr::SubqueryKind::kExists) {
    ASSIGN_OR_RETURN(built, Arrange(std::move(built), columns, query->columns));
  }
  PhysicalSubplan subplan;
  subplan.root = std::move(built.node);
  subplan.repeatable = volatile_parts_ == volatile_parts;
  ASSIGN_OR_RETURN(subplan.variables, CloseScope(slots));
  copy->index = uint32_t(plan_.subplans.size());
  if (subplan.variables.empty()) shared_subplans_.push_back({expr->query, all_rows, copy->index});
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

}  // namespace orrery::sql::optimizer
