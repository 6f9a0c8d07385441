// Exports spans to objects: range by range, by several tasks, each of which writes what it has read.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "orrery/backup/service.h"
#include "orrery/base/kv_block.h"
#include "orrery/kv/client/database.h"

namespace orrery::backup {

// An export must lie in the past by more than clocks differ, and some time to be on its way.
inline Duration ExportDelay(const ServiceDeps& deps) { return deps.clock_offset_max + 250ms; }

// Some neighbouring ranges, or parts of them, which one task exports.
using Portion = std::vector<kv::Span>;

// What one task does with what it reads.
class PortionSink {
 public:
  virtual ~PortionSink() = default;
  // The portion was read, and all of it is in these objects.
  virtual Status Finish(const runtime::Context&, const Portion&, const std::vector<DataObject>&) { return OkStatus(); }
  // Appends what is to be written of a page to `out`. `from`: since when these versions are.
  virtual Status Take(const runtime::Context& context, const KvBlock& page, Timestamp from, KvBlock& out) = 0;
};

struct ExportWork {
  std::string manifest_id;
  std::vector<kv::Span> spans;
  std::function<Timestamp(const kv::Span& piece)> start_of;  // the piece's versions are those since then
  Timestamp to;
  kv::ExportedVersions versions = kv::ExportedVersions::kNewest;
  std::function<std::unique_ptr<PortionSink>()> make_sink;  // for each task
  Observer observer;
  bool has_objects_between = false;  // the spans, so that no new object may bridge two of them
  const kv::ResolvedInterval* resolved = nullptr;
};

// What of the spans has to be asked for what was written since `from`.
std::vector<kv::Span> WithoutUnchanged(const runtime::Context& context, const ServiceDeps& deps,
                                       const std::vector<kv::Span>& spans, Timestamp from, Timestamp to);

// The objects that were written, by span.
StatusOr<std::vector<DataObject>> ExportToObjects(const runtime::Context& context, kv::Database& database,
                                                  Repository& repository, const ExportWork& work);

}  // namespace orrery::backup
