#include "sql/exec/fragments/fragment.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "orrery/base/containment.h"
#include "orrery/base/hash.h"
#include "sql/exec/fragments/engine_parts.h"

namespace orrery::sql::columnar {
namespace {

constexpr size_t kChunkRows = 8 * kBatchRows;
constexpr size_t kChunkBytes = size_t{3} << 20;
constexpr uint64_t kPieceBytesMax = uint64_t{4} << 20;
constexpr Duration kAssignmentTime = 1s;
constexpr Duration kPieceTime = 500ms;  // no statement holds a worker for longer
constexpr size_t kWorkerStackBytes = size_t{1} << 20;

// The work for one piece. Its rows come from a cached chunk, from a fresh image, or else from a plain scan.
struct Morsel {
  kv::Span span;
  uint64_t number = 0;
  ChunkPtr cached = {};
  std::unique_ptr<kv::SpanImage> image = {};
  KvBlock rows = {};  // of the image or the scan
  KvBlock differences = {};
};

class FragmentRun {
 public:
  FragmentRun(QueryEngine& engine, const Fragment& fragment, const Assignment& assignment)
      : node_(engine.options()),
        parts_(engine.parts()),
        fragment_(fragment),
        assignment_(assignment),
        end_(node_.runtime.clock().MonoNow() + kAssignmentTime) {
    for (const kv::Span& span : assignment.spans) spans_.push_back({span});
  }

  StatusOr<Outcome> Run(const runtime::Context& context) {
    const size_t helpers = parts_.workers.AcquireHelpers(assignment_.workers_max - 1);
    runtime::TaskGroup group(context, "fragment");
    const auto work = [this, &group](const runtime::Context& own) {
      if (const Status status = ContainStatus([&] { return Work(own); }); !status.ok()) {
        NoteFailure(status);
        group.Cancel();
      }
      return OkStatus();
    };
    for (size_t i = 0; i < helpers; ++i) group.Spawn({.name = "fragment", .stack_bytes = kWorkerStackBytes}, work);
    (void)work(group.context());
    (void)group.Join();
    parts_.workers.ReleaseHelpers(helpers);
    const runtime::MutexLock lock(mutex_);
    RETURN_IF_ERROR(failure_);
    parts_.chunk_hits.Add(outcome_.work.chunk_hits);
    parts_.chunk_misses.Add(outcome_.work.chunk_misses);
    parts_.rows_read.Add(outcome_.work.rows_read);
    return std::move(outcome_);
  }

 private:
  // While it is taken, a task is finding out where its next morsel ends.
  struct Remainder {
    kv::Span span;
    bool is_taken = false;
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
      ASSIGN_OR_RETURN(Remainder* const from, Take(context, morsel));
      if (from == nullptr) return OkStatus();
      RETURN_IF_ERROR(Delimit(context, morsel));
      // If the lease has moved, the gateway sends the rest after it.
      const bool stays = IsLeaseholder(morsel.span.start) || assignment_.reads_remotely;
      {
        const runtime::MutexLock lock(mutex_);
        *from = {{stays ? morsel.span.end : from->span.end, from->span.end}};
        released_.NotifyAll();
      }
      if (morsel.cached || morsel.image) RETURN_IF_ERROR(Validate(context, morsel));
      RETURN_IF_ERROR(parts_.workers.Run(context, morsel.number, [&] {
        limited = context.WithTimeout(kPieceTime);
        const Status status = Compute(morsel, evaluator);
        if (status.code() != Code::kUnimplemented) return status;
        const runtime::MutexLock lock(mutex_);
        outcome_.pieces.push_back({.span = morsel.span, .has_values_apart = true});
        return OkStatus();
      }));
    }
  }

  StatusOr<Remainder*> Take(const runtime::Context& context, Morsel& morsel) {
    const auto is_left = [](const Remainder& one) { return one.span.start < one.span.end; };
    RETURN_IF_ERROR(context.Check());
    const runtime::MutexLock lock(mutex_);
    while (taken_ == 0 || (taken_ < assignment_.pieces_max && bytes_ < assignment_.bytes_max &&
                           node_.runtime.clock().MonoNow() < end_)) {
      if (std::ranges::none_of(spans_, is_left)) break;
      for (Remainder& one : spans_) {
        if (one.is_taken || !is_left(one)) continue;
        one.is_taken = true;
        morsel = {one.span, assignment_.pieces_before + taken_++};
        return &one;
      }
      RETURN_IF_ERROR(released_.Wait(context, mutex_));
    }
    return static_cast<Remainder*>(nullptr);
  }

  bool IsLeaseholder(std::string_view key) const {
    const auto location = node_.sender.cache().Find(key);
    return location && location->leaseholder == node_.node;
  }
  kv::ImageSource::Limits LimitsOf(const Morsel& morsel) const {
    constexpr size_t kChunkValues = 8 * kChunkRows;  // NULLs and defaults take more space decoded than stored
    const uint32_t seed = fragment_.settings.seed;
    const size_t rows = std::min(kChunkRows, kChunkValues / std::max<size_t>(1, fragment_.ordinals.size()));
    return {seed == 0 ? rows : std::min<size_t>(rows, 2 + seed % 11 + morsel.number * morsel.number), kChunkBytes};
  }

  // Shortens the morsel's span to one chunk.
  Status Delimit(const runtime::Context& context, Morsel& morsel) {
    if (fragment_.settings.uses_column_cache && node_.images && node_.cache_bytes > 0 &&
        IsLeaseholder(morsel.span.start)) {
      morsel.cached = parts_.columns.Find(morsel.span.start);
      if (morsel.cached) morsel.span.end = std::min(morsel.span.end, morsel.cached->image->span().end);
      if (morsel.cached || Capture(context, morsel.span, LimitsOf(morsel), morsel)) return OkStatus();
    }
    return Scan(context, nullptr, morsel);
  }

  // Errors are left to the plain scan, which can turn to another replica.
  bool Capture(const runtime::Context& context, const kv::Span& span, kv::ImageSource::Limits limits, Morsel& morsel) {
    const Timestamp ts = assignment_.header.txn ? assignment_.header.txn->read_ts : assignment_.header.ts;
    const Status status = parts_.workers.Run(context, morsel.number, [&]() -> Status {
      ASSIGN_OR_RETURN(morsel.image, node_.images->Capture(span, ts, limits, morsel.rows));
      return OkStatus();
    });
    if (!status.ok() || morsel.image->span().end <= morsel.span.start) return false;
    morsel.span.end = std::min(morsel.span.end, morsel.image->span().end);
    return true;
  }

  Status Validate(const runtime::Context& context, Morsel& morsel) {
    if (morsel.cached && !(morsel.cached->image->IsUseful() && morsel.cached->HasColumnsOf(fragment_))) {
      // With some slack, so that a few new rows do not become a chunk of their own.
      const size_t rows = LimitsOf(morsel).rows;
      if (!Capture(context, morsel.cached->image->span(), {rows + rows / 4, kChunkBytes + kChunkBytes / 4}, morsel))
        return Scan(context, nullptr, morsel);
    }
    const kv::ScanBase base{morsel.image ? *morsel.image : *morsel.cached->image, morsel.span};
    return Scan(context, &base, morsel);
  }

  Status Scan(const runtime::Context& context, const kv::ScanBase* base, Morsel& morsel) {
    kv::BatchRequest request{assignment_.header, {kv::ScanRequest{.span = morsel.span, .base = base}}};
    request.header.max_keys = LimitsOf(morsel).rows;
    request.header.max_bytes = kChunkBytes;
    kv::BatchResponse response = node_.sender.Route(context, request, kv::DistSender::Pieces::kMany);
    if (response.error) return kv::ToStatus(*response.error);
    auto* const page = response.responses.empty() ? nullptr : std::get_if<kv::ScanResponse>(&response.responses[0]);
    if (page == nullptr) return DataLossError("malformed scan result");
    if (kv::HoldsDifferences(page->rows)) {
      if (node_.planted != kv::PlantedBug::kStaleChunks) morsel.differences = std::move(page->rows);
    } else {
      morsel = {.span = {morsel.span.start, page->resume ? page->resume->start : morsel.span.end},
                .number = morsel.number,
                .rows = std::move(page->rows)};
    }
    return OkStatus();
  }

  Status Compute(Morsel& morsel, BatchEvaluator& evaluator) {
    FragmentWork work;
    ChunkPtr chunk = morsel.cached;
    ++(chunk && !morsel.image ? work.chunk_hits : work.chunk_misses);
    if (work.chunk_misses > 0) {
      ASSIGN_OR_RETURN(Chunk decoded,
                       DecodeChunk(std::exchange(morsel.rows, {}), fragment_, chunk.get(), parts_.hash_seed));
      decoded.image = std::move(morsel.image);
      chunk = std::make_shared<const Chunk>(std::move(decoded));
      if (chunk->image && chunk->image->IsUseful()) parts_.columns.Put(chunk);
    }
    Piece piece{.span = morsel.span, .bytes = sizeof(Piece)};
    if (fragment_.stamps_only) {
      piece.stamp = HashRows(morsel.differences, Hash64(piece.span.start, Hash64(piece.span.end, chunk->hash)));
      work.rows_read = chunk->size();
    } else if (morsel.differences.count() <= 1 && !MayContribute(*chunk, fragment_)) {
      ++work.chunks_skipped;
    } else {
      ASSIGN_OR_RETURN(std::vector<ColumnBatch> input, ReadChunk(*chunk, morsel.span, morsel.differences, fragment_));
      for (const ColumnBatch& batch : input) work.rows_read += batch.size;
      work.bytes_read = work.rows_read * chunk->row_bytes / std::max<size_t>(1, chunk->size());
      if (!ApplySteps(input, evaluator, piece)) {
        piece = {.span = morsel.span, .batches = std::move(input)};
        for (ColumnBatch& batch : piece.batches) piece.bytes += batch.Compact();
      }
    }
    for (const ColumnBatch& batch : piece.batches) work.rows_sent += batch.size;
    const runtime::MutexLock lock(mutex_);
    bytes_ += piece.bytes;
    outcome_.work.Add(work);
    if (piece.span.start < piece.span.end) outcome_.pieces.push_back(std::move(piece));
    return OkStatus();
  }

  bool ApplySteps(const std::vector<ColumnBatch>& input, BatchEvaluator& evaluator, Piece& piece) const {
    piece.counts.resize(fragment_.steps.size());
    StreamPtr stream = StreamOf(input);
    for (size_t i = 0; i < piece.counts.size(); ++i)
      stream = Apply(fragment_.steps[i], std::move(stream), evaluator, piece.counts[i]);
    for (ColumnBatch batch; piece.bytes <= kPieceBytesMax && stream->Next(batch).ok();) {
      if (batch.size == 0) return true;
      batch.Keep(fragment_.output);
      piece.bytes += batch.Compact();
      piece.batches.push_back(std::exchange(batch, {}));
    }
    return false;
  }

  const QueryEngineOptions& node_;
  QueryEngine::Parts& parts_;
  const Fragment& fragment_;
  const Assignment& assignment_;
  const MonoTime end_;

  runtime::Mutex mutex_{"fragment"};
  runtime::CondVar released_;
  std::vector<Remainder> spans_ ABSL_GUARDED_BY(mutex_);
  uint64_t taken_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  Outcome outcome_ ABSL_GUARDED_BY(mutex_);
  Status failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

StatusOr<Outcome> RunFragment(const runtime::Context& context, QueryEngine& engine, const Fragment& fragment,
                              const Assignment& assignment) {
  return FragmentRun(engine, fragment, assignment).Run(context);
}

}  // namespace orrery::sql::columnar
