// RowOperator: the state of one plan node in one execution. Nodes are immutable and shared; operators hold all
// that changes. Batches are pulled from the root; Open (re)starts a subtree, as the right side of a nested
// loop and correlated subqueries need.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "orrery/sql/exec/executor.h"
#include "orrery/sql/optimizer/lock_rows.h"
#include "orrery/sql/types/compare.h"
#include "sql/exec/evaluate.h"
#include "sql/exec/row_batch.h"

namespace orrery::sql {

class ChangedRows;
class CommonTable;
class ExecutablePlan;
class IndexAccess;

// What all operators of an execution share.
struct ExecState {
  const runtime::Context* context = nullptr;  // of the present call
  ExecEnv& env;
  const PhysicalPlan& plan;
  std::vector<Datum> variables;
  // For each variable, the number of the outer row that set it. Later rows have higher numbers, whatever their values.
  std::vector<uint64_t> variable_rows;
  uint64_t last_variable_row = 0;
  ExprEnv expr;
  uint64_t rows_changed = 0;  // by the root, if it changes data
  std::vector<CommonTable*> commons;  // by number; null until its kWith is opened
  std::vector<CommonTable*> changes;  // those of them that change data, in their order
  uint32_t own_writes_up_to = 0;      // PhysicalPlan::hides_own_writes: what plain reads see; 0: all
  std::shared_ptr<ChangedRows> changed_rows;  // likewise
  int recursions = 0;                 // recursive common tables that are running their step
  // What scans may still read; one that would need more ends, and says so.
  struct Allowance {
    uint64_t rows = UINT64_MAX;
    bool exceeded = false;
    bool TakesPage() {
      exceeded = exceeded || rows == 0;
      return rows > 0;
    }
    void Use(uint64_t count) { rows -= std::min(rows, count); }
  };
  Allowance allowance;
  bool reads_ahead = false;   // one scan is all that reads, and it is read to its end

  ExecState(ExecEnv& e, const PhysicalPlan& p, SubplanRunner* subplans)
      : env(e),
        plan(p),
        variables(p.variable_count),
        variable_rows(p.variable_count),
        expr{{.eval = e.eval, .parameters = e.parameters, .variables = variables, .subplans = subplans},
             e.foreign_keys,
             e.key_moves,
             e.hooks,
             e.journal} {
    expr.centroids = CentroidSource(
        [this](kv::Batch& batch) { return CentroidSource::ReadLatest(*context, env.database, batch); }, e.workspace);
  }

  void SetVariable(const VariableBinding& binding, Datum value) {
    if (binding.is_inherited()) {
      ORRERY_ASSERT(binding.value->index == binding.variable, "a column has one variable in all inner scopes");
      return;
    }
    variable_rows[binding.variable] = ++last_variable_row;
    variables[binding.variable] = std::move(value);
  }
  // Before the first operator is opened.
  Status HideOwnWrites();
  Status Charge(uint64_t bytes) { return env.memory.Charge(bytes); }
  uint64_t* rows_removed = nullptr;  // EXPLAIN ANALYZE: the running node's counter
  void CountRemoved(uint64_t rows) const {
    if (rows_removed != nullptr) *rows_removed += rows;
  }
  Status Filter(const Expr& condition, RowBatch& batch) {
    const size_t before = batch.count();
    RETURN_IF_ERROR(FilterBatch(condition, expr, batch));
    CountRemoved(before - batch.count());
    return OkStatus();
  }
  // Sends a batch of KV requests within the transaction, or outside of one where there is none.
  Status RunKv(kv::Batch& batch, const Table* table) const;
};

// The same for callers without an ExecState.
Status SendKv(const runtime::Context& context, ExecEnv& env, kv::Batch& batch, const Table* table);
Status SendInTxn(const runtime::Context& context, kv::Txn& txn, Duration lock_timeout, kv::Batch& batch,
                 const Table* table);

// What a batch of reads takes with its answers.
uint64_t BytesOfPage(const kv::Batch& batch);

class RowOperator {
 public:
  virtual ~RowOperator() = default;
  virtual Status Open(ExecState& state) = 0;
  // Fills `out`; an empty batch is the end. Borrowed cells are good until the next call of Next or Open.
  virtual Status Next(ExecState& state, RowBatch& out) = 0;
  // Whether borrowed cells live as long as the pins of their batch: who keeps those may keep the cells.
  virtual bool CellsLiveWithPins() const { return false; }
};
using OperatorPtr = std::unique_ptr<RowOperator>;

// A hash join whose right side can be read bit by bit before its first row is wanted.
class HashJoin : public RowOperator {
 public:
  enum class Right : uint8_t { kPart, kWhole, kTooLarge };
  // Reads about `rows_max` more rows of the right side. kTooLarge: what is kept of it takes more than `bytes_max`; the
  // join is of no use until it is opened again.
  virtual StatusOr<Right> Build(ExecState& state, uint64_t rows_max, uint64_t bytes_max) = 0;
};

struct NodeCounters {
  const PhysicalNode* node = nullptr;
  uint64_t rows = 0;
  uint64_t loops = 0;
  Duration time{0};
  Traffic traffic = {};
};
// Runs `work` and attributes its time, traffic and spills to a node.
Status Measure(ExecState& state, NodeCounters& counters, const std::function<Status()>& work);

struct CommonQuery;
// Makes operators; wraps each in a counter when the run is analysed.
class OperatorBuilder {
 public:
  OperatorBuilder(const ExecutablePlan& plan, std::vector<std::unique_ptr<NodeCounters>>* counters)
      : plan_(plan), counters_(counters) {}
  OperatorPtr Build(const PhysicalNode& node);
  // The node's own row operator, uncounted.
  OperatorPtr BuildPlain(const PhysicalNode& node);
  NodeCounters* AddCounters(const PhysicalNode& node);  // null if the run is not analysed
  const PhysicalPlan& plan() const;
  bool is_counted() const { return counters_ != nullptr; }
  // For parts of a plan that EXPLAIN does not show.
  OperatorBuilder Uncounted() const { return {plan_, nullptr}; }

 private:
  CommonQuery BuildCommon(const PhysicalNode& node, uint32_t number);
  const ExecutablePlan& plan_;
  std::vector<std::unique_ptr<NodeCounters>>* counters_;  // null: not analysed
};

// By file. Each takes its inputs already built.
OperatorPtr MakeScan(const PhysicalScan& node, const IndexAccess& access);  // scan.cc
OperatorPtr MakeKeyLookup(const PhysicalKeyLookup& node, const IndexAccess& access);
OperatorPtr MakeIndexScan(const PhysicalScan& node, const IndexAccess& access);  // index_scan.cc
OperatorPtr MakeVirtualScan(const PhysicalVirtualScan& node);  // leaves.cc
OperatorPtr MakeValues(const PhysicalValues& node);
OperatorPtr MakeExternal(const PhysicalExternal& node);
OperatorPtr MakeFilter(const PhysicalFilter& node, OperatorPtr input);  // row_operators.cc
OperatorPtr MakeHashedFilter(const PhysicalHashedFilter& node, OperatorPtr input);  // hashed_filter.cc
OperatorPtr MakeProject(const PhysicalProject& node, OperatorPtr input);
// lock_rows.cc
OperatorPtr MakeLockRows(const PhysicalLockRows& node, OperatorPtr input, const OperatorBuilder& builder);
OperatorPtr MakeLimit(const PhysicalLimit& node, OperatorPtr input);
OperatorPtr MakeDistinctOn(const PhysicalDistinctOn& node, OperatorPtr input);
OperatorPtr MakeProjectSet(const PhysicalProjectSet& node, OperatorPtr input);  // project_set.cc; `input` may be null
// first_rows.cc
OperatorPtr MakeFirstRows(const PhysicalFirstRows& node, OperatorPtr in_order, OperatorPtr sorted);
OperatorPtr MakeRowByRow(OperatorPtr input);  // row_by_row.cc
OperatorPtr MakeAppend(std::vector<OperatorPtr> inputs);
OperatorPtr MakePrunedAppend(const PhysicalSetOperation& node, const OperatorBuilder& builder);  // pruned_append.cc
OperatorPtr MakeWindow(const PhysicalWindow& node, OperatorPtr input);  // window.cc
OperatorPtr MakeSort(const PhysicalSort& node, OperatorPtr input);     // sort.cc
std::unique_ptr<HashJoin> MakeHashJoin(const PhysicalHashJoin& node, OperatorPtr left, OperatorPtr right);  // join.cc
// For a node with a look-up: begins by it.
OperatorPtr MakeGrowingJoin(const PhysicalHashJoin& node, OperatorPtr left, OperatorPtr right);  // growing_join.cc
OperatorPtr MakeNestedLoopJoin(const PhysicalNestedLoopJoin& node, OperatorPtr left, OperatorPtr right);  // nested_loop.cc
OperatorPtr MakeLookupJoin(const PhysicalLookupJoin& node, OperatorPtr left, size_t left_width);  // lookup_join.cc
OperatorPtr MakeAggregate(const PhysicalAggregate& node, OperatorPtr input);                  // aggregate.cc
OperatorPtr MakeSetOperation(const PhysicalSetOperation& node, OperatorPtr left, OperatorPtr right);
// What a common table is made of. One that reads itself has a step, which runs again for the rows of each round.
struct CommonQuery {
  OperatorPtr input;
  OperatorPtr step;          // null: it does not read itself
  std::vector<Comparator> distinct;  // UNION: the types of the rows, of which equal ones are one
};
OperatorPtr MakeWith(const PhysicalWith& node, OperatorPtr input, std::vector<CommonQuery> commons);  // common_table.cc
OperatorPtr MakeCommonScan(const PhysicalCommonScan& node);
// Grows whenever a recursive step gives one of these common tables other rows. What was derived from them is stale.
uint64_t VersionOfCommons(const ExecState& state, std::span<const uint32_t> commons);
// The data changes inside WITH run to their end, whoever has read how much: the last one first, which may read others.
Status FinishChanges(ExecState& state);
bool ChangesData(PhysicalKind kind);  // executor.cc
OperatorPtr MakeInsert(const PhysicalInsert& node, OperatorPtr input);  // modify.cc
OperatorPtr MakeUpdate(const PhysicalUpdate& node, OperatorPtr input);
OperatorPtr MakeDelete(const PhysicalDelete& node, OperatorPtr input);
OperatorPtr MakeMerge(const PhysicalMerge& node, OperatorPtr input);  // merge.cc

// Pulls all of `input`, calling `take` for each row.
Status DrainRows(ExecState& state, RowOperator& input, const std::function<Status(std::span<const Datum>)>& take);

// The fault of a row that waits until the rows before it have been used: they come first, as if they came one by one.
class LateFault {
 public:
  // Of the last row of `out`, which is taken away.
  Status Take(Status fault, RowBatch& out) {
    out.RemoveLast();
    if (out.empty()) return fault;
    fault_ = std::move(fault);
    return OkStatus();
  }
  const Status& status() const { return fault_; }

 private:
  Status fault_;
};

// What an operator keeps of its input's batches instead of copying their cells. Pins may hold columns that nobody
// wants, so not many are kept.
class KeptPins {
 public:
  enum class Cells : uint8_t { kPinned, kCopied };

  void Clear() { pins_.Reset(0); }
  // Whether the batch's cells may be kept as they are: its pins are kept then, and charged.
  StatusOr<Cells> Keep(ExecState& state, const RowOperator& input, const RowBatch& batch) {
    if (!input.CellsLiveWithPins() || pins_.pinned_bytes() + batch.pinned_bytes() > kBytesMax) return Cells::kCopied;
    RETURN_IF_ERROR(state.Charge(batch.pinned_bytes()));
    pins_.PinAllOf(batch);
    return Cells::kPinned;
  }
  // For batches made of such cells.
  const RowBatch& pins() const { return pins_; }

 private:
  static constexpr uint64_t kBytesMax = uint64_t{1} << 20;
  RowBatch pins_;  // without rows
};

// Whether it matters for how many rows a condition is evaluated: not if all it does is compare.
bool MayFail(const Expr& condition);  // row_operators.cc

// Hands out kept rows batch by batch.
class RowEmitter {
 public:
  void Start() { next_ = 0; }
  void Next(const std::vector<OwnedRow>& rows, size_t width, RowBatch& out) {
    out.Reset(width);
    while (next_ < rows.size() && !out.full()) {
      std::span<Datum> row = out.AddRow();
      std::copy(rows[next_].begin(), rows[next_].end(), row.begin());
      ++next_;
    }
  }

 private:
  size_t next_ = 0;
};

// Locks as a plan asks for them, in KV's words.
kv::LockStrength KvStrength(RowLock lock);
kv::WaitPolicy KvWait(RowWait wait);

}  // namespace orrery::sql
