#include "sql/exec/fragments/bucket.h"

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "orrery/runtime/probe.h"
#include "sql/exec/fragments/engine_parts.h"
#include "sql/exec/fragments/fragment_wire.h"
#include "sql/exec/fragments/unread_spans.h"
#include "sql/exec/parallel/ordered_step.h"
#include "sql/exec/parallel/parallel_steps.h"
#include "sql/exec/parallel/partitioned_groups.h"

namespace orrery::sql::columnar {
namespace {

constexpr uint64_t kPullBytesMax = uint64_t{8} << 20;

Status BucketDeclined() { return UnsupportedError("this bucket"); }
Status BucketTooLarge() { return {Code::kResourceExhausted, "53200", "the bucket is too large"}; }

// The rows of one input, from one source after another and in no order.
class PullStream final : public Stream {
 public:
  PullStream(const runtime::Context& context, QueryEngine& engine, const Bucket& bucket, size_t input,
             Fragment fragment, InputCounts& counts)
      : context_(context),
        engine_(engine),
        bucket_(bucket),
        fragment_(std::move(fragment)),
        program_{bucket.inputs[input].program, fragment_.steps.size()},
        counts_(counts),
        evaluator_(current_context_, fragment_.format, fragment_.text_bytes_max) {
    counts_.steps.resize(fragment_.steps.size());
    for (const NodeSpans& source : bucket.inputs[input].sources)
      sources_.push_back({source.node, UnreadSpans(source.spans)});
    // Each owner begins with its own rows, so that they do not all call the same node.
    std::rotate(sources_.begin(), std::ranges::find(sources_, engine.options().node, &Source::node), sources_.end());
  }
  const Fragment& fragment() const { return fragment_; }

  Status Next(ColumnBatch& out) override {
    while (true) {
      RETURN_IF_ERROR(current_->Next(out));
      if (out.size > 0 || (pieces_.empty() && sources_.empty())) return OkStatus();
      if (pieces_.empty()) {
        RETURN_IF_ERROR(Pull());
        continue;
      }
      current_ = FinishPiece(std::move(pieces_.front()), fragment_.steps, evaluator_, counts_.steps);
      pieces_.pop_front();
    }
  }

 private:
  struct Source {
    NodeId node;
    UnreadSpans unread;
    bool has_failed = false;  // this node reads its spans through KV
  };

  Status Pull() {
    constexpr uint64_t kPiecesMax = 1024;
    const QueryEngineOptions& node = engine_.options();
    Source& source = sources_.front();
    const bool is_local = source.node == node.node || source.has_failed;
    const Assignment assignment{.header = bucket_.header,
                                .spans = source.unread.List(),
                                .pieces_max = kPiecesMax,
                                .bytes_max = kPullBytesMax,
                                .workers_max = bucket_.workers_max,
                                .pieces_before = piece_count_,
                                .reads_remotely = is_local};
    StatusOr<Outcome> outcome = is_local ? RunFragment(context_, engine_, fragment_, assignment)
                                         : CallFragment(context_, node, source.node, program_, assignment);
    if (!outcome.ok()) {
      if (is_local || IsErrorOfTransaction(outcome.status())) return outcome.status();
      engine_.parts().fragments_failed.Add();
      source.has_failed = true;
      return context_.Check();
    }
    counts_.scans.push_back({is_local ? node.node : source.node, outcome->work});
    for (Piece& piece : outcome->pieces) {
      if (piece.has_values_apart) return BucketDeclined();
      RETURN_IF_ERROR(source.unread.Remove(piece.span));
      if (source.has_failed && node.planted == kv::PlantedBug::kBucketReadTwice) pieces_.push_back(piece);
      pieces_.push_back(std::move(piece));
      ++piece_count_;
    }
    if (source.unread.empty()) sources_.pop_front();
    return OkStatus();
  }

  const runtime::Context& context_;
  const runtime::Context* const current_context_ = &context_;
  QueryEngine& engine_;
  const Bucket& bucket_;
  const Fragment fragment_;
  const Program program_;
  InputCounts& counts_;
  BatchEvaluator evaluator_;
  std::deque<Source> sources_;
  std::deque<Piece> pieces_;
  uint64_t piece_count_ = 0;
  StreamPtr current_ = StreamOf({});
};

class BucketRun {
 public:
  BucketRun(const runtime::Context& context, QueryEngine& engine, const Bucket& bucket, Fragment tail)
      : context_(&context),
        engine_(engine),
        bucket_(bucket),
        tail_(std::move(tail)),
        memory_(bucket.memory_bytes_max + bucket.result_bytes_max + kPullBytesMax, &engine.options().memory),
        evaluator_(context_, tail_.format, tail_.text_bytes_max),
        team_(context_, {&engine, bucket.workers_max, tail_.format, tail_.text_bytes_max, tail_.settings.seed}) {}

  Status Run(BucketResult& out) {
    RETURN_IF_ERROR(memory_.Charge(kPullBytesMax));
    out.inputs.resize(bucket_.inputs.size());
    std::vector<StepCounts>& counts = out.piece.counts;
    counts.resize(tail_.steps.size());
    Step& first = tail_.steps[0];
    ASSIGN_OR_RETURN(std::unique_ptr<PullStream> input, Pull(0, out));
    const Step& partial = input->fragment().steps.back();
    StreamPtr rows = std::move(input);
    size_t next = 1;
    if (first.kind == Step::Kind::kJoin) {
      ASSIGN_OR_RETURN(const auto right, Pull(1, out));
      RETURN_IF_ERROR(BuildTable(*right, first));
      next = first.needs_whole_input() ? 1 : 0;
      if (next == 1) rows = Apply(first, std::move(rows), evaluator_, counts[0]);
    } else if (first.kind == Step::Kind::kFinal) {
      ASSIGN_OR_RETURN(rows, MergePartials(*rows, partial));
      next = 0;
    } else {
      const auto fits = [this](uint64_t bytes) -> StatusOr<bool> {
        RETURN_IF_ERROR(Hold(bytes));
        return true;
      };
      ASSIGN_OR_RETURN(OrderedRows ordered, ApplyOrdered(first, std::move(rows), evaluator_, team_, fits));
      if (!ordered.is_applied) return BucketDeclined();
      rows = std::move(ordered.rows);
      counts[0].rows_in = counts[0].rows_out = out.inputs[0].steps.back().rows_out;
    }
    const StepRun rest{std::span(tail_.steps).subspan(next), tail_.output, std::span(counts).subspan(next)};
    rows = ApplyInParallel(rest, std::move(rows), evaluator_, team_);
    if (tail_.steps.back().kind == Step::Kind::kAggregate) {
      ASSIGN_OR_RETURN(rows, MergePartials(*rows, tail_.steps.back()));
    }
    RETURN_IF_ERROR(Collect(*rows, out));
    for (const InputCounts& one : out.inputs) out.work.rows_read += one.steps.back().rows_out;
    out.work.buckets = 1;
    return OkStatus();
  }

 private:
  StatusOr<std::unique_ptr<PullStream>> Pull(size_t input, BucketResult& out) {
    ASSIGN_OR_RETURN(Fragment fragment, DecodeProgram(bucket_.inputs[input].program, engine_.options()));
    if (fragment.steps.empty()) return DataLossError("malformed bucket");
    return std::make_unique<PullStream>(*context_, engine_, bucket_, input, std::move(fragment), out.inputs[input]);
  }

  // The memory of the join's table or the window's rows.
  Status Hold(uint64_t bytes) {
    return bytes > bucket_.memory_bytes_max ? BucketTooLarge() : memory_.Resize(held_bytes_, bytes);
  }

  Status BuildTable(PullStream& input, Step& join) {
    JoinTableBuilder rows(input.fragment().output, bucket_.right_keys);
    for (ColumnBatch batch;;) {
      RETURN_IF_ERROR(input.Next(batch));
      if (batch.size == 0) break;
      rows.Add(batch);
      RETURN_IF_ERROR(Hold(rows.table_bytes()));
    }
    ASSIGN_OR_RETURN(join.table, rows.Build(join.types, team_));
    return OkStatus();
  }

  // The groups after a sort keep their order, because the gateway may rely on it.
  StatusOr<StreamPtr> MergePartials(Stream& partials, const Step& step) {
    using Order = PartitionedGroups::Order;
    const bool is_sorted = tail_.steps[0].kind == Step::Kind::kSort;
    PartitionedGroups table(step.types, step.measures, is_sorted ? Order::kKept : Order::kAny, team_);
    uint64_t charged = 0;
    for (ColumnBatch batch;;) {
      RETURN_IF_ERROR(partials.Next(batch));
      if (batch.size == 0) break;
      RETURN_IF_ERROR(table.AddStates(batch));
      RETURN_IF_ERROR(memory_.Resize(charged, table.bytes()));
    }
    ASSIGN_OR_RETURN(std::vector<ColumnBatch> groups, table.Take());
    if (&step == &tail_.steps.back()) memory_.Release(charged);  // Collect charges them
    return StreamOf(std::move(groups));
  }

  Status Collect(Stream& rows, BucketResult& out) {
    for (ColumnBatch batch;;) {
      RETURN_IF_ERROR(rows.Next(batch));
      if (batch.size == 0) return OkStatus();
      batch.Keep(tail_.output);
      const uint64_t bytes = batch.Compact();
      if ((out.piece.bytes += bytes) > bucket_.result_bytes_max) return BucketTooLarge();
      RETURN_IF_ERROR(memory_.Charge(bytes));
      out.work.rows_sent += batch.size;
      out.piece.batches.push_back(std::exchange(batch, {}));
    }
  }

  const runtime::Context* const context_;
  QueryEngine& engine_;
  const Bucket& bucket_;
  Fragment tail_;  // only its steps and formats count
  MemoryAccount memory_;
  uint64_t held_bytes_ = 0;
  BatchEvaluator evaluator_;
  TaskTeam team_;
};

}  // namespace

StatusOr<BucketResult> RunBucket(const runtime::Context& context, QueryEngine& engine, const Bucket& bucket) {
  ASSIGN_OR_RETURN(Fragment tail, DecodeProgram(bucket.program, engine.options()));
  if (tail.steps.empty() || bucket.workers_max == 0 ||
      bucket.inputs.size() != (tail.steps[0].kind == Step::Kind::kJoin ? 2 : 1))
    return DataLossError("malformed bucket");
  BucketResult out;
  const Status status = BucketRun(context, engine, bucket, std::move(tail)).Run(out);
  if (status.ok()) {
    engine.parts().buckets_run.Add();
    engine.parts().bucket_rows.Add(out.work.rows_read);
    return out;
  }
  if (status.sqlstate() == "53200") return BucketResult{.is_declined = true, .is_too_large = true};
  if (IsErrorOfExpression(status)) return BucketResult{.is_declined = true};
  return status;
}

}  // namespace orrery::sql::columnar
