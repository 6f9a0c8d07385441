#include "sql/exec/columnar/column_plan.h"

#include <algorithm>
#include <utility>

#include "orrery/sql/types/collation.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/columnar/adapters.h"
#include "sql/exec/columnar/kernels.h"
#include "sql/exec/columnar/pipeline.h"
#include "sql/exec/fragments/fragment_stream.h"
#include "sql/exec/narrowing.h"
#include "sql/exec/parallel/window_columns.h"

namespace orrery::sql::columnar {
namespace {

std::vector<ExprPtr> ConditionsOf(const ExprPtr& condition) {
  std::vector<ExprPtr> out;
  SplitConjuncts(condition, out);
  return out;
}

bool IsAppend(const PhysicalNode& node) {
  return node.kind == PhysicalKind::kSetOperation && node.As<PhysicalSetOperation>().IsAppend() &&
         !node.As<PhysicalSetOperation>().pruning && node.As<PhysicalSetOperation>().order.empty();
}

bool ReadsCommonTable(const PhysicalNode& node, uint32_t number) {
  return (node.kind == PhysicalKind::kCommonScan && node.As<PhysicalCommonScan>().common == number) ||
         std::ranges::any_of(node.inputs,
                             [&](const PhysicalNodePtr& input) { return ReadsCommonTable(*input, number); });
}

const PhysicalNode* FindCommonQuery(const PhysicalNode& node, uint32_t number) {
  for (size_t i = 0; i < node.inputs.size(); ++i) {
    if (node.kind == PhysicalKind::kWith && i > 0 && node.As<PhysicalWith>().commons[i - 1] == number)
      return node.inputs[i].get();
    if (const PhysicalNode* const found = FindCommonQuery(*node.inputs[i], number)) return found;
  }
  return nullptr;
}

// Whether the node's rows stem from a columnar scan, so that there are probably many. Without `root`, the queries of
// common tables are not searched for, and their estimates decide.
bool IsFedByColumns(const PhysicalNode& node, const PhysicalNode* root, int depth = 0) {
  constexpr int kDepthMax = 64;
  constexpr double kCommonRowsMin = 10'000;
  if (node.kind == PhysicalKind::kScan) return node.As<PhysicalScan>().columnar;
  if (node.kind == PhysicalKind::kCommonScan) {
    if (root == nullptr) return node.estimate.rows >= kCommonRowsMin;
    const uint32_t number = node.As<PhysicalCommonScan>().common;
    const PhysicalNode* const query = FindCommonQuery(*root, number);
    return query != nullptr && !ReadsCommonTable(*query, number) && IsFedByColumns(*query, nullptr);
  }
  if (node.inputs.empty() || depth > kDepthMax || node.kind == PhysicalKind::kLimit ||
      node.kind == PhysicalKind::kHashedFilter || node.kind == PhysicalKind::kLockRows || ChangesData(node.kind))
    return false;
  const auto is_fed = [&](const PhysicalNodePtr& input) { return IsFedByColumns(*input, root, depth + 1); };
  return IsAppend(node) ? std::ranges::any_of(node.inputs, is_fed) : is_fed(node.inputs[0]);
}

// Whether any task can order such values.
bool IsPlainSortKey(const ExprPtr& key) { return PortableEquality(Comparator(key->type)) == Comparator(key->type); }

// None unless it is a full sort or a window that a step can compute.
std::optional<Stage> PlanOrdering(const PhysicalNode& node) {
  Stage out{.step = {.kind = Step::Kind::kSort, .width = uint32_t(node.inputs[0]->output.size())}, .node = &node};
  std::vector<SortKey> keys;
  if (node.kind == PhysicalKind::kSort) {
    if (node.As<PhysicalSort>().top || node.As<PhysicalSort>().presorted > 0) return std::nullopt;
    keys = node.As<PhysicalSort>().keys;
  } else {
    const auto& window = node.As<PhysicalWindow>();
    if (window.lookahead || !window.presorted.empty()) return std::nullopt;
    out.step.kind = Step::Kind::kWindow;
    out.step.partition_keys = uint32_t(window.partition_by.size());
    for (const ExprPtr& key : window.partition_by) {
      keys.push_back({key});
      if (key->kind != Expr::Kind::kSlot) continue;
      out.step.keys.push_back(key->index);
      out.step.types.emplace_back(key->type);
    }
    keys.insert(keys.end(), window.order_by.begin(), window.order_by.end());
    for (const WindowCall& call : window.calls)
      if (!AddWindowColumn(call, out.step, out.exprs)) return std::nullopt;
  }
  for (const SortKey& key : keys) {
    if (!IsPlainSortKey(key.expr)) return std::nullopt;
    out.step.order.push_back({out.exprs.size(), Comparator(key.expr->type), key.direction, key.nulls});
    out.exprs.push_back(key.expr);
  }
  const auto is_column = [](const SortKey& key) { return key.expr->kind == Expr::Kind::kSlot; };
  if (node.kind != PhysicalKind::kSort || !std::ranges::all_of(keys, is_column)) return out;
  for (const SortKey& key : keys) {
    out.step.keys.push_back(key.expr->index);
    out.step.types.emplace_back(key.expr->type);
  }
  return out;
}

// Applies the conditions of a scan that its fragment cannot.
class RemainingFilter final : public RowOperator {
 public:
  RemainingFilter(OperatorPtr input, std::vector<ExprPtr> conditions, NodeCounters* counters)
      : input_(std::move(input)), conditions_(std::move(conditions)), counters_(counters) {}
  Status Open(ExecState& state) override { return input_->Open(state); }
  Status Next(ExecState& state, RowBatch& out) override {
    do {
      RETURN_IF_ERROR(Checkpoint(*state.context));
      RETURN_IF_ERROR(input_->Next(state, out));
      const size_t before = out.count();
      if (before == 0 || !CanRunFragments(state)) break;  // the row scan applies all conditions
      for (const ExprPtr& condition : conditions_) RETURN_IF_ERROR(FilterBatch(*condition, state.expr, out));
      if (counters_ == nullptr) continue;
      counters_->rows -= before - out.count();
      counters_->traffic.rows_removed += before - out.count();
    } while (out.empty());
    return OkStatus();
  }

 private:
  OperatorPtr input_;
  const std::vector<ExprPtr> conditions_;
  NodeCounters* const counters_;
};

class PipelinePlanner {
 public:
  explicit PipelinePlanner(OperatorBuilder& builder) : builder_(builder) {}

  OperatorPtr TryBuild(const PhysicalNode& node) {
    if (Supports(node)) return RowsOf(Plan(node), node);
    if (node.kind != PhysicalKind::kScan || !node.As<PhysicalScan>().columnar) return nullptr;
    std::vector<ExprPtr> rest = ConditionsOf(node.As<PhysicalScan>().filter);
    Pipeline scan = PlanScan(node.As<PhysicalScan>(), rest);
    NodeCounters* const counters = scan.stages[0].counters = builder_.AddCounters(node);
    return std::make_unique<RemainingFilter>(RowsOf(std::move(scan), node), std::move(rest), counters);
  }

  OperatorPtr BuildSortInput(const PhysicalSort& sort) {
    const PhysicalNode& input = *sort.inputs[0];
    std::vector<ExprPtr> keys;
    for (const SortKey& key : sort.keys) keys.push_back(key.expr);
    if (!sort.top || !Supports(input) || !AreDetachable(keys) || !AreDetachable({sort.top}) ||
        !std::ranges::all_of(keys, IsPlainSortKey))
      return builder_.Build(input);
    Pipeline out = Plan(input);
    Step top{.kind = Step::Kind::kTopRows};
    for (size_t i = 0; const uint32_t column : AddKeys(out, input, keys)) {
      const SortKey& key = sort.keys[i++];
      top.order.push_back({column, Comparator::ForOperand(key.expr->type), key.direction, key.nulls});
    }
    Add(out, {.step = std::move(top), .limit = sort.top}, out.width);
    return RowsOf(std::move(out), input);
  }

 private:
  bool AreDetachable(const std::vector<ExprPtr>& exprs) const {
    return std::ranges::all_of(exprs, [&](const ExprPtr& e) { return !e || IsDetachable(*e, builder_.plan()); });
  }

  bool SupportsJoin(const PhysicalHashJoin& join) const {
    const auto family = [](const ExprPtr& key) {
      const std::optional<Comparator> portable = PortableEquality(Comparator::ForOperand(key->type));
      const Oid type = portable ? portable->type() : 0;
      return IsIntegerType(type) ? oid::kInt8 : type == oid::kVarchar ? oid::kText : type;
    };
    for (size_t i = 0; i < join.equals.size(); ++i) {
      const Oid type = family(join.left_keys[i]);
      if (type == 0 || type != family(join.right_keys[i]) || join.equals[i]->evaluate.routine() != nullptr)
        return false;
    }
    return !join.merges && AreDetachable(join.left_keys) && AreDetachable(join.right_keys) &&
           AreDetachable({join.residual}) && !NarrowingOf(*join.inputs[1], join.right_keys);
  }

  bool Supports(const PhysicalNode& node) const {
    if (!IsFedByColumns(node, builder_.plan().root.get())) return false;
    switch (node.kind) {
      case PhysicalKind::kCommonScan: return true;
      case PhysicalKind::kSort:
      case PhysicalKind::kWindow: {
        const std::optional<Stage> stage = PlanOrdering(node);
        return stage && AreDetachable(stage->exprs);
      }
      case PhysicalKind::kScan: return AreDetachable(ConditionsOf(node.As<PhysicalScan>().filter));
      case PhysicalKind::kFilter:
        return AreDetachable({node.As<PhysicalFilter>().condition}) && Supports(*node.inputs[0]);
      case PhysicalKind::kProject: return AreDetachable(node.As<PhysicalProject>().exprs) && Supports(*node.inputs[0]);
      case PhysicalKind::kHashJoin: return SupportsJoin(node.As<PhysicalHashJoin>());
      case PhysicalKind::kHashAggregate:
      case PhysicalKind::kStreamAggregate: {
        const auto grouping = PlanGrouping(node.As<PhysicalAggregate>());
        return grouping && AreDetachable(grouping->inputs);
      }
      default:
        return IsAppend(node) &&
               std::ranges::all_of(node.inputs, [this](const auto& input) { return Supports(*input); });
    }
  }

  Pipeline Plan(const PhysicalNode& node) {
    if (!Supports(node)) return {.rows = builder_.Build(node), .width = node.output.size()};
    NodeCounters* const counters = builder_.AddCounters(node);
    Pipeline out{.width = node.output.size()};
    if (node.kind == PhysicalKind::kScan) {
      std::vector<ExprPtr> conditions = ConditionsOf(node.As<PhysicalScan>().filter);
      out = PlanScan(node.As<PhysicalScan>(), conditions);
    } else if (node.kind == PhysicalKind::kFilter) {
      out = Plan(*node.inputs[0]);
      Add(out, {.exprs = ConditionsOf(node.As<PhysicalFilter>().condition)}, out.width);
    } else if (node.kind == PhysicalKind::kProject) {
      out = Plan(*node.inputs[0]);
      AddProjection(out, node.As<PhysicalProject>().exprs);
    } else if (node.kind == PhysicalKind::kHashJoin) {
      out = PlanJoin(node.As<PhysicalHashJoin>());
    } else if (node.kind == PhysicalKind::kCommonScan) {
      out.rows = builder_.BuildPlain(node);
      Add(out, {}, out.width);  // for counting
    } else if (node.kind == PhysicalKind::kSort || node.kind == PhysicalKind::kWindow) {
      out = Plan(*node.inputs[0]);
      if (std::optional<Stage> stage = PlanOrdering(node)) Add(out, std::move(*stage), node.output.size());
    } else {
      for (const PhysicalNodePtr& input : node.inputs) out.inputs.push_back(Plan(*input));
      if (!IsAppend(node)) out.grouping = PlanGrouping(node.As<PhysicalAggregate>());
      if (out.grouping) AddPartial(out.inputs[0], *out.grouping);
      Add(out, {}, out.width);  // for counting
    }
    out.stages.back().counters = counters;
    return out;
  }

  // Takes the conditions up to the first that is not detachable, since later ones may rely on it.
  Pipeline PlanScan(const PhysicalScan& scan, std::vector<ExprPtr>& conditions) {
    Pipeline out{.scan = &scan, .rows = builder_.BuildPlain(scan), .width = scan.output.size()};
    const auto end = std::ranges::find_if_not(conditions, [this](const ExprPtr& e) { return AreDetachable({e}); });
    Add(out, {.exprs = {conditions.begin(), end}}, out.width);
    conditions.erase(conditions.begin(), end);
    return out;
  }

  Pipeline PlanJoin(const PhysicalHashJoin& join) {
    Pipeline out = Plan(*join.inputs[0]);
    Stage stage{.step = {.kind = Step::Kind::kJoin, .join = join.join, .width = uint32_t(out.width)},
                .exprs = ConditionsOf(join.residual),
                .node = &join,
                .right = std::make_shared<Pipeline>(Plan(*join.inputs[1]))};
    stage.step.keys = AddKeys(out, *join.inputs[0], join.left_keys);
    stage.right_keys = AddKeys(*stage.right, *join.inputs[1], join.right_keys);
    for (const ExprPtr& key : join.left_keys)
      stage.step.types.push_back(PortableEquality(Comparator::ForOperand(key->type)).value());
    Add(out, std::move(stage), join.output.size());
    return out;
  }

  static void Add(Pipeline& to, Stage stage, size_t output_width) {
    stage.input_width = std::exchange(to.width, output_width);
    to.stages.push_back(std::move(stage));
  }
  static void AddProjection(Pipeline& to, const std::vector<ExprPtr>& exprs) {
    Add(to, {.step = {.kind = Step::Kind::kProject}, .exprs = exprs}, exprs.size());
  }
  static void AddPartial(Pipeline& to, const Grouping& grouping) {
    AddProjection(to, grouping.inputs);
    Add(to, {.step = grouping.partial}, to.width);
  }
  // The columns of the keys. Those that must be computed are added after the node's own.
  static std::vector<uint32_t> AddKeys(Pipeline& to, const PhysicalNode& node, const std::vector<ExprPtr>& keys) {
    std::vector<ExprPtr> exprs;
    for (const OutputColumn& column : node.output) exprs.push_back(MakeSlot(uint32_t(exprs.size()), column.type));
    std::vector<uint32_t> columns;
    for (const ExprPtr& key : keys) {
      columns.push_back(key->kind == Expr::Kind::kSlot ? key->index : uint32_t(exprs.size()));
      if (key->kind != Expr::Kind::kSlot) exprs.push_back(key);
    }
    if (exprs.size() > to.width) AddProjection(to, exprs);
    return columns;
  }
  static OperatorPtr RowsOf(Pipeline pipeline, const PhysicalNode& node) {
    const size_t width = node.output.size();
    return RowsOfStream(width, [pipeline = std::move(pipeline), width](ExecState& state) mutable {
      return Run(pipeline, ColumnMask(width, true), state);
    });
  }

  OperatorBuilder& builder_;
};

}  // namespace

OperatorPtr TryBuild(const PhysicalNode& node, OperatorBuilder& builder) {
  return PipelinePlanner(builder).TryBuild(node);
}

OperatorPtr BuildSortInput(const PhysicalSort& sort, OperatorBuilder& builder) {
  if (!builder.plan().has_columnar_scans) return builder.Build(*sort.inputs[0]);
  return PipelinePlanner(builder).BuildSortInput(sort);
}

}  // namespace orrery::sql::columnar
