#include "sql/exec/columnar/pipeline.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "orrery/base/stack_limit.h"
#include "sql/exec/columnar/adapters.h"
#include "sql/exec/fragments/fragment_stream.h"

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
  needed.resize(stage.right ? step.width + stage.right->width : stage.input_width);
  for (const ExprPtr& e : stage.exprs) NoteSlots(*e, needed);
  if (stage.right) {
    right.assign(needed.begin() + step.width, needed.end());
    needed.resize(step.width);
    needed.resize(stage.input_width);
    for (size_t i = 0; i < step.keys.size(); ++i) {
      needed[step.keys[i]] = right[stage.right_keys[i]] = true;
      NoteSlots(*stage.join->left_keys[i], needed);  // a join that spills computes its keys again
      NoteSlots(*stage.join->right_keys[i], right);
    }
  }
  for (const RowSorter::Key& key : step.order) needed[key.cell] = true;
  step.reads = std::move(needed);
  return right;
}

class PipelineStream final : public Stream {
 public:
  PipelineStream(Pipeline& pipeline, ColumnMask needed, ExecState& state)
      : pipeline_(pipeline),
        state_(state),
        output_(std::move(needed)),
        evaluator_(state.context, state.env.eval.format, TextBytesMax(state)) {}

  Status Next(ColumnBatch& out) override {
    RETURN_IF_ERROR(CheckStackDepth());
    Status status = MeasuredNext(0, out);
    for (size_t i = 0; i < counts_.size(); ++i) {
      NodeCounters* const counters = pipeline_.stages[i].counters;
      if (counters == nullptr) continue;
      const StepCounts counts = std::exchange(counts_[i], {});
      counters->rows += counts.rows_out;
      if (steps_[i].kind == Step::Kind::kFilter) counters->traffic.rows_removed += counts.rows_in - counts.rows_out;
    }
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

  const ColumnMask& ReadsAt(size_t step) const { return step < steps_.size() ? steps_[step].reads : output_; }

  Status Start() {
    steps_.resize(pipeline_.stages.size());
    counts_.resize(steps_.size());
    std::vector<StreamPtr> unbuilt(steps_.size());  // the right sides that need the row operator
    size_t shared = steps_.size();                  // steps in the fragment
    size_t next = 0;
    for (size_t i = steps_.size(); i-- > 0 && !stream_;) {
      ASSIGN_OR_RETURN(unbuilt[i], Prepare(pipeline_.stages[i], ReadsAt(i + 1), steps_[i]));
      if (unbuilt[i] || steps_[i].needs_whole_input()) {
        shared = i;
      } else if (steps_[i].drops_unmatched() && steps_[i].table->size() == 0) {
        stream_ = StreamOf({});
        next = i + 1;
      }
    }
    if (!stream_ && pipeline_.scan != nullptr && CanRunFragments(state_)) {
      ASSIGN_OR_RETURN(stream_, StartFragments({*pipeline_.scan, std::span(steps_).first(shared), ReadsAt(shared),
                                                counts_, pipeline_.stages[0].counters},
                                               evaluator_, state_));
      next = shared;
    }
    if (!stream_) stream_ = Source();
    for (; next < steps_.size(); ++next) {
      if (unbuilt[next]) JoinByRows(next, std::move(unbuilt[next]));
      stream_ = Apply(steps_[next], std::move(stream_), evaluator_, counts_[next]);
    }
    return OkStatus();
  }

  StreamPtr Source() {
    if (pipeline_.rows) return StreamOfRows(*pipeline_.rows, ReadsAt(0), state_);
    if (Pipeline& input = pipeline_.inputs[0]; pipeline_.grouping)
      return FinishGrouping(*pipeline_.grouping, Run(input, ColumnMask(input.width, true), state_), state_);
    std::deque<StreamPtr> inputs;
    for (Pipeline& input : pipeline_.inputs) inputs.push_back(Run(input, ReadsAt(0), state_));
    return std::make_unique<AppendStream>(std::move(inputs));
  }

  StatusOr<StreamPtr> Prepare(Stage& stage, const ColumnMask& needed, Step& step) {
    if (stage.right && (!stage.join->repeatable_right || (state_.recursions > 0 && stage.join->right_reads_common)))
      stage.step.table.reset();
    step = stage.step;
    const ColumnMask right = FindReads(stage, needed, step);
    for (const ExprPtr& e : stage.exprs) {
      ASSIGN_OR_RETURN(ExprPtr bound, Bind(e, state_));
      step.exprs.emplace_back(std::move(bound));
    }
    if (stage.limit) {
      ASSIGN_OR_RETURN(const std::optional<int64_t> limit, EvaluateCount(*stage.limit, state_.expr));
      step.limit = uint64_t(limit.value_or(-1));
    }
    if (!stage.right || step.table) return StreamPtr();
    return BuildTable(stage, right, step);
  }

  // Returns the right side from its start if it is too large, or has an error that only counts if there are left rows.
  StatusOr<StreamPtr> BuildTable(Stage& stage, const ColumnMask& needed, Step& step) {
    stage.table_memory = std::make_shared<SpillBudget>(state_.env.memory, state_.env.workspace);
    SpillBudget& memory = *stage.table_memory;
    StreamPtr input = Run(*stage.right, needed, state_);
    BatchBuilder rows(needed);
    while (true) {
      ColumnBatch batch;
      const Status status = input->Next(batch);
      if (!status.ok() && !IsErrorOfExpression(status)) return status;
      if (status.ok() && batch.size == 0) break;
      if (status.ok()) rows.Add(batch);
      RETURN_IF_ERROR(memory.Resize(rows.bytes() + JoinTable::IndexBytes(rows.size(), step.keys.size())));
      if (status.ok() && !memory.IsExceeded() && rows.size() < INT32_MAX) continue;
      RETURN_IF_ERROR(memory.Resize(rows.bytes()));
      return StreamOf({rows.Finish()}, status, std::move(input));
    }
    rows.AddRow(OwnedRow(needed.size()));
    step.table = stage.step.table = std::make_shared<const JoinTable>(rows.Finish(), stage.right_keys, step.types);
    RETURN_IF_ERROR(memory.Resize(step.table->bytes()));
    return StreamPtr();
  }

  // The step that remains only counts.
  void JoinByRows(size_t step, StreamPtr right) {
    const PhysicalHashJoin& node = *pipeline_.stages[step].join;
    const auto rows_of = [&](size_t side, StreamPtr stream) {
      const auto once = std::make_shared<StreamPtr>(std::move(stream));
      return RowsOfStream(node.inputs[side]->output.size(), [once](ExecState&) { return std::move(*once); });
    };
    row_joins_.push_back(MakeHashJoin(node, rows_of(0, std::move(stream_)), rows_of(1, std::move(right))));
    steps_[step] = {.reads = ReadsAt(step + 1)};
    stream_ = StreamOfRows(*row_joins_.back(), ReadsAt(step), state_);
  }

  Pipeline& pipeline_;
  ExecState& state_;
  const ColumnMask output_;
  std::vector<Step> steps_;
  std::vector<StepCounts> counts_;
  BatchEvaluator evaluator_;
  std::vector<OperatorPtr> row_joins_;
  StreamPtr stream_;
};

}  // namespace

StreamPtr Run(Pipeline& pipeline, ColumnMask needed, ExecState& state) {
  needed.resize(pipeline.width);
  return std::make_unique<PipelineStream>(pipeline, std::move(needed), state);
}

}  // namespace orrery::sql::columnar
