#include "sql/exec/chunks/chunk_reader.h"

#include <algorithm>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/runtime/probe.h"
#include "sql/exec/fragments/engine_parts.h"

namespace orrery::sql::columnar {
namespace {

using ImageState = kv::SpanImage::State;

// What orrery.execution_seed forces.
bool BuildsFilesImmediately(const ExecutionSettings& settings) { return settings.seed % 4 == 2; }
bool ReopensFiles(const ExecutionSettings& settings) { return settings.seed % 8 == 2; }

ImageState StateOf(const Chunk& chunk) { return chunk.image ? chunk.image->state() : ImageState::kEnded; }

}  // namespace

ChunkReader::ChunkReader(QueryEngine& engine, const Fragment& fragment, const kv::BatchHeader& header)
    : node_(engine.options()), parts_(engine.parts()), fragment_(fragment), header_(header) {}

bool ChunkReader::IsLeaseholder(std::string_view key) const {
  const auto location = node_.sender.cache().Find(key);
  return location && location->leaseholder == node_.node;
}

bool ChunkReader::UsesCache() const {
  return fragment_.settings.uses_column_cache && node_.images && node_.cache_bytes > 0;
}

kv::ImageSource::Limits ChunkReader::LimitsOf(const Morsel& morsel) const {
  constexpr size_t kChunkValues = 8 * kChunkRows;  // NULLs and defaults take more space decoded than stored
  const uint32_t seed = fragment_.settings.seed;
  const size_t rows = std::min(kChunkRows, kChunkValues / std::max<size_t>(1, fragment_.ordinals.size()));
  return {seed == 0 ? rows : std::min<size_t>(rows, 2 + seed % 11 + morsel.number * morsel.number), kChunkBytes};
}

// For a chunk that exists, so that a few new rows do not become a chunk of their own.
kv::ImageSource::Limits ChunkReader::LimitsWithSlack(const Morsel& morsel) const {
  const size_t rows = LimitsOf(morsel).rows;
  return {rows + rows / 4, kChunkBytes + kChunkBytes / 4};
}

Status ChunkReader::Delimit(const runtime::Context& context, Morsel& morsel) {
  if (UsesCache()) {
    parts_.files.AwaitLoaded(context);
    // The first read may only bring the range's new descriptor.
    for (int reads = 0; reads < 2 && !IsLeaseholder(morsel.span.start); ++reads)
      RETURN_IF_ERROR(FindLeaseholder(context, morsel.span.start));
  }
  if (UsesCache() && IsLeaseholder(morsel.span.start)) {
    morsel.cached = parts_.columns.Use(morsel.span);
    if (morsel.cached || Capture(context, morsel.span, LimitsOf(morsel), morsel)) return OkStatus();
  }
  return Scan(context, nullptr, morsel);
}

// After a restart, a split or a lease transfer, the range cache may be behind. A read corrects it, which is worthwhile
// if this node has a file for the key.
Status ChunkReader::FindLeaseholder(const runtime::Context& context, const std::string& key) {
  const std::vector<ChunkPtr> chunks = parts_.columns.List(key, 1);
  if (chunks.empty() || !chunks[0]->file || chunks[0]->span.start > key) return OkStatus();
  kv::BatchRequest request{header_, {kv::ScanRequest{.span = {key, key + '\0'}}}};
  const kv::BatchResponse response = node_.sender.Route(context, request, kv::DistSender::Pieces::kMany);
  return response.error ? kv::ToStatus(*response.error) : OkStatus();
}

// Errors are left to the plain scan, which can turn to another replica.
bool ChunkReader::Capture(const runtime::Context& context, const kv::Span& span, kv::ImageSource::Limits limits,
                          Morsel& morsel) {
  const Status status = parts_.workers.Run(context, morsel.number, [&]() -> Status {
    ASSIGN_OR_RETURN(morsel.image, node_.images->Capture(span, read_ts(), limits, morsel.rows));
    return OkStatus();
  });
  if (!status.ok() || morsel.image->span().end <= morsel.span.start) return false;
  morsel.span.end = std::min(morsel.span.end, morsel.image->span().end);
  return true;
}

Status ChunkReader::Validate(const runtime::Context& context, Morsel& morsel) {
  if (morsel.is_read) return OkStatus();
  if (!morsel.cached && !morsel.image) return Scan(context, nullptr, morsel);
  if (morsel.cached && !MakeUsable(context, morsel) &&
      !Capture(context, morsel.cached->span, LimitsWithSlack(morsel), morsel))
    return Scan(context, nullptr, morsel);
  const ChunkPtr cached = morsel.cached;  // a plain result resets the morsel
  const std::shared_ptr<const kv::SpanImage> image = morsel.image ? morsel.image : cached->image;
  const kv::ScanBase base{*image, morsel.span, morsel.image ? kv::ImageMark() : cached->mark};
  return Scan(context, &base, morsel);
}

// False if the cached chunk must be copied from the store again.
bool ChunkReader::MakeUsable(const runtime::Context& context, Morsel& morsel) {
  const Chunk& cached = *morsel.cached;
  const ImageState state = StateOf(cached);
  if (state == ImageState::kObsolete || !cached.HasColumnsOf(fragment_)) return false;
  if (!cached.file) return state == ImageState::kCurrent;
  if (state != ImageState::kEnded && !ReopensFiles(fragment_.settings)) return true;
  const ColumnFilePtr file = cached.file;
  return parts_.files.OpenExclusively(context, *file, [&] { return OpenFile(context, morsel); }).ok();
}

Status ChunkReader::OpenFile(const runtime::Context& context, Morsel& morsel) {
  const ChunkPtr before = morsel.cached;
  for (const ChunkPtr& present : parts_.columns.List(before->span.start, 1)) {
    if (present->file != before->file || !present->image || present->image == before->image ||
        !present->HasColumnsOf(fragment_))
      continue;
    morsel.cached = present;  // another task has opened it meanwhile
    return OkStatus();
  }
  kv::SpanSnapshot snapshot = before->file->header().snapshot;
  if (node_.planted == kv::PlantedBug::kStaleColumnFile) snapshot.ts.Forward(read_ts());
  Chunk opened = Chunk::OfFile(before->file);
  RETURN_IF_ERROR(parts_.workers.Run(context, morsel.number, [&]() -> Status {
    ASSIGN_OR_RETURN(opened.image, node_.images->Open(snapshot));
    return opened.image ? OkStatus() : AbortedError("the column file is out of date");
  }));
  ORRERY_PROBE(node_.runtime, "sql: a column file is opened");
  morsel.cached = std::make_shared<const Chunk>(std::move(opened));
  parts_.columns.Update(*before, morsel.cached, fragment_);
  return OkStatus();
}

Status ChunkReader::Scan(const runtime::Context& context, const kv::ScanBase* base, Morsel& morsel) {
  kv::BatchRequest request{header_, {kv::ScanRequest{.span = morsel.span, .base = base}}};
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
  morsel.is_read = true;
  return OkStatus();
}

StatusOr<ChunkPtr> ChunkReader::Materialize(Morsel& morsel, FragmentWork& work) {
  ChunkPtr chunk = morsel.cached;
  const bool has_differences = morsel.differences.count() > 1;
  if (!chunk || morsel.image) {
    ++work.chunk_misses;
    ASSIGN_OR_RETURN(chunk, Decode(morsel));
  } else {
    if (chunk->file && (has_differences || MayContribute(*chunk, fragment_))) {
      const bool needs_keys = has_differences || (morsel.span != chunk->span && !fragment_.stamps_only);
      ASSIGN_OR_RETURN(chunk, LoadFromFile(chunk, needs_keys, work));
    }
    if (!chunk) {
      parts_.files.Discard(*morsel.cached);
      morsel = {.span = morsel.span,
                .number = morsel.number,
                .cached = std::make_shared<const Chunk>(Chunk{.span = morsel.cached->span})};
      return chunk;
    }
    if (work.file_reads == 0) ++work.chunk_hits;
  }
  if (!has_differences) return chunk;
  const std::optional<kv::ImageMark> mark = kv::MarkAfter(morsel.differences);
  const auto folded = std::make_shared<Chunk>(*chunk);
  if (!mark) folded->DropColumnsExceptOf(fragment_);
  RETURN_IF_ERROR(FoldDifferences(*folded, morsel.differences, fragment_));
  if (mark) {
    folded->mark = *mark;
    parts_.columns.Update(*chunk, folded, fragment_);
  }
  return ChunkPtr(folded);
}

StatusOr<ChunkPtr> ChunkReader::Decode(Morsel& morsel) {
  const KvBlock rows = std::exchange(morsel.rows, {});
  ASSIGN_OR_RETURN(Chunk decoded, DecodeChunk(rows, fragment_, morsel.cached.get(), parts_.hash_seed));
  decoded.span = morsel.image ? morsel.image->span() : morsel.span;
  if (morsel.image) decoded.keys = std::make_shared<const ChunkKeys>(ChunkKeys::Of(rows));
  decoded.image = morsel.image;
  const ChunkPtr chunk = std::make_shared<const Chunk>(std::move(decoded));
  if (StateOf(*chunk) < ImageState::kEnded) parts_.columns.Put(chunk);
  return chunk;
}

StatusOr<ChunkPtr> ChunkReader::LoadFromFile(const ChunkPtr& chunk, bool needs_keys, FragmentWork& work) {
  const ColumnFile& file = *chunk->file;
  std::map<uint32_t, VectorPtr> columns;
  for (const uint32_t ordinal : ScannedOrdinals(fragment_)) {
    const std::string identity = ColumnIdentity(fragment_.table->columns()[ordinal]);
    if (chunk->columns.contains(identity)) continue;
    const FilePart& part = *file.FindColumn(identity);
    StatusOr<VectorPtr> values = file.ReadColumn(part);
    if (!values.ok()) return ChunkPtr();
    columns[ordinal] = std::move(*values);
    work.file_bytes += part.stored_bytes;
  }
  if (columns.empty() && (chunk->keys || !needs_keys)) return chunk;
  const auto loaded = std::make_shared<Chunk>(*chunk);
  if (needs_keys && !chunk->keys) {
    StatusOr<ChunkKeys> keys = file.ReadKeys();
    if (!keys.ok()) return ChunkPtr();
    loaded->keys = std::make_shared<const ChunkKeys>(std::move(*keys));
    work.file_bytes += file.header().keys.stored_bytes;
  }
  ++work.file_reads;
  RETURN_IF_ERROR(AddOriginalColumns(*loaded, fragment_, columns));
  parts_.columns.Update(*chunk, loaded, fragment_);
  return ChunkPtr(loaded);
}

void ChunkReader::OrderFile(const runtime::Context& context, const Morsel& morsel, const Chunk& chunk) {
  constexpr size_t kFileRowsMin = 256;  // fewer are read from the store as quickly
  // A leaseholder gets plain rows if its range cache was behind, or if a load has left too many locks for an image.
  if (!UsesCache() || node_.file_bytes == 0 || (!chunk.image && !IsLeaseholder(chunk.span.start))) return;
  // The reader's own transaction may still write at its read timestamp.
  FileOrder order{chunk.span, read_ts().Prev(), fragment_.table, fragment_.index, {}, LimitsWithSlack(morsel)};
  if (chunk.file) {
    if (StateOf(chunk) != ImageState::kWorn || order.ts <= chunk.file->header().snapshot.ts) return;
    order.replaced = chunk.file->path();
  } else if (!fragment_.builds_files || chunk.size < (fragment_.settings.seed == 0 ? kFileRowsMin : 1)) {
    return;
  }
  order.limits.rows = std::max(order.limits.rows, std::min(chunk.size + 1, kChunkRows + kChunkRows / 4));
  for (uint32_t i = 0; i < fragment_.table->columns().size(); ++i)
    if (chunk.columns.contains(ColumnIdentity(fragment_.table->columns()[i]))) order.ordinals.push_back(i);
  if (!BuildsFilesImmediately(fragment_.settings)) return parts_.files.Order(std::move(order));
  IgnoreError(parts_.files.Build(context.WithTimeout(1s), order), "the rows are read without a file");
}

}  // namespace orrery::sql::columnar
