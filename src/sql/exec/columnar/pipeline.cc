#include "sql/exec/columnar/pipeline.h"

#include <algorithm>
#include <deque>
#include <list>
#include <optional>
#include <utility>

#include "orrery/base/stack_limit.h"
#include "orrery/sql/optimizer/join_reduction.h"
#include "sql/exec/columnar/adapters.h"
#include "sql/exec/fragments/fragment_stream.h"
#include "sql/exec/fragments/shuffle.h"
#include "sql/exec/parallel/ordered_step.h"
#include "sql/exec/parallel/parallel_steps.h"

namespace orrery::sql::columnar {
namespace {

class AppendStream final : public Stream {
 public:
  explicit AppendStream(std::deque<StreamPtr> inputs) : inputs_(std::move(inputs)) {}
  Status Next(ColumnBatch& out) override {
    for (out = {}; !inputs_.empty(); inputs_.pop_front()) {
      RETURN_IF_ERROR(inputs_.front()->Next(out));
      if (out.size > 0) break;
    }
    return OkStatus();
  }

 private:
  std::deque<StreamPtr> inputs_;
};

// Sets the columns that a stage reads from those that its output needs. Returns those of a join's right side.
ColumnMask FindReads(const Stage& stage, ColumnMask needed, Step& step) {
  ColumnMask right;
  if (step.kind == Step::Kind::kProject || step.kind == Step::Kind::kAggregate) {
    step.reads.assign(stage.input_width, step.kind == Step::Kind::kAggregate);
    for (size_t i = 0; i < stage.exprs.size(); ++i)
      if (needed[i] || stage.exprs[i]->kind != Expr::Kind::kSlot) NoteSlots(*stage.exprs[i], step.reads);
    return right;
  }
  if (step.orders_rows()) needed.resize(step.width);
  needed.resize(stage.right ? step.width + stage.right->width : stage.input_width);
  for (const ExprPtr& e : stage.exprs) NoteSlots(*e, needed);
  if (stage.right) {
    const auto& join = stage.node->As<PhysicalHashJoin>();
    right.assign(needed.begin() + step.width, needed.end());
    needed.resize(step.width);
    needed.resize(stage.input_width);
    for (size_t i = 0; i < step.keys.size(); ++i) {
      needed[step.keys[i]] = right[stage.right_keys[i]] = true;
      NoteSlots(*join.left_keys[i], needed);  // a join that spills computes its keys again
      NoteSlots(*join.right_keys[i], right);
    }
  }
  if (step.kind == Step::Kind::kTopRows)
    for (const RowSorter::Key& key : step.order) needed[key.cell] = true;
  step.reads = std::move(needed);
  return right;
}

bool IsPlainStage(const Stage& stage) { return !stage.step.needs_whole_input(); }

void ReleaseJoinTables(Pipeline& pipeline) {
  for (Pipeline& input : pipeline.inputs) ReleaseJoinTables(input);
  for (Stage& stage : pipeline.stages) {
    stage.step.table.reset();
    stage.table_memory.reset();
  }
}

class PipelineStream final : public Stream {
 public:
  // `tail` are steps of the pipeline above, which this one applies after its own.
  PipelineStream(Pipeline& pipeline, const StepRun& tail, ExecState& state)
      : pipeline_(pipeline),
        state_(state),
        output_(tail.output),
        tail_counts_(tail.counts),
        steps_(pipeline.stages.size()),
        evaluator_(state.context, state.env.eval.format, TextBytesMax(state)),
        team_(state.context, TaskTeam::OptionsOf(state)) {
    if (tail.steps.empty()) output_.resize(pipeline.width);
    steps_.insert(steps_.end(), tail.steps.begin(), tail.steps.end());
    if (!tail.steps.empty()) steps_[pipeline.stages.size()].reads.resize(pipeline.width);
    counts_.resize(steps_.size());
    unbuilt_.resize(steps_.size());
    postponed_.resize(steps_.size());
  }

  Status Next(ColumnBatch& out) override {
    RETURN_IF_ERROR(CheckStackDepth());
    Status status = MeasuredNext(0, out);
    ReportCounts();
    return status;
  }

 private:
  // The nodes of a pipeline work together, so each shows the time of all.
  Status MeasuredNext(size_t done, ColumnBatch& out) {
    while (done < pipeline_.stages.size()) {
      NodeCounters* const counters = pipeline_.stages[pipeline_.stages.size() - ++done].counters;
      if (counters == nullptr) continue;
      if (!stream_) ++counters->loops;
      return Measure(state_, *counters, [&] { return MeasuredNext(done, out); });
    }
    if (!stream_) RETURN_IF_ERROR(Start());
    return stream_->Next(out);
  }

  void ReportCounts() {
    const size_t tasks = team_.TakeTasksUsed();
    for (size_t i = 0; i < counts_.size(); ++i) {
      const StepCounts counts = std::exchange(counts_[i], {});
      if (i >= pipeline_.stages.size()) {
        tail_counts_[i - pipeline_.stages.size()] += counts;
      } else if (NodeCounters* const counters = pipeline_.stages[i].counters) {
        counters->rows += counts.rows_out;
        if (steps_[i].kind == Step::Kind::kFilter) counters->traffic.rows_removed += counts.rows_in - counts.rows_out;
        if (i >= first_local_) counters->traffic.workers = std::max<uint64_t>(counters->traffic.workers, tasks);
      }
    }
  }

  const ColumnMask& ReadsAt(size_t step) const { return step < steps_.size() ? steps_[step].reads : output_; }
  StepRun RunOf(size_t begin, size_t end) {
    return {std::span(steps_).subspan(begin, end - begin), ReadsAt(end),
            std::span(counts_).subspan(begin, end - begin)};
  }
  FragmentPlan FragmentOf(size_t steps) {
    return {*pipeline_.scan, std::span(steps_).first(steps), ReadsAt(steps), counts_, pipeline_.stages[0].counters};
  }
  // The end of the steps from `begin` on whose input can be cut anywhere.
  size_t PlainEnd(size_t begin) const {
    while (begin < steps_.size() && !unbuilt_[begin] && postponed_[begin].empty() && !steps_[begin].needs_whole_input())
      ++begin;
    return begin;
  }

  Status Start() {
    const size_t shuffled = FindShuffledStage();
    size_t next = 0;  // the first step that `stream_` has not applied
    ASSIGN_OR_RETURN(const bool has_rows, PrepareSteps(shuffled, next));
    pipeline_.has_run = true;
    if (has_rows && shuffled < steps_.size()) RETURN_IF_ERROR(StartShuffle(shuffled, next));
    // A join after an empty one is not shuffled, but an outer join still returns its right rows.
    if (!has_rows && next <= shuffled && shuffled < steps_.size() && pipeline_.stages[shuffled].right)
      RETURN_IF_ERROR(BuildTable(shuffled, deferred_reads_));
    if (!stream_ && pipeline_.grouping) RETURN_IF_ERROR(ShuffleGroups(next));
    if (!stream_) RETURN_IF_ERROR(StartSource(next));
    for (first_local_ = next; next < steps_.size();) {
      if (!postponed_[next].empty()) RETURN_IF_ERROR(BuildReducedTable(next));
      if (unbuilt_[next]) JoinByRows(next);
      if (steps_[next].orders_rows()) RETURN_IF_ERROR(Order(next));
      const size_t end = PlainEnd(next);
      if (end > next && MayReadAhead(end)) {
        stream_ = ApplyInParallel(RunOf(next, end), std::move(stream_), evaluator_, team_);
        next = end;
      } else {
        stream_ = Apply(steps_[next], std::move(stream_), evaluator_, counts_[next]);
        ++next;
      }
    }
    return OkStatus();
  }

  // Builds the tables of the joins, except `deferred` and those that read their left side first. False if one is empty,
  // so that only the steps from `next` on remain.
  StatusOr<bool> PrepareSteps(size_t deferred, size_t& next) {
    for (size_t i = pipeline_.stages.size(); i-- > 0;) {
      ASSIGN_OR_RETURN(const ColumnMask right, Prepare(pipeline_.stages[i], ReadsAt(i + 1), steps_[i]));
      if (i == deferred) deferred_reads_ = right;
      if (i == deferred || !pipeline_.stages[i].right) continue;
      if (ReadsLeftFirst(pipeline_.stages[i])) {
        postponed_[i] = right;
        continue;
      }
      RETURN_IF_ERROR(BuildTable(i, right));
      if (steps_[i].drops_unmatched() && steps_[i].table && steps_[i].table->size() == 0) {
        stream_ = StreamOf({});
        next = i + 1;
        return false;
      }
    }
    return true;
  }

  Status StartSource(size_t& next) {
    if (pipeline_.scan != nullptr && CanRunFragments(state_)) {
      next = PlainEnd(0);
      ASSIGN_OR_RETURN(stream_, StartFragments(FragmentOf(next), evaluator_, state_));
    } else if (pipeline_.rows) {
      stream_ = StreamOfRows(*pipeline_.rows, ReadsAt(0), state_);
    } else if (Pipeline& first = pipeline_.inputs[0]; pipeline_.grouping) {
      stream_ = FinishGrouping(*pipeline_.grouping, Run(first, ColumnMask(first.width, true), state_), team_, state_);
    } else {
      next = StepsForEachInput();
      std::deque<StreamPtr> inputs;
      for (Pipeline& input : pipeline_.inputs)
        inputs.push_back(std::make_unique<PipelineStream>(input, RunOf(0, next), state_));
      stream_ = std::make_unique<AppendStream>(std::move(inputs));
    }
    return OkStatus();
  }

  // The inputs of an append take the steps along to their leaseholders, unless that repeats too much of a broadcast.
  size_t StepsForEachInput() const {
    constexpr uint64_t kBroadcastsBytesMax = uint64_t{64} << 20;
    uint64_t bytes = 0;
    for (size_t i = 0, end = PlainEnd(0);; ++i) {
      if (i < end && steps_[i].table) bytes += steps_[i].table->bytes() * pipeline_.inputs.size();
      if (i == end || bytes > kBroadcastsBytesMax) return i;
    }
  }

  // Row operators may have side effects, such as those of nextval(), but an aggregate reads all of its input anyway.
  bool MayReadAhead(size_t end) const {
    return !state_.plan.calls_volatile && (state_.plan.is_immutable || steps_[end - 1].kind == Step::Kind::kAggregate);
  }

  // The first join, window or sort whose inputs are fragments, if it is worth a shuffle. Else the number of steps.
  size_t FindShuffledStage() const {
    for (size_t i = 0; pipeline_.scan != nullptr && i < pipeline_.stages.size(); ++i) {
      const Stage& stage = pipeline_.stages[i];
      if (ReadsLeftFirst(stage)) break;
      const bool has_fragments = stage.right ? stage.right->scan != nullptr && !stage.step.table &&
                                                   std::ranges::all_of(stage.right->stages, IsPlainStage)
                                             : stage.step.orders_rows() && !stage.step.keys.empty();
      if (has_fragments && MayShuffle(*stage.node, *pipeline_.scan, stage.right ? stage.right->scan : nullptr, state_))
        return i;
      if (!IsPlainStage(stage)) break;
    }
    return steps_.size();
  }

  Status StartShuffle(size_t shuffled, size_t& next) {
    const Stage& stage = pipeline_.stages[shuffled];
    const StepRun run = RunOf(shuffled, PlainEnd(shuffled + 1));
    ShufflePlan plan{
        *stage.node,   {{FragmentOf(shuffled), stage.step.keys}}, stage.step.types, run.steps, run.output, run.counts,
        stage.counters};
    bool is_possible = PlainEnd(0) >= shuffled;
    std::optional<PipelineStream> right;
    if (is_possible && stage.right) {
      right.emplace(*stage.right, StepRun{{}, deferred_reads_, {}}, state_);
      size_t unused = 0;
      ASSIGN_OR_RETURN(is_possible, right->PrepareSteps(SIZE_MAX, unused));
      is_possible = is_possible && right->PlainEnd(0) == right->steps_.size();
      plan.inputs.push_back({right->FragmentOf(right->steps_.size()), stage.right_keys});
    }
    if (is_possible) {
      ASSIGN_OR_RETURN(stream_, TryShuffle(plan, evaluator_, state_));
    }
    if (!stream_) {
      right.reset();
      return stage.right ? BuildTable(shuffled, deferred_reads_) : OkStatus();
    }
    next = shuffled + run.steps.size();
    if (right) right->ReportShuffledRun();
    return OkStatus();
  }

  // Leaves `stream_` null unless the aggregate is shuffled. A shuffle within its input takes precedence.
  Status ShuffleGroups(size_t& next) {
    Pipeline& source = pipeline_.inputs[0];
    std::optional<Step> final_step = FinalStepOf(*pipeline_.grouping);
    const PhysicalNode& node = *pipeline_.grouping->node;
    if (!final_step || source.scan == nullptr || !std::ranges::all_of(source.stages, IsPlainStage) ||
        !MayShuffle(node, *source.scan, nullptr, state_))
      return OkStatus();
    const ColumnMask partials(source.width, true);
    PipelineStream input(source, StepRun{{}, partials, {}}, state_);
    const auto reads_left_first = [&](const Stage& stage) { return input.ReadsLeftFirst(stage); };
    if (input.FindShuffledStage() < source.stages.size() || std::ranges::any_of(source.stages, reads_left_first))
      return OkStatus();
    size_t unused = 0;
    ASSIGN_OR_RETURN(const bool has_rows, input.PrepareSteps(SIZE_MAX, unused));
    if (!has_rows || input.PlainEnd(0) < source.stages.size()) return OkStatus();
    // The first stage only counts, so the final step takes its place.
    const Step counting = std::exchange(steps_[0], std::move(*final_step));
    const StepRun run = RunOf(0, PlainEnd(0));
    const ShufflePlan plan{node,
                           {{input.FragmentOf(source.stages.size()), steps_[0].keys}},
                           steps_[0].types,
                           run.steps,
                           run.output,
                           run.counts,
                           pipeline_.stages[0].counters};
    ASSIGN_OR_RETURN(stream_, TryShuffle(plan, evaluator_, state_));
    if (!stream_) {
      steps_[0] = counting;
      return OkStatus();
    }
    next = run.steps.size();
    input.ReportShuffledRun();
    return OkStatus();
  }

  // Of an input whose steps the buckets have run.
  void ReportShuffledRun() {
    for (const Stage& stage : pipeline_.stages)
      if (stage.counters != nullptr) ++stage.counters->loops;
    ReportCounts();
  }

  // Returns the columns that a join reads of its right side.
  StatusOr<ColumnMask> Prepare(Stage& stage, const ColumnMask& needed, Step& step) {
    if (stage.right) {
      const auto& join = stage.node->As<PhysicalHashJoin>();
      if (!join.repeatable_right || (state_.recursions > 0 && join.right_reads_common)) stage.step.table.reset();
    }
    step = stage.step;
    ColumnMask right = FindReads(stage, needed, step);
    for (const ExprPtr& e : stage.exprs) {
      ASSIGN_OR_RETURN(ExprPtr bound, Bind(e, state_));
      step.exprs.emplace_back(std::move(bound));
    }
    if (stage.limit) {
      ASSIGN_OR_RETURN(const std::optional<int64_t> limit, EvaluateCount(*stage.limit, state_.expr));
      step.limit = uint64_t(limit.value_or(-1));
    }
    return right;
  }

  // A semi or anti join must hash its right side even if that is much the larger. A later run builds the whole table,
  // which can be reused.
  bool ReadsLeftFirst(const Stage& stage) const {
    if (!stage.right || stage.right->scan == nullptr || !IsPlainStage(stage) || stage.step.table || pipeline_.has_run ||
        pipeline_.scan == nullptr || pipeline_.scan->row_hint || state_.plan.calls_volatile || !CanRunFragments(state_))
      return false;
    return state_.env.workspace->settings.seed % 5 == 4 ||
           RepaysReduction({stage.node->inputs[0]->estimate.rows, stage.node->inputs[1]->estimate.rows});
  }

  // Buffers the rows of `stream_`, and returns a table of their keys. Null if they are too many, or if one fails.
  StatusOr<std::shared_ptr<const JoinTable>> CollectLeftKeys(const Step& join) {
    ColumnMask is_key(join.reads.size());
    for (const uint32_t key : join.keys) is_key[key] = true;
    JoinTableBuilder keys(is_key, join.keys);
    const uint64_t bytes_max = std::min(state_.env.memory.spare_bytes() / 4, uint64_t{64} << 20);
    SpillBudget& memory = buffered_memory_.emplace_back(state_.env.memory, state_.env.workspace);
    std::vector<ColumnBatch> batches;
    for (uint64_t bytes = 0;;) {
      ColumnBatch batch;
      const Status status = stream_->Next(batch);
      if (!status.ok() && !IsErrorOfExpression(status)) return status;
      if (status.ok() && batch.size == 0) break;
      if (status.ok()) {
        batch.Keep(join.reads);
        bytes += batch.Compact();
        keys.Add(batches.emplace_back(std::move(batch)));
      }
      RETURN_IF_ERROR(memory.Resize(bytes + keys.table_bytes()));
      if (status.ok() && memory.bytes() <= bytes_max && !memory.IsExceeded()) continue;
      stream_ = StreamOf(std::move(batches), status, std::move(stream_));
      RETURN_IF_ERROR(memory.Resize(bytes));
      return std::shared_ptr<const JoinTable>();
    }
    stream_ = StreamOf(std::move(batches));
    return keys.Build(join.types, team_);
  }

  // Of the right rows whose keys occur on the left.
  Status BuildReducedTable(size_t number) {
    const Stage& stage = pipeline_.stages[number];
    const Step& join = steps_[number];
    Step reduction{.kind = Step::Kind::kJoin,
                   .reads = std::exchange(postponed_[number], {}),
                   .keys = stage.right_keys,
                   .types = join.types,
                   .join = JoinType::kSemi,
                   .width = uint32_t(stage.right->width)};
    ASSIGN_OR_RETURN(reduction.table, CollectLeftKeys(join));
    RETURN_IF_ERROR(BuildTable(number, reduction.reads, std::span(&reduction, reduction.table ? 1 : 0)));
    if (join.drops_unmatched() && join.table && join.table->size() == 0) stream_ = StreamOf({});
    return OkStatus();
  }

  // The right side stays unbuilt if it is too large, or has an error that only counts if there are left rows.
  Status BuildTable(size_t number, const ColumnMask& needed, std::span<const Step> reduction = {}) {
    Stage& stage = pipeline_.stages[number];
    Step& step = steps_[number];
    if (step.table) return OkStatus();
    stage.table_memory = std::make_shared<SpillBudget>(state_.env.memory, state_.env.workspace);
    SpillBudget& memory = *stage.table_memory;
    StreamPtr input =
        std::make_unique<PipelineStream>(*stage.right, StepRun{reduction, needed, {&reduction_counts_, 1}}, state_);
    JoinTableBuilder rows(needed, stage.right_keys);
    while (true) {
      ColumnBatch batch;
      const Status status = input->Next(batch);
      if (!status.ok() && !IsErrorOfExpression(status)) return status;
      if (status.ok() && batch.size == 0) break;
      if (status.ok()) rows.Add(batch);
      RETURN_IF_ERROR(memory.Resize(rows.table_bytes()));
      if (status.ok() && !memory.IsExceeded() && rows.size() < INT32_MAX) continue;
      RETURN_IF_ERROR(memory.Resize(rows.row_bytes()));
      unbuilt_[number] = StreamOf({rows.TakeRows()}, status, std::move(input));
      return OkStatus();
    }
    input.reset();
    // The right side does not run again if its table is reused.
    if (stage.node->As<PhysicalHashJoin>().repeatable_right && state_.recursions == 0) ReleaseJoinTables(*stage.right);
    ASSIGN_OR_RETURN(step.table, rows.Build(step.types, team_));
    if (reduction.empty()) stage.step.table = step.table;
    return memory.Resize(step.table->bytes());
  }

  static OperatorPtr InputOf(const PhysicalNode& node, size_t side, StreamPtr stream) {
    const auto once = std::make_shared<StreamPtr>(std::move(stream));
    return RowsOfStream(node.inputs[side]->output.size(), [once](ExecState&) { return std::move(*once); });
  }

  // These two replace `stream_` with the step's output. The step that remains only counts.
  void JoinByRows(size_t step) {
    const auto& node = pipeline_.stages[step].node->As<PhysicalHashJoin>();
    row_operators_.push_back(
        MakeHashJoin(node, InputOf(node, 0, std::move(stream_)), InputOf(node, 1, std::move(unbuilt_[step]))));
    steps_[step] = {.reads = ReadsAt(step + 1)};
    stream_ = StreamOfRows(*row_operators_.back(), ReadsAt(step), state_);
  }

  Status Order(size_t step) {
    SpillBudget& memory = buffered_memory_.emplace_back(state_.env.memory, state_.env.workspace);
    const auto fits = [&memory](uint64_t bytes) -> StatusOr<bool> {
      RETURN_IF_ERROR(memory.Resize(bytes));
      return !memory.IsExceeded();
    };
    ASSIGN_OR_RETURN(OrderedRows ordered, ApplyOrdered(steps_[step], std::move(stream_), evaluator_, team_, fits));
    steps_[step] = {.reads = ReadsAt(step + 1)};
    stream_ = std::move(ordered.rows);
    if (ordered.is_applied) return OkStatus();
    const PhysicalNode& node = *pipeline_.stages[step].node;
    OperatorPtr input = InputOf(node, 0, std::move(stream_));
    row_operators_.push_back(node.kind == PhysicalKind::kSort
                                 ? MakeSort(node.As<PhysicalSort>(), std::move(input))
                                 : MakeWindow(node.As<PhysicalWindow>(), std::move(input)));
    stream_ = StreamOfRows(*row_operators_.back(), ReadsAt(step), state_);
    return OkStatus();
  }

  Pipeline& pipeline_;
  ExecState& state_;
  ColumnMask output_;
  const std::span<StepCounts> tail_counts_;
  std::vector<Step> steps_;
  std::vector<StepCounts> counts_;
  size_t first_local_ = SIZE_MAX;  // the first step that the gateway applies
  ColumnMask deferred_reads_;
  BatchEvaluator evaluator_;
  TaskTeam team_;
  std::list<SpillBudget> buffered_memory_;
  std::vector<ColumnMask> postponed_;  // by step: the right columns of a join that is still to read its left side
  StepCounts reduction_counts_;        // no plan node shows them
  std::vector<StreamPtr> unbuilt_;     // by step: the right sides that need the row operator
  std::vector<OperatorPtr> row_operators_;
  StreamPtr stream_;
};

}  // namespace

StreamPtr Run(Pipeline& pipeline, const ColumnMask& needed, ExecState& state) {
  return std::make_unique<PipelineStream>(pipeline, StepRun{{}, needed, {}}, state);
}

}  // namespace orrery::sql::columnar
