// Exports spans to objects, as span work: each leaseholder writes what it has read.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "backup/extent.h"
#include "backup/unfinished.h"
#include "orrery/backup/service.h"
#include "orrery/jobs/span_work.h"

namespace orrery::backup {

inline constexpr std::string_view kExportWork = "backup";  // jobs::SpanWork::kind

// An export must lie in the past by more than clocks differ, and some time to be on its way.
inline Duration ExportDelay(const ServiceDeps& deps) { return deps.clock_offset_max + 250ms; }

struct ExportWork {
  std::string manifest_id;
  std::vector<kv::Span> spans;
  std::function<Timestamp(const kv::Span& piece)> start_of;  // the piece's versions are those since then
  Timestamp to;
  kv::ExportedVersions versions = kv::ExportedVersions::kNewest;
  // By storage. Their rows are counted, and those of temporary ones are omitted. Null: there are none.
  const std::vector<StoredRelation>* relations = nullptr;
  // Called concurrently, and once for each part of the spans. Optional.
  std::function<Status(const runtime::Context&, const FinishedPortion&)> on_finished;
  Observer observer;
  bool has_objects_between = false;  // the spans, so that no new object may bridge two of them
  const kv::ResolvedInterval* resolved = nullptr;
  const Place* place = nullptr;  // of the repository, for other nodes. Null: this node does all the work
};

// What of the spans has to be asked for what was written since `from`.
std::vector<kv::Span> WithoutUnchanged(const runtime::Context& context, const ServiceDeps& deps,
                                       const std::vector<kv::Span>& spans, Timestamp from, Timestamp to);

// The objects that were written, by span.
StatusOr<std::vector<DataObject>> ExportToObjects(const runtime::Context& context, const ServiceDeps& deps,
                                                  Repository& repository, const ExportWork& work);
// The handler of kExportWork.
StatusOr<std::string> ServeExport(const runtime::Context& context, kv::Database& database, std::string_view payload,
                                  jobs::SpanAttempt& attempt);

}  // namespace orrery::backup
