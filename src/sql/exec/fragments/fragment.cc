#include "sql/exec/fragments/fragment.h"

#include <algorithm>
#include <list>
#include <optional>
#include <utility>

#include "orrery/base/containment.h"
#include "orrery/base/hash.h"
#include "orrery/base/ignore_error.h"
#include "sql/exec/chunks/chunk_reader.h"
#include "sql/exec/fragments/engine_parts.h"

namespace orrery::sql::columnar {
namespace {

constexpr uint64_t kPieceBytesMax = uint64_t{4} << 20;
constexpr Duration kAssignmentTime = 1s;

class FragmentRun {
 public:
  FragmentRun(QueryEngine& engine, const Fragment& fragment, const Assignment& assignment)
      : node_(engine.options()),
        parts_(engine.parts()),
        fragment_(fragment),
        assignment_(assignment),
        reader_(engine, fragment, assignment.header),
        end_(node_.runtime.clock().MonoNow() + kAssignmentTime) {
    for (const kv::Span& span : assignment.spans) spans_.push_back({span});
  }

  StatusOr<Outcome> Run(const runtime::Context& context) {
    const size_t helpers = parts_.workers.AcquireHelpers(assignment_.workers_max - 1);
    tasks_ = helpers + 1;
    runtime::TaskGroup group(context, "fragment");
    const auto work = [this, &group](const runtime::Context& own) {
      if (const Status status = ContainStatus([&] { return Work(own); }); !status.ok()) {
        NoteFailure(status);
        group.Cancel();
      }
      return OkStatus();
    };
    for (size_t i = 0; i < helpers; ++i) group.Spawn({.name = "fragment", .stack_bytes = kWorkerStackBytes}, work);
    IgnoreError(work(group.context()), "NoteFailure has recorded it");
    IgnoreError(group.Join(), "the tasks handle their own errors");
    parts_.workers.ReleaseHelpers(helpers);
    const runtime::MutexLock lock(mutex_);
    RETURN_IF_ERROR(failure_);
    parts_.chunk_hits.Add(outcome_.work.chunk_hits);
    parts_.chunk_misses.Add(outcome_.work.chunk_misses);
    parts_.file_reads.Add(outcome_.work.file_reads);
    parts_.rows_read.Add(outcome_.work.rows_read);
    return std::move(outcome_);
  }

 private:
  // While it is taken, a task is finding out where its next morsel ends.
  struct SpanRest {
    kv::Span span;
    bool is_taken = false;
    bool is_left() const { return span.start < span.end; }
  };

  void NoteFailure(const Status& status) {
    const runtime::MutexLock lock(mutex_);
    if (failure_.ok()) failure_ = status;
  }

  Status Work(const runtime::Context& context) {
    runtime::Context limited = context;
    const runtime::Context* const current = &limited;
    BatchEvaluator evaluator(current, fragment_.format, fragment_.text_bytes_max);
    while (true) {
      Morsel morsel;
      ASSIGN_OR_RETURN(SpanRest* const from, Take(context, morsel));
      if (from == nullptr) return OkStatus();
      RETURN_IF_ERROR(reader_.Delimit(context, morsel));
      // If the lease has moved, the gateway sends the rest after it.
      const bool stays = reader_.IsLeaseholder(morsel.span.start) || assignment_.reads_remotely;
      Release(*from, stays ? morsel.span.end : from->span.end, morsel.cached ? Division::kNever : Division::kIfUseful);
      ChunkPtr chunk;
      const auto compute = [&]() -> Status {
        limited = context.WithTimeout(kPieceTime);
        FragmentWork work;
        ASSIGN_OR_RETURN(chunk, reader_.Materialize(morsel, work));
        if (chunk) Compute(*chunk, morsel.span, evaluator, work);
        return OkStatus();
      };
      Status status;
      while (status.ok() && !chunk) {  // twice if a column file is corrupt
        RETURN_IF_ERROR(reader_.Validate(context, morsel));
        status = parts_.workers.Run(context, morsel.number, compute);
      }
      if (status.ok()) {
        reader_.OrderFile(context, morsel, *chunk);
        continue;
      }
      if (status.code() != Code::kUnimplemented) return status;
      const runtime::MutexLock lock(mutex_);
      outcome_.pieces.push_back({.span = morsel.span, .has_values_apart = true});
    }
  }

  // Only one task at a time can copy the rows of a span, so a span that is not cached is divided for idle ones. The
  // gateway holds the pieces of the later half until their turn, so these must be small.
  enum class Division : uint8_t { kNever, kIfUseful };
  void Release(SpanRest& rest, const std::string& start, Division division) {
    constexpr uint64_t kHalfBytesMin = uint64_t{2} << 20;
    constexpr uint64_t kSmallPieceBytes = uint64_t{128} << 10;
    constexpr uint64_t kPiecesMin = 64;  // fewer are assigned if the statement may stop early
    const kv::Span span{start, rest.span.end};
    bool divides = division == Division::kIfUseful && node_.images && assignment_.pieces_max >= kPiecesMin;
    if (divides) {
      const runtime::MutexLock lock(mutex_);
      divides = size_t(std::ranges::count_if(spans_, &SpanRest::is_left)) < tasks_ &&
                bytes_ < outcome_.pieces.size() * kSmallPieceBytes;
    }
    const auto middle = divides && span.start < span.end ? node_.images->FindMiddle(span, kHalfBytesMin) : std::nullopt;
    const runtime::MutexLock lock(mutex_);
    rest = {{span.start, middle.value_or(span.end)}};
    if (middle) spans_.push_back({{*middle, span.end}});
    released_.NotifyAll();
  }

  StatusOr<SpanRest*> Take(const runtime::Context& context, Morsel& morsel) {
    RETURN_IF_ERROR(context.Check());
    const runtime::MutexLock lock(mutex_);
    while (taken_ == 0 || (taken_ < assignment_.pieces_max && bytes_ < assignment_.bytes_max &&
                           node_.runtime.clock().MonoNow() < end_)) {
      if (std::ranges::none_of(spans_, &SpanRest::is_left)) break;
      for (SpanRest& one : spans_) {
        if (one.is_taken || !one.is_left()) continue;
        one.is_taken = true;
        morsel = {one.span, assignment_.pieces_before + taken_++};
        return &one;
      }
      RETURN_IF_ERROR(released_.Wait(context, mutex_));
    }
    return static_cast<SpanRest*>(nullptr);
  }

  void Compute(const Chunk& chunk, const kv::Span& span, BatchEvaluator& evaluator, FragmentWork work) {
    Piece piece{.span = span, .bytes = sizeof(Piece)};
    if (fragment_.stamps_only) {
      piece.stamp = Hash64(span.start, Hash64(span.end, chunk.hash));
      if (chunk.changes) piece.stamp = HashRows(chunk.changes->rows, piece.stamp);
      work.rows_read = chunk.size;
    } else if (!MayContribute(chunk, fragment_)) {
      ++work.chunks_skipped;
    } else {
      piece.batches = ReadChunk(chunk, span, fragment_);
      for (const ColumnBatch& batch : piece.batches) work.rows_read += batch.size;
      work.bytes_read = work.rows_read * chunk.row_bytes / std::max<size_t>(1, chunk.size);
      if (!TryApplySteps(fragment_.steps, fragment_.output, evaluator, piece))
        for (ColumnBatch& batch : piece.batches) piece.bytes += batch.Compact();
    }
    for (const ColumnBatch& batch : piece.batches) work.rows_sent += batch.size;
    const runtime::MutexLock lock(mutex_);
    bytes_ += piece.bytes;
    outcome_.work.Add(work);
    if (piece.span.start < piece.span.end) outcome_.pieces.push_back(std::move(piece));
  }

  const QueryEngineOptions& node_;
  QueryEngine::Parts& parts_;
  const Fragment& fragment_;
  const Assignment& assignment_;
  ChunkReader reader_;
  const MonoTime end_;
  size_t tasks_ = 1;

  runtime::Mutex mutex_{"fragment"};
  runtime::CondVar released_;
  std::list<SpanRest> spans_ ABSL_GUARDED_BY(mutex_);
  uint64_t taken_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  Outcome outcome_ ABSL_GUARDED_BY(mutex_);
  Status failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

bool TryApplySteps(std::span<const Step> steps, const ColumnMask& output, BatchEvaluator& evaluator, Piece& piece) {
  Piece applied{.span = piece.span, .counts = std::vector<StepCounts>(steps.size()), .bytes = piece.bytes};
  const StreamPtr stream = FinishPiece({.batches = piece.batches}, steps, evaluator, applied.counts);
  for (ColumnBatch batch; applied.bytes <= kPieceBytesMax && stream->Next(batch).ok();) {
    if (batch.size == 0) {
      piece = std::move(applied);
      return true;
    }
    batch.Keep(output);
    applied.bytes += batch.Compact();
    applied.batches.push_back(std::exchange(batch, {}));
  }
  return false;
}

StreamPtr FinishPiece(Piece piece, std::span<const Step> steps, BatchEvaluator& evaluator,
                      std::span<StepCounts> counts) {
  StreamPtr stream = StreamOf(std::move(piece.batches));
  for (size_t i = 0; i < steps.size(); ++i) {
    if (i < piece.counts.size()) {
      counts[i] += piece.counts[i];
    } else {
      stream = Apply(steps[i], std::move(stream), evaluator, counts[i]);
    }
  }
  return stream;
}

bool IsErrorOfTransaction(const Status& error) {
  return kv::GetError<kv::TxnRetryError>(error) || kv::GetError<kv::LockConflictError>(error);
}

StatusOr<Outcome> RunFragment(const runtime::Context& context, QueryEngine& engine, const Fragment& fragment,
                              const Assignment& assignment) {
  return FragmentRun(engine, fragment, assignment).Run(context);
}

}  // namespace orrery::sql::columnar
