#include "sql/exec/chunks/column_files.h"

#include <algorithm>
#include <charconv>
#include <functional>
#include <map>
#include <utility>

#include "orrery/base/containment.h"
#include "orrery/base/hash.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/client/range_checks.h"
#include "orrery/runtime/disposable_files.h"
#include "orrery/sql/catalog/entry_columns.h"
#include "orrery/sql/types/collation.h"
#include "sql/exec/chunks/column_decoder.h"

namespace orrery::sql::columnar {
namespace {

constexpr Duration kSweepInterval = 5s;
constexpr Duration kFileBuildTimeout = 1min;

std::vector<uint32_t> OrdinalsForFile(const FileOrder& order) {
  std::vector<uint32_t> out;
  for (uint32_t i = 0; i < order.table->columns().size(); ++i) {
    const ColumnDescriptor& column = order.table->columns()[i];
    const bool is_usual = !column.hidden && RepresentedAs(PlainType(column.type)) < kFirstUserOid &&
                          EntriesHave(*order.table, order.index, i);
    if (is_usual || std::ranges::count(order.ordinals, i) > 0) out.push_back(i);
  }
  return out;
}

// Leaves out the columns that cannot be decoded, such as those with a value that is stored apart.
void AddFileColumns(const KvBlock& rows, const FileOrder& order, std::span<const uint32_t> ordinals,
                    ColumnFileWriter& writer) {
  constexpr size_t kColumnsAtOnceMax = 16;  // decoded columns are large
  if (ordinals.size() <= kColumnsAtOnceMax) {
    StatusOr<std::vector<Vector>> columns = DecodeColumns(rows, *order.table, order.index, ordinals);
    for (size_t i = 0; columns.ok() && i < ordinals.size(); ++i)
      writer.AddColumn(ColumnIdentity(order.table->columns()[ordinals[i]]), *Pack(std::move((*columns)[i])));
    if (columns.ok() || ordinals.size() == 1) return;
  }
  AddFileColumns(rows, order, ordinals.first(ordinals.size() / 2), writer);
  AddFileColumns(rows, order, ordinals.subspan(ordinals.size() / 2), writer);
}

StatusOr<kv::ScanResponse> ScanForFile(const runtime::Context& context, kv::DistSender& sender, const FileOrder& order,
                                       const kv::ScanRequest& scan) {
  kv::BatchRequest request{
      {.ts = order.ts, .wait = kv::WaitPolicy::kError, .max_keys = order.limits.rows, .max_bytes = order.limits.bytes},
      {scan}};
  kv::BatchResponse response = sender.Route(context, request, kv::DistSender::Pieces::kMany);
  if (response.error) return kv::ToStatus(*response.error);
  auto* const page = response.responses.empty() ? nullptr : std::get_if<kv::ScanResponse>(&response.responses[0]);
  if (page == nullptr) return DataLossError("malformed scan result");
  return std::move(*page);
}

}  // namespace

ColumnFiles::ColumnFiles(const QueryEngineOptions& node, ColumnCache& cache, WorkerPool& workers, uint64_t hash_seed)
    : node_(node),
      cache_(cache),
      workers_(workers),
      hash_seed_(hash_seed),
      directory_(node.temp_directory + "/columns"),
      name_prefix_(std::to_string(Hash64(node.cluster_id, node.node.value())) + '-'),
      built_(node.metrics.GetCounter("orrery_column_files_built_total", "Column files that this node has built.")),
      discarded_(node.metrics.GetCounter("orrery_column_files_corrupt_total",
                                         "Column files that were discarded because they were corrupt or missing.")) {
  node.metrics.AddCallbackGauge("orrery_column_files_bytes", "Disk space used by column files.", [this] {
    const runtime::MutexLock lock(mutex_);
    return double(disk_bytes_);
  });
  node.metrics.AddCallbackGauge("orrery_column_files_pending", "Column files that are waiting to be built.", [this] {
    const runtime::MutexLock lock(mutex_);
    return double(orders_.size() + (is_building_ || !is_loaded_ ? 1 : 0));
  });
}

void ColumnFiles::Maintain(const runtime::Context& context) {
  Load(context);
  for (MonoTime next_sweep = {}; !context.cancelled();) {
    if (const std::optional<FileOrder> order = NextOrder(context)) {
      YieldToQueries(context);
      // After a failure, the next report orders the file again.
      const runtime::Context limited = context.WithTimeout(kFileBuildTimeout);
      const auto build = [&] {
        if (order->fills_gaps) return FillGap(limited, *order);
        RETURN_IF_ERROR(CheckSource(limited, *order));
        return Build(limited, *order);
      };
      IgnoreError(ContainStatus(build), "the rows are read without a file");
    }
    if (node_.runtime.clock().MonoNow() < next_sweep || context.cancelled()) continue;
    Sweep();
    next_sweep = node_.runtime.clock().MonoNow() + kSweepInterval;
  }
}

void ColumnFiles::AwaitLoaded(const runtime::Context& context) {
  if (is_loaded_) return;
  const runtime::Context limited = context.WithTimeout(10s);
  const runtime::MutexLock lock(mutex_);
  IgnoreError(runtime::WaitUntil(limited, mutex_, changed_, [this] { return is_loaded_.load(); }),
              "a timeout only ends the wait");
}

// A crash may have left files that overlap. Each of them is valid, and the newest is the most useful.
void ColumnFiles::Load(const runtime::Context& context) {
  runtime::FileSystem& files = node_.runtime.file_system();
  std::map<uint64_t, std::string, std::greater<>> paths;  // the newest first
  const StatusOr<std::vector<std::string>> names = files.List(directory_);
  for (size_t i = 0; names.ok() && i < names->size(); ++i) {
    const std::string& name = (*names)[i];
    // No node has written such a file. The store may be in a directory that has other uses.
    if (name.find_first_not_of("0123456789-") != std::string::npos) continue;
    const char* const end = name.data() + name.size();
    uint64_t number = 0;
    const bool is_own =
        name.starts_with(name_prefix_) && std::from_chars(name.data() + name_prefix_.size(), end, number).ptr == end;
    if (!is_own || !node_.images || !paths.emplace(number, directory_ + '/' + name).second)
      IgnoreError(runtime::RemoveDisposable(files, directory_ + '/' + name),
                  "a leftover file is validated before any use");
  }
  uint64_t loaded_bytes = 0;
  for (const auto& [number, path] : paths) {
    if (context.cancelled()) return;
    const StatusOr<ColumnFilePtr> file = ColumnFile::Open(files, path);
    if (!file.ok()) discarded_.Add();
    // A later file was built from rows that the engine does not have, because it was put back to an earlier copy.
    const bool is_usable = file.ok() && (*file)->header().snapshot.ts <= node_.stored_until;
    if (is_usable && (loaded_bytes += (*file)->disk_bytes()) <= node_.file_bytes && cache_.HasSpaceForFiles()) {
      cache_.PutIfVacant(std::make_shared<const Chunk>(Chunk::OfFile(*file)));
      Register(*file);
    } else {
      IgnoreError(runtime::RemoveDisposable(files, path), "a leftover file is validated before any use");
    }
  }
  const runtime::MutexLock lock(mutex_);
  last_number_ = paths.empty() ? 0 : paths.begin()->first;
  is_loaded_ = true;
  changed_.NotifyAll();
}

Status ColumnFiles::OpenExclusively(const runtime::Context& context, const ColumnFile& file,
                                    const std::function<Status()>& open) {
  {
    const runtime::MutexLock lock(mutex_);
    while (!opening_.insert(file.path()).second) RETURN_IF_ERROR(opened_.Wait(context, mutex_));
  }
  Status status = ContainStatus(open);
  const runtime::MutexLock lock(mutex_);
  opening_.erase(file.path());
  opened_.NotifyAll();
  return status;
}

void ColumnFiles::Order(FileOrder order) {
  constexpr size_t kOrdersMax = 4096;
  if (node_.file_bytes == 0) return;
  const runtime::MutexLock lock(mutex_);
  if (orders_.size() >= kOrdersMax || node_.runtime.clock().MonoNow() < full_until_) return;
  FileOrder& place = orders_[order.span.start];
  if (std::pair(place.fills_gaps, place.ts) < std::pair(order.fills_gaps, order.ts)) place = std::move(order);
  changed_.NotifyAll();
}

// None if it is time for a sweep. A node without files sleeps until it gets one.
std::optional<FileOrder> ColumnFiles::NextOrder(const runtime::Context& context) {
  const runtime::MutexLock lock(mutex_);
  is_building_ = false;
  if (orders_.empty())
    IgnoreError(changed_.Wait(files_.empty() ? context : context.WithTimeout(kSweepInterval), mutex_),
                "a timeout starts the next sweep");
  if (orders_.empty()) return std::nullopt;
  is_building_ = true;
  return std::move(orders_.extract(orders_.begin()).mapped());
}

// While queries run, building takes about a tenth of one CPU.
void ColumnFiles::YieldToQueries(const runtime::Context& context) {
  constexpr int kPausesMax = 10;
  for (int pauses = 0; pauses < kPausesMax; ++pauses) {
    const uint64_t pieces = workers_.arrivals();
    if (std::exchange(pieces_seen_, pieces) == pieces || !node_.runtime.scheduler().SleepFor(context, 60ms).ok())
      return;
  }
}

// Builds the first missing file and orders the rest again, so that queries and other orders get their turns.
Status ColumnFiles::FillGap(const runtime::Context& context, FileOrder order) {
  kv::Span gap = order.span;
  while (gap.start < gap.end) {
    const std::vector<ChunkPtr> next = cache_.List(gap.start, 1);
    if (next.empty()) break;
    const Chunk& chunk = *next[0];
    const bool contains = chunk.span.start <= gap.start;
    if (!contains || !chunk.file || (chunk.image && chunk.image->state() == kv::SpanImage::State::kObsolete)) {
      gap.end = std::min(gap.end, contains ? chunk.span.end : chunk.span.start);
      break;
    }
    gap.start = chunk.span.end;
  }
  if (gap.start >= gap.end || IsFull()) return OkStatus();
  order.span.start = gap.start;
  order.ts = node_.database.Now().Prev();
  RETURN_IF_ERROR(CheckSource(context, order));
  ASSIGN_OR_RETURN(const kv::RangeLocation location, node_.sender.Locate(context, gap.start));
  const kv::RangeDescriptor& range = *location.descriptor;
  gap.end = std::min(gap.end, range.end);
  if (range.FindNode(node_.node) != nullptr) {
    ASSIGN_OR_RETURN(const std::string contents, BuildOne(context, order, range, gap));
    if (!contents.empty()) Distribute(context, range, contents);
  }
  order.span.start = gap.end;
  if (order.span.start < order.span.end) Order(std::move(order));
  return OkStatus();
}

// A census walks the whole range (B67), so one serves for all the files that a report orders.
Status ColumnFiles::CheckSource(const runtime::Context& context, const FileOrder& order) {
  const Duration life = KnobTime("store.column_census_life");
  const MonoTime now = node_.runtime.clock().MonoNow();
  std::erase_if(counted_, [&](const auto& census) { return now - census.second > life; });
  ASSIGN_OR_RETURN(const kv::RangeLocation location, node_.sender.Locate(context, order.span.start));
  const kv::RangeDescriptor& range = *location.descriptor;
  const std::tuple source(range.range, range.generation, location.leaseholder);
  if (counted_.contains(source)) return OkStatus();
  RETURN_IF_ERROR(kv::CheckCounts(context, node_.database, {{range.start, range.end}}));
  counted_[source] = now;
  return OkStatus();
}

Status ColumnFiles::Build(const runtime::Context& context, const FileOrder& order) {
  for (const ChunkPtr& chunk : cache_.List(order.span.start, 1))
    if (chunk->file && chunk->span.start <= order.span.start && chunk->file->path() != order.replaced)
      return OkStatus();
  for (std::string key = order.span.start; key < order.span.end && is_loaded_;) {
    ASSIGN_OR_RETURN(const kv::RangeLocation range, node_.sender.Locate(context, key));
    kv::Span span{key, std::min(order.span.end, range.descriptor->end)};
    // The lease may have moved since the order. The file is valid on every replica.
    if (range.descriptor->FindNode(node_.node) != nullptr && !IsFull()) {
      ASSIGN_OR_RETURN(const std::string contents, BuildOne(context, order, *range.descriptor, span));
      if (!contents.empty()) Distribute(context, *range.descriptor, contents);
    }
    key = span.end;
  }
  return OkStatus();
}

// Shortens the span to that of the file. Returns the file's contents, or nothing if there are no rows.
StatusOr<std::string> ColumnFiles::BuildOne(const runtime::Context& context, const FileOrder& order,
                                            const kv::RangeDescriptor& range, kv::Span& span) {
  const auto before = node_.sender.cache().Find(span.start);
  const bool was_leaseholder = before && before->leaseholder == node_.node;
  ASSIGN_OR_RETURN(const kv::ScanResponse page, ScanForFile(context, node_.sender, order, {.span = span}));
  if (page.resume) span.end = page.resume->start;
  if (span.end <= span.start) return InternalError("a scan made no progress");
  if (page.rows.empty()) {
    if (!order.replaced.empty()) cache_.Put(std::make_shared<const Chunk>(Chunk{.span = span}));
    return std::string();
  }
  ColumnFileWriter writer(span, order.ts, page.rows, HashRows(page.rows, hash_seed_));
  // Unless this node has the lease, any replica may have served the scan.
  const auto location = node_.sender.cache().Find(span.start);
  const bool is_leaseholder = location && location->leaseholder == node_.node;
  for (const kv::ReplicaDescriptor& replica : range.replicas)
    if (!was_leaseholder || !is_leaseholder || replica.node == node_.node)
      writer.AddSource(range.start, replica.replica);
  AddFileColumns(page.rows, order, OrdinalsForFile(order), writer);
  std::string contents = writer.Finish();
  ASSIGN_OR_RETURN(const ColumnFilePtr file, Write(contents));
  built_.Add();
  Chunk chunk = Chunk::OfFile(file);
  if (!is_leaseholder) {
    cache_.Put(std::make_shared<const Chunk>(std::move(chunk)));
    return contents;
  }
  ASSIGN_OR_RETURN(chunk.image, node_.images->Open(file->header().snapshot));
  if (!chunk.image) return AbortedError("the span changes faster than its file is built");
  const ChunkPtr shared = std::make_shared<const Chunk>(std::move(chunk));
  cache_.Put(shared);
  // The first read of an image proves it, and must happen before the history is collected.
  const kv::ScanBase base{*shared->image, span};
  IgnoreError(ScanForFile(context, node_.sender, order, {.span = span, .base = &base}),
              "the next reader advances the image");
  return contents;
}

void ColumnFiles::Distribute(const runtime::Context& context, const kv::RangeDescriptor& range,
                             const std::string& contents) {
  if (!node_.version.IsActive(kv::Feature::kSpanWork)) return;
  for (const kv::ReplicaDescriptor& replica : range.replicas) {
    if (replica.node == node_.node || !replica.votes()) continue;
    // A replica that misses it builds its own file if it gets the lease.
    const runtime::Context limited = context.WithTimeout(SendTimeout(replica.node));
    const bool is_sent =
        node_.runtime.transport().Call(limited, replica.node, runtime::Method::kFragment, contents).ok();
    const runtime::MutexLock lock(mutex_);
    has_failed_[replica.node] = !is_sent;
  }
}

// A busy node gets time, but a dead one must not delay every file.
Duration ColumnFiles::SendTimeout(NodeId node) {
  const runtime::MutexLock lock(mutex_);
  return has_failed_[node] ? Duration(500ms) : Duration(10s);
}

Status ColumnFiles::Adopt(const runtime::Context& context, std::string_view contents) {
  AwaitLoaded(context);
  if (!is_loaded_ || !node_.images || IsFull()) return OkStatus();
  ASSIGN_OR_RETURN(const ColumnFilePtr file, Write(contents));
  cache_.Put(std::make_shared<const Chunk>(Chunk::OfFile(file)));
  return OkStatus();
}

void ColumnFiles::Discard(const Chunk& chunk) {
  discarded_.Add();
  cache_.Remove(chunk);
}

bool ColumnFiles::IsFull() {
  const runtime::MutexLock lock(mutex_);
  return node_.file_bytes == 0 || node_.runtime.clock().MonoNow() < full_until_;
}

// Only idle files make way, so that tables that exceed the budget do not displace each other for ever.
bool ColumnFiles::MakeSpace(uint64_t bytes) {
  constexpr Duration kIdle = 1h;
  const auto has_space = [&] {
    if (!cache_.HasSpaceForFiles()) return false;
    const runtime::MutexLock lock(mutex_);
    return disk_bytes_ + bytes <= node_.file_bytes;
  };
  if (has_space()) return true;
  cache_.RemoveIdleFiles(kIdle, bytes + node_.file_bytes / 64);
  RemoveUnlisted();
  return has_space();
}

StatusOr<ColumnFilePtr> ColumnFiles::Write(std::string_view contents) {
  const bool has_space = node_.check_disk_space().ok() && MakeSpace(contents.size());
  std::string path = directory_ + '/' + name_prefix_;
  {
    const runtime::MutexLock lock(mutex_);
    path += std::to_string(++last_number_);
    if (!has_space) full_until_ = node_.runtime.clock().MonoNow() + 1min;
  }
  if (!has_space) return ResourceExhaustedError("no space for a column file");
  runtime::FileSystem& files = node_.runtime.file_system();
  RETURN_IF_ERROR(files.CreateFolder(directory_));
  const Status written = runtime::WriteDisposable(files, path, contents);
  StatusOr<ColumnFilePtr> file = written.ok() ? ColumnFile::Open(files, path) : written;
  if (file.ok()) {
    Register(*file);
  } else {
    IgnoreError(runtime::RemoveDisposable(files, path), "a leftover file is validated before any use");
  }
  return file;
}

void ColumnFiles::Register(const ColumnFilePtr& file) {
  const runtime::MutexLock lock(mutex_);
  files_.push_back(file);
  disk_bytes_ += file->disk_bytes();
  if (files_.size() == 1) changed_.NotifyAll();
}

// Files do not outlive their rows for long, and give way when the store needs the disk.
void ColumnFiles::Sweep() {
  constexpr size_t kChunksPerSweep = 256;
  if (!node_.images) return;
  if (!node_.check_disk_space().ok()) cache_.RemoveIdleFiles(Duration(0), UINT64_MAX);
  {
    const std::vector<ChunkPtr> chunks = cache_.List(swept_to_, kChunksPerSweep);
    for (const ChunkPtr& chunk : chunks) {
      const bool is_watched = chunk->image && chunk->image->state() < kv::SpanImage::State::kEnded;
      if (!is_watched && !node_.images->HasVersionsIn(chunk->span)) cache_.Remove(*chunk);
    }
    swept_to_ = chunks.size() == kChunksPerSweep ? chunks.back()->span.end : "";
  }
  RemoveUnlisted();
}

// Those that neither the cache nor a reader refers to.
void ColumnFiles::RemoveUnlisted() {
  std::vector<std::string> paths;
  {
    const runtime::MutexLock lock(mutex_);
    std::erase_if(files_, [&](const ColumnFilePtr& file) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
      if (file.use_count() > 1) return false;
      paths.push_back(file->path());
      disk_bytes_ -= file->disk_bytes();
      return true;
    });
  }
  for (const std::string& path : paths)
    IgnoreError(runtime::RemoveDisposable(node_.runtime.file_system(), path),
                "a leftover file is validated before any use");
}

}  // namespace orrery::sql::columnar
