#include "orrery/sql/exec/executor.h"

#include <algorithm>
#include <utility>

#include "orrery/runtime/runtime.h"
#include "orrery/sql/exec/workspace.h"
#include "orrery/sql/types/collation.h"
#include "sql/exec/columnar/column_plan.h"
#include "sql/exec/executable_plan.h"
#include "sql/exec/operator.h"
#include "sql/exec/operators/narrowed_join.h"
#include "sql/exec/operators/sorted_inputs.h"
#include "sql/exec/subplans.h"

namespace orrery::sql {
namespace {

// Counts what passes through a node.
class CountingOperator final : public RowOperator {
 public:
  CountingOperator(OperatorPtr inner, NodeCounters& counters) : inner_(std::move(inner)), counters_(counters) {}
  Status Open(ExecState& state) override {
    ++counters_.loops;
    return Measure(state, counters_, [&] { return inner_->Open(state); });
  }
  Status Next(ExecState& state, RowBatch& out) override {
    Status status = Measure(state, counters_, [&] { return inner_->Next(state, out); });
    if (status.ok()) counters_.rows += out.count();
    return status;
  }
  bool CellsLiveWithPins() const override { return inner_->CellsLiveWithPins(); }

 private:
  OperatorPtr inner_;
  NodeCounters& counters_;
};

// A plan of one point node run as an ordinary operator: under EXPLAIN ANALYZE, or as a portal that is
// fetched in pieces.
class DirectOperator final : public RowOperator {
 public:
  explicit DirectOperator(const PhysicalNode& node) : node_(node) {}
  Status Open(ExecState&) override {
    done_ = false;
    return OkStatus();
  }
  Status Next(ExecState& state, RowBatch& out) override {
    out.Reset(node_.output.size());
    if (done_) return OkStatus();
    done_ = true;
    BatchSink sink(out);
    RunResult result;
    // The plan is shared and immutable: compiling it anew costs little where this path is taken.
    auto borrowed = PhysicalPlanPtr(PhysicalPlanPtr(), &state.plan);
    ExecutablePlan plan(borrowed);
    RETURN_IF_ERROR(RunDirect(*state.context, plan, state.env, LastWrite::kLeaveOpen, sink, result));
    if (node_.kind != PhysicalKind::kPointGet) state.rows_changed += result.row_count;
    return OkStatus();
  }

 private:
  class BatchSink final : public RowSink {
   public:
    explicit BatchSink(RowBatch& out) : out_(out) {}
    Status Row(std::span<const Datum> values) override {
      std::span<Datum> row = out_.AddRow();
      for (size_t i = 0; i < row.size(); ++i) row[i] = values[i].Owned();
      return OkStatus();
    }
    Status CopyOut(std::string_view) override { return InternalError("no COPY here"); }

   private:
    RowBatch& out_;
  };
  const PhysicalNode& node_;
  bool done_ = false;
};

// In place of what cannot be made: a fault of the plan ends its statement.
class FaultyOperator final : public RowOperator {
 public:
  explicit FaultyOperator(std::string_view fault) : fault_(InternalError(fault)) {}
  Status Open(ExecState&) override { return fault_; }
  Status Next(ExecState&, RowBatch&) override { return fault_; }

 private:
  const Status fault_;
};

// One scan is all that reads: no other operator uses the transaction, and no function (those of the catalog may).
bool IsOneScan(const PhysicalPlan& plan) {
  const PhysicalNode* at = plan.root.get();
  if (at->kind == PhysicalKind::kProject) {
    for (const ExprPtr& expr : at->As<PhysicalProject>().exprs) {
      if (expr->kind != Expr::Kind::kSlot) return false;
    }
    at = at->inputs[0].get();
  }
  return at->kind == PhysicalKind::kScan && !at->As<PhysicalScan>().filter && plan.subplans.empty();
}

}  // namespace

bool ChangesData(PhysicalKind kind) {
  switch (kind) {
    case PhysicalKind::kPointInsert:
    case PhysicalKind::kPointUpdate:
    case PhysicalKind::kPointDelete:
    case PhysicalKind::kInsert:
    case PhysicalKind::kUpdate:
    case PhysicalKind::kDelete:
    case PhysicalKind::kMerge: return true;
    default: return false;
  }
}

Status Measure(ExecState& state, NodeCounters& counters, const std::function<Status()>& work) {
  const Traffic* const traffic = state.env.traffic;
  const Traffic before = traffic == nullptr ? Traffic() : *traffic;
  const MonoTime start = state.context->runtime().clock().MonoNow();
  uint64_t* unused = nullptr;
  uint64_t*& spilled = state.env.workspace != nullptr ? state.env.workspace->bytes_spilled : unused;
  uint64_t* const outer_spilled = std::exchange(spilled, &counters.traffic.bytes_spilled);
  uint64_t* const outer_removed = std::exchange(state.rows_removed, &counters.traffic.rows_removed);
  Status status = work();
  state.rows_removed = outer_removed;
  spilled = outer_spilled;
  counters.time += state.context->runtime().clock().MonoNow() - start;
  if (traffic != nullptr) counters.traffic += traffic->Since(before);
  return status;
}

const PhysicalPlan& OperatorBuilder::plan() const { return *plan_.plan; }

NodeCounters* OperatorBuilder::AddCounters(const PhysicalNode& node) {
  if (counters_ == nullptr || !IsShown(node)) return nullptr;
  return counters_->emplace_back(std::make_unique<NodeCounters>(NodeCounters{.node = &node})).get();
}

OperatorPtr OperatorBuilder::Build(const PhysicalNode& node) {
  const bool is_row_by_row = plan().row_by_row.contains(&node);
  // A dump of a table gains nothing from columns, and should not fill their cache.
  if (plan().has_columnar_scans && !IsOneScan(plan()) && !is_row_by_row) {
    if (OperatorPtr rows = columnar::TryBuild(node, *this)) return rows;
  }
  NodeCounters* const counters = AddCounters(node);
  OperatorPtr rows = is_row_by_row ? MakeRowByRow(BuildPlain(node)) : BuildPlain(node);
  if (counters == nullptr) return rows;
  return std::make_unique<CountingOperator>(std::move(rows), *counters);
}

namespace {

// The operator of a node with several inputs.
OperatorPtr Combine(const PhysicalNode& node, std::vector<OperatorPtr> inputs) {
  if (node.kind == PhysicalKind::kSetOperation && node.As<PhysicalSetOperation>().IsAppend()) {
    const auto& append = node.As<PhysicalSetOperation>();
    return append.order.empty() ? MakeAppend(std::move(inputs)) : MakeMergeAppend(append, std::move(inputs));
  }
  OperatorPtr right = std::move(inputs.back());
  inputs.pop_back();
  OperatorPtr left = inputs.size() == 1 ? std::move(inputs[0]) : MakeAppend(std::move(inputs));  // of a UNION
  if (node.kind == PhysicalKind::kNestedLoopJoin)
    return MakeNestedLoopJoin(node.As<PhysicalNestedLoopJoin>(), std::move(left), std::move(right));
  if (node.kind == PhysicalKind::kFirstRows)
    return MakeFirstRows(node.As<PhysicalFirstRows>(), std::move(left), std::move(right));
  if (node.kind == PhysicalKind::kSetOperation)
    return MakeSetOperation(node.As<PhysicalSetOperation>(), std::move(left), std::move(right));
  const auto& join = node.As<PhysicalHashJoin>();
  if (join.merges) return MakeMergeJoin(join, std::move(left), std::move(right));
  if (join.lookup) return MakeGrowingJoin(join, std::move(left), std::move(right));
  return MakeJoinOf(join, std::move(left), std::move(right));
}

bool ReadsCommon(const PhysicalNode& node, uint32_t number) {
  if (node.kind == PhysicalKind::kCommonScan && node.As<PhysicalCommonScan>().common == number) return true;
  return std::any_of(node.inputs.begin(), node.inputs.end(),
                     [&](const PhysicalNodePtr& input) { return ReadsCommon(*input, number); });
}

}  // namespace

// A union whose last side reads the table that it makes is a recursive query.
CommonQuery OperatorBuilder::BuildCommon(const PhysicalNode& node, uint32_t number) {
  if (node.kind != PhysicalKind::kSetOperation || !ReadsCommon(*node.inputs.back(), number)) return {Build(node), {}, {}};
  CommonQuery query;
  std::vector<OperatorPtr> first;
  for (size_t i = 0; i + 1 < node.inputs.size(); ++i) first.push_back(Build(*node.inputs[i]));
  query.input = first.size() == 1 ? std::move(first[0]) : MakeAppend(std::move(first));
  query.step = Build(*node.inputs.back());
  if (!node.As<PhysicalSetOperation>().all)
    for (const auto& column : node.output) query.distinct.push_back(Comparator(column.type));
  return query;
}

OperatorPtr OperatorBuilder::BuildPlain(const PhysicalNode& node) {
  // These evaluate their conditions for a whole batch.
  const bool takes_single_rows = plan().row_by_row.contains(&node) &&
                                 (node.kind == PhysicalKind::kFilter || node.kind == PhysicalKind::kHashedFilter ||
                                  node.kind == PhysicalKind::kMerge);
  auto input = [&](size_t i) {
    return takes_single_rows ? MakeRowByRow(Build(*node.inputs[i])) : Build(*node.inputs[i]);
  };
  switch (node.kind) {
    case PhysicalKind::kPointGet:
    case PhysicalKind::kPointInsert:
    case PhysicalKind::kPointUpdate:
    case PhysicalKind::kPointDelete: return std::make_unique<DirectOperator>(node);
    case PhysicalKind::kScan:
    case PhysicalKind::kKeyLookup: {
      const IndexAccess* const access = plan_.AccessOf(node);
      if (access == nullptr) return std::make_unique<FaultyOperator>("a scan without its reader");
      if (node.kind == PhysicalKind::kScan) return MakeScan(node.As<PhysicalScan>(), *access);
      return MakeKeyLookup(node.As<PhysicalKeyLookup>(), *access);
    }
    case PhysicalKind::kVirtualScan: return MakeVirtualScan(node.As<PhysicalVirtualScan>());
    case PhysicalKind::kProjectSet:
      return MakeProjectSet(node.As<PhysicalProjectSet>(), node.inputs.empty() ? nullptr : input(0));
    case PhysicalKind::kValues: return MakeValues(node.As<PhysicalValues>());
    case PhysicalKind::kExternal: return MakeExternal(node.As<PhysicalExternal>());
    case PhysicalKind::kFilter: return MakeFilter(node.As<PhysicalFilter>(), input(0));
    case PhysicalKind::kHashedFilter: return MakeHashedFilter(node.As<PhysicalHashedFilter>(), input(0));
    case PhysicalKind::kProject: return MakeProject(node.As<PhysicalProject>(), input(0));
    case PhysicalKind::kLockRows: return MakeLockRows(node.As<PhysicalLockRows>(), input(0), *this);
    case PhysicalKind::kLimit: return MakeLimit(node.As<PhysicalLimit>(), input(0));
    case PhysicalKind::kSort:
      return MakeSort(node.As<PhysicalSort>(), columnar::BuildSortInput(node.As<PhysicalSort>(), *this));
    case PhysicalKind::kWindow: return MakeWindow(node.As<PhysicalWindow>(), input(0));
    case PhysicalKind::kDistinctOn: return MakeDistinctOn(node.As<PhysicalDistinctOn>(), input(0));
    case PhysicalKind::kHashAggregate:
    case PhysicalKind::kStreamAggregate: return MakeAggregate(node.As<PhysicalAggregate>(), input(0));
    case PhysicalKind::kLookupJoin: return MakeLookupJoin(node.As<PhysicalLookupJoin>(), input(0), node.inputs[0]->output.size());
    case PhysicalKind::kInsert: return MakeInsert(node.As<PhysicalInsert>(), input(0));
    case PhysicalKind::kUpdate: return MakeUpdate(node.As<PhysicalUpdate>(), input(0));
    case PhysicalKind::kDelete: return MakeDelete(node.As<PhysicalDelete>(), input(0));
    case PhysicalKind::kMerge: return MakeMerge(node.As<PhysicalMerge>(), input(0));
    case PhysicalKind::kCommonScan: return MakeCommonScan(node.As<PhysicalCommonScan>());
    case PhysicalKind::kWith: {
      OperatorPtr first = input(0);  // as EXPLAIN has them
      std::vector<CommonQuery> commons;
      for (size_t i = 1; i < node.inputs.size(); ++i)
        commons.push_back(BuildCommon(*node.inputs[i], node.As<PhysicalWith>().commons[i - 1]));
      return MakeWith(node.As<PhysicalWith>(), std::move(first), std::move(commons));
    }
    case PhysicalKind::kFirstRows:
    case PhysicalKind::kHashJoin:
    case PhysicalKind::kNestedLoopJoin:
    case PhysicalKind::kSetOperation: {
      if (node.kind == PhysicalKind::kSetOperation && node.As<PhysicalSetOperation>().pruning)
        return MakePrunedAppend(node.As<PhysicalSetOperation>(), *this);
      std::vector<OperatorPtr> inputs;
      for (size_t i = 0; i < node.inputs.size(); ++i) inputs.push_back(input(i));
      return Combine(node, std::move(inputs));
    }
  }
  return std::make_unique<FaultyOperator>("a plan node without an operator");
}

class Execution::Impl {
 public:
  Impl(ExecutablePlanPtr plan, ExecEnv& env, Analyze analyze)
      : plan_(std::move(plan)), state_(env, *plan_->plan, &subplans_),
        builder_(*plan_, analyze == Analyze::kOn ? &counters_ : nullptr) {
    state_.reads_ahead = env.read_ahead == ReadAhead::kAllowed && IsOneScan(*plan_->plan);
    root_ = builder_.Build(*plan_->plan->root);
    subplans_.Start(state_, builder_);
  }

  Status Run(const runtime::Context& context, uint64_t row_limit, RowSink& sink) {
    state_.context = &context;
    if (!opened_) {
      opened_ = true;
      if (plan_->plan->hides_own_writes) RETURN_IF_ERROR(state_.HideOwnWrites());
      RETURN_IF_ERROR(root_->Open(state_));
    }
    uint64_t given = 0;
    const bool returns_rows = plan_->plan->returns_rows();
    while (true) {
      if (next_ >= batch_.count()) {
        RETURN_IF_ERROR(context.Check());
        batch_.set_rows_wanted(row_limit > 0 ? row_limit - given : RowBatch::kRowsMax);
        RETURN_IF_ERROR(root_->Next(state_, batch_));
        next_ = 0;
        if (batch_.empty()) {
          RETURN_IF_ERROR(FinishChanges(state_));
          finished_ = true;
          return OkStatus();
        }
      }
      for (; next_ < batch_.count(); ++next_) {
        if (row_limit > 0 && given == row_limit) return OkStatus();
        if (returns_rows) RETURN_IF_ERROR(sink.Row(batch_.row(next_)));
        ++given;
        ++row_count_;
      }
      if (row_limit > 0 && given == row_limit) return OkStatus();
    }
  }

  bool finished() const { return finished_; }
  uint64_t row_count() const {
    return ChangesData(plan_->plan->root->kind) ? state_.rows_changed : row_count_;
  }
  std::vector<NodeStatistics> statistics() const {
    std::vector<NodeStatistics> out;
    for (const auto& c : counters_) out.push_back({c->node, c->rows, c->loops, c->time, c->traffic});
    return out;
  }

 private:
  ExecutablePlanPtr plan_;
  Subplans subplans_;
  ExecState state_;
  std::vector<std::unique_ptr<NodeCounters>> counters_;
  OperatorBuilder builder_;
  OperatorPtr root_;
  RowBatch batch_;
  size_t next_ = 0;
  uint64_t row_count_ = 0;
  bool opened_ = false;
  bool finished_ = false;
};

Execution::Execution(ExecutablePlanPtr plan, ExecEnv& env, Analyze analyze)
    : impl_(std::make_unique<Impl>(std::move(plan), env, analyze)) {}
Execution::~Execution() = default;
Status Execution::Run(const runtime::Context& context, uint64_t row_limit, RowSink& sink) {
  return impl_->Run(context, row_limit, sink);
}
bool Execution::finished() const { return impl_->finished(); }
uint64_t Execution::row_count() const { return impl_->row_count(); }
std::vector<Execution::NodeStatistics> Execution::statistics() const { return impl_->statistics(); }

}  // namespace orrery::sql
