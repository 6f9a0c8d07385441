#include <algorithm>

#include "backup/archive.h"
#include "backup/extent.h"
#include "backup/lineage.h"
#include "backup/store_failure.h"
#include "orrery/backup/objects.h"
#include "orrery/base/ignore_error.h"
#include "orrery/kv/client/protection.h"

namespace orrery::backup {

using runtime::Context;

StatusOr<std::optional<Manifest>> ArchiveSegment(const Context& context, const ServiceDeps& deps,
                                                 Repository& repository, const SegmentWork& work) {
  Manifest segment{.kind = Kind::kSegment,
                   .parent = std::string(work.parent),
                   .cluster_id = deps.cluster_id,
                   .from = work.from,
                   .to = work.to};
  segment.id = ManifestId(work.to, deps.runtime.random().Next());
  segment.started_wall_ns = deps.runtime.clock().WallNowNs();
  ASSIGN_OR_RETURN(segment.timeline, ReadTimeline(context, deps.database));
  ASSIGN_OR_RETURN(segment.spans, ExtentOf({}, {}));
  const Timestamp since = std::max(work.from, work.quiet_until);
  const kv::ResolvedInterval resolved(context, deps.database, deps.survey, {since, work.to, segment.spans});
  ExportWork exported{.manifest_id = segment.id,
                      .spans = WithoutSpans(segment.spans, resolved.Unchanged()),
                      .to = work.to,
                      .versions = kv::ExportedVersions::kAll,
                      .resolved = &resolved};
  exported.start_of = [&](const kv::Span&) { return since; };
  bool is_published = true;
  const auto finish = [&]() -> Status {
    ASSIGN_OR_RETURN(segment.objects, ExportToObjects(context, deps, repository, exported));
    // What others may remove from now on was read.
    bool has_all = true;
    if (deps.planted != PlantedBug::kForgetsProtection) {
      ASSIGN_OR_RETURN(has_all,
                       kv::RenewProtection(context, deps.database, kArchiveOwner, work.from, work.protected_for));
    }
    if (!has_all)
      return FailedPreconditionError("later changes may have been garbage-collected before they were archived");
    is_published = work.is_due || !segment.objects.empty();
    if (!is_published) return OkStatus();
    segment.finished_wall_ns = deps.runtime.clock().WallNowNs();
    return RecordAndPublish(context, deps.database, repository, segment);
  };
  const Status status = finish();
  if (status.ok()) return is_published ? std::optional(std::move(segment)) : std::nullopt;
  if (status.payload<UnansweredManifest>() != nullptr) return status;
  IgnoreError(repository.Delete(context.Detached().WithTimeout(kCleaningTimeout), segment.id),
              "no manifest refers to what remains");
  return status;
}

}  // namespace orrery::backup
