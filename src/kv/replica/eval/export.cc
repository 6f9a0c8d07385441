#include "orrery/kv/api/export.h"

#include <algorithm>

#include "kv/replica/eval/commands.h"
#include "orrery/base/assert.h"
#include "orrery/base/knobs.h"
#include "orrery/storage/mvcc/export.h"

namespace orrery::kv::eval {
namespace {

Status Check(const Evaluation& e, const ExportRequest& request) {
  // With writes beside it, it would be read at their timestamp.
  if (e.txn || e.header.ts.IsZero() || e.read_ts != e.header.ts || !e.responses.empty()) {
    return InvalidArgumentError("an export stands alone, without a transaction, and says its timestamp");
  }
  if (request.from >= e.read_ts) return InvalidArgumentError("an export's interval is empty");
  if (!request.from.IsZero() && request.from < e.view.gc_threshold) {
    return FailedPreconditionError("versions up to " + e.view.gc_threshold.ToString() +
                                   " were collected: deletions since " + request.from.ToString() + " would be missing");
  }
  return OkStatus();
}

// What the planted bugs of an export make of its interval: the older half of the changes lies in a file that is passed
// by.
Timestamp StartOf(const Evaluation& e, const ExportRequest& request) {
  if (e.view.planted != PlantedBug::kSkipsChangedFiles || request.from.IsZero()) return request.from;
  return {request.from.wall_ns + (e.read_ts.wall_ns - request.from.wall_ns) / 2, 0};
}

// Asserts the invariant of RecentWrites by searching the span without its list of keys.
void CheckRecentKeys(const Evaluation& e, const Span& span, storage::MvccExportOptions options) {
  if (!options.keys) return;
  const std::vector<std::string> keys = std::move(*options.keys);
  options.keys.reset();
  bool is_complete = true;
  const auto look_up = [&](std::string_view key, Timestamp /*ts*/, std::optional<std::string_view> /*value*/) {
    is_complete = is_complete && std::binary_search(keys.begin(), keys.end(), key);
  };
  if (storage::MvccExport(e.reader, span.start, span.end, options, look_up).ok())
    ORRERY_ASSERT(is_complete, "the recent writes of a range include every version above their floor");
}

}  // namespace

void DeclareLatches(LatchSet& latches, const ExportRequest& request) {
  latches.ReadRows(request.Keys(), LockStrength::kNone);
}

StatusOr<Response> Evaluate(Evaluation& e, const ExportRequest& request) {
  RETURN_IF_ERROR(Check(e, request));
  using storage::VersionsWanted;
  storage::MvccExportOptions options{
      .from = StartOf(e, request),
      .to = e.read_ts,
      .versions = request.versions == ExportedVersions::kAll ? VersionsWanted::kAll : VersionsWanted::kNewest,
      .bytes_max = e.bytes_left,
      .versions_max = Knob("eval.exported_versions_max"),
      .key_bytes_max = Knob("eval.exported_key_bytes_max"),
      .newest = e.view.write_ts_max,
      .pushed = e.pushed};
  if (e.view.recent_writes != nullptr && !request.from.IsZero() && options.newest > options.from)
    options.keys = e.view.recent_writes->Find(e.view.range->range, request.span, options.from, options.to);
  ExportResponse response;
  std::string encoded;
  const auto add = [&](std::string_view key, Timestamp ts, std::optional<std::string_view> value) {
    encoded.clear();
    AppendExportedVersion(encoded, {ts, value});
    response.versions.Append(key, encoded);
  };
  auto rest = storage::MvccExport(e.reader, request.span.start, request.span.end, options, add);
  const bool passes_by = e.view.planted == PlantedBug::kExportsPastIntents;
  if (passes_by && rest.status().payload<storage::LockConflictError>()) rest = std::optional<std::string>();
  if (!rest.ok()) return rest.status();
  if (!Knob<bool>("engine.trusts_caches")) CheckRecentKeys(e, request.span, options);
  if (*rest) response.resume = Span{std::move(**rest), request.span.end};
  return Response(std::move(response));
}

}  // namespace orrery::kv::eval
