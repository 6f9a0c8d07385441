#include "sql/exec/parallel/parallel_steps.h"

#include <algorithm>
#include <utility>

#include "sql/exec/fragments/fragment.h"

namespace orrery::sql::columnar {
namespace {

class ParallelStream final : public Stream {
 public:
  ParallelStream(const StepRun& run, StreamPtr input, BatchEvaluator& evaluator, TaskTeam& team)
      : run_(run), input_(std::move(input)), evaluator_(evaluator), team_(team) {}

  Status Next(ColumnBatch& out) override {
    while (true) {
      RETURN_IF_ERROR(current_->Next(out));
      if (out.size > 0) return OkStatus();
      if (next_ == pieces_.size()) RETURN_IF_ERROR(ComputePieces());
      if (pieces_.empty()) return input_error_;
      current_ = FinishPiece(std::move(pieces_[next_++]), run_.steps, evaluator_, run_.counts);
    }
  }

 private:
  Status ComputePieces() {
    constexpr size_t kPiecesPerTask = 2;
    constexpr uint64_t kPieceRows = 8 * kBatchRows;
    const uint64_t piece_rows = team_.options().seed != 0 ? 1 + rows_ / 8 : kPieceRows;
    pieces_.clear();
    next_ = 0;
    const uint64_t rows_max = std::min(2 * rows_ + 1, rows_ + piece_rows * kPiecesPerTask * team_.size());
    for (uint64_t piece_end = 0; !ended_ && rows_ < rows_max;) {
      ColumnBatch batch;
      input_error_ = input_->Next(batch);
      ended_ = !input_error_.ok() || batch.size == 0;
      if (!input_error_.ok() && !IsErrorOfExpression(input_error_)) return input_error_;
      if (ended_) break;
      if (rows_ >= piece_end) {
        pieces_.emplace_back();
        piece_end = rows_ + piece_rows;
      }
      rows_ += batch.size;
      pieces_.back().batches.push_back(std::move(batch));
    }
    if (pieces_.size() <= 1) return OkStatus();
    return team_.ForEach(pieces_.size(), [this](size_t item, const runtime::Context& context) {
      const runtime::Context limited = context.WithTimeout(kPieceTime);
      const runtime::Context* const current = &limited;
      BatchEvaluator evaluator(current, team_.options().format, team_.options().text_bytes_max);
      TryApplySteps(run_.steps, run_.output, evaluator, pieces_[item]);
      return OkStatus();
    });
  }

  const StepRun run_;
  StreamPtr input_;
  BatchEvaluator& evaluator_;
  TaskTeam& team_;
  std::vector<Piece> pieces_;
  size_t next_ = 0;
  uint64_t rows_ = 0;
  Status input_error_;
  bool ended_ = false;
  StreamPtr current_ = StreamOf({});
};

}  // namespace

StreamPtr ApplyInParallel(const StepRun& run, StreamPtr input, BatchEvaluator& evaluator, TaskTeam& team) {
  const auto only_counts = [](const Step& step) { return step.kind == Step::Kind::kFilter && step.exprs.empty(); };
  if (team.size() > 1 && !std::ranges::all_of(run.steps, only_counts))
    return std::make_unique<ParallelStream>(run, std::move(input), evaluator, team);
  for (size_t i = 0; i < run.steps.size(); ++i) input = Apply(run.steps[i], std::move(input), evaluator, run.counts[i]);
  return input;
}

}  // namespace orrery::sql::columnar
