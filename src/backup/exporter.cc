#include "backup/exporter.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "backup/extent.h"
#include "orrery/backup/objects.h"
#include "orrery/runtime/sync.h"

namespace orrery::backup {
namespace {

using runtime::Context;

constexpr size_t kTasksMax = 4;
constexpr size_t kPortionsPerTask = 8;  // so that all tasks end together
constexpr size_t kPortionRangesMax = 256;

class Exporter {
 public:
  Exporter(kv::Database& database, Repository& repository, const ExportWork& work)
      : database_(database), repository_(repository), work_(work) {}

  StatusOr<std::vector<DataObject>> Run(const Context& context) {
    RETURN_IF_ERROR(CutIntoPortions(context));
    runtime::TaskGroup tasks(context, "export");
    for (size_t i = 0; i < std::min(kTasksMax, portions_.size()); ++i) {
      tasks.Spawn({}, [this](const Context& task) { return ExportPortions(task); });
    }
    RETURN_IF_ERROR(tasks.Join());
    std::ranges::sort(objects_, {}, [](const DataObject& object) { return object.span.start; });
    return std::move(objects_);
  }

 private:
  Status CutIntoPortions(const Context& context);
  Status ExportPortions(const Context& context);
  Status ExportPortion(const Context& context, const Portion& portion, PortionSink& sink);
  Status Write(const Context& context, KvBlock& versions, std::vector<DataObject>& objects);
  void Tell(uint64_t bytes);

  kv::Database& database_;
  Repository& repository_;
  const ExportWork& work_;
  std::vector<Portion> portions_;
  runtime::Mutex mutex_{"backup_exporter"};
  size_t next_portion_ ABSL_GUARDED_BY(mutex_) = 0;
  Progress progress_ ABSL_GUARDED_BY(mutex_) = {.phase = "reading"};
  std::vector<DataObject> objects_;  // guarded while tasks run
};

Status Exporter::CutIntoPortions(const Context& context) {
  Portion pieces;
  for (const kv::Span& span : work_.spans) {
    ASSIGN_OR_RETURN(const auto ranges, database_.ListRanges(context, span));
    std::string start = span.start;
    for (const kv::RangeDescriptor& range : ranges) {
      std::string end = std::min(range.end, span.end);
      if (end <= start) continue;
      pieces.push_back({start, end});
      start = std::move(end);
    }
    if (start < span.end) pieces.push_back({start, span.end});  // ranges split and merge meanwhile
  }
  const size_t size = std::clamp<size_t>(pieces.size() / (kTasksMax * kPortionsPerTask), 1, kPortionRangesMax);
  for (size_t i = 0; i < pieces.size(); i += size) {
    portions_.emplace_back(pieces.begin() + ptrdiff_t(i),
                           pieces.begin() + ptrdiff_t(std::min(pieces.size(), i + size)));
  }
  return OkStatus();
}

Status Exporter::ExportPortions(const Context& context) {
  const auto sink = work_.make_sink();
  while (true) {
    size_t mine = 0;
    {
      runtime::MutexLock lock(mutex_);
      if (next_portion_ >= portions_.size()) return OkStatus();
      mine = next_portion_++;
    }
    const Status status = ExportPortion(context, portions_[mine], *sink);
    if (status.ok()) continue;
    runtime::MutexLock lock(mutex_);
    next_portion_ = portions_.size();  // the others need not go on
    return status;
  }
}

Status Exporter::ExportPortion(const Context& context, const Portion& portion, PortionSink& sink) {
  KvBlock versions;
  std::vector<DataObject> objects;
  std::string_view reached;
  const kv::ResolvedInterval from_ranges(database_);
  for (const kv::Span& piece : portion) {
    if (std::exchange(reached, piece.end) != piece.start && work_.has_objects_between)
      RETURN_IF_ERROR(Write(context, versions, objects));
    const Timestamp from = work_.start_of(piece);
    const kv::ExportOptions options = {.from = from, .to = work_.to, .versions = work_.versions};
    RETURN_IF_ERROR(ExportAll(context, work_.resolved != nullptr ? *work_.resolved : from_ranges, piece, options,
                              [&](const KvBlock& page) -> Status {
                                RETURN_IF_ERROR(sink.Take(context, page, from, versions));
                                Tell(page.bytes());
                                return versions.bytes() < kObjectBytes ? OkStatus() : Write(context, versions, objects);
                              }));
  }
  RETURN_IF_ERROR(Write(context, versions, objects));
  RETURN_IF_ERROR(sink.Finish(context, portion, objects));
  const runtime::MutexLock lock(mutex_);
  std::ranges::move(objects, std::back_inserter(objects_));
  return OkStatus();
}

Status Exporter::Write(const Context& context, KvBlock& versions, std::vector<DataObject>& objects) {
  auto version = versions.Begin();
  if (!version.Next()) return OkStatus();
  kv::Span span = {std::string(version.key()), ""};
  std::string_view last = version.key();
  while (version.Next()) last = version.key();
  span.end = std::string(last) + '\0';
  ASSIGN_OR_RETURN(DataObject object, repository_.Write(context, work_.manifest_id, span, versions));
  versions.Clear();
  objects.push_back(std::move(object));
  return OkStatus();
}

void Exporter::Tell(uint64_t bytes) {
  Progress progress;
  {
    runtime::MutexLock lock(mutex_);
    progress_.bytes_done += bytes;
    progress = progress_;
  }
  if (work_.observer) work_.observer(progress);
}

}  // namespace

std::vector<kv::Span> WithoutUnchanged(const Context& context, const ServiceDeps& deps,
                                       const std::vector<kv::Span>& spans, Timestamp from, Timestamp to) {
  if (!deps.survey) return spans;
  std::vector<kv::Span> unchanged;
  for (kv::ResolvedChanges& store : deps.survey(context, {from, to}))
    std::ranges::move(store.unchanged, std::back_inserter(unchanged));
  return WithoutSpans(spans, unchanged);
}

StatusOr<std::vector<DataObject>> ExportToObjects(const Context& context, kv::Database& database,
                                                  Repository& repository, const ExportWork& work) {
  return Exporter(database, repository, work).Run(context);
}

}  // namespace orrery::backup
