#include <algorithm>
#include <iterator>

#include "backup/chain.h"
#include "backup/lineage.h"
#include "orrery/backup/service.h"

namespace orrery::backup {
namespace {

using runtime::Context;

// Rows of one backup without overlap, or a restore would lose or repeat some.
Status CheckOrder(const Manifest& manifest) {
  for (size_t i = 1; i < manifest.objects.size(); ++i) {
    if (manifest.objects[i - 1].span.Overlaps(manifest.objects[i].span)) {
      return DataLossError("objects " + manifest.objects[i - 1].name + " and " + manifest.objects[i].name + " overlap");
    }
  }
  return OkStatus();
}

// All that a place has, what nothing can be restored from any more included: each manifest and each object once.
StatusOr<std::vector<Manifest>> Everything(const Context& context, Repository& repository) {
  ASSIGN_OR_RETURN(std::vector<Manifest> out, repository.ListBackups(context));
  for (const Manifest& backup : out)
    if (backup.kind == Kind::kIncremental) RETURN_IF_ERROR(Lineage(context, repository, backup.id).status());
  ASSIGN_OR_RETURN(std::vector<Manifest> segments, repository.ListSegments(context, {}));
  if (out.empty() && segments.empty()) return NotFoundError("there is no backup");
  std::ranges::move(segments, std::back_inserter(out));
  return out;
}

StatusOr<bool> IsStillThere(const Context& context, Repository& repository, const Manifest& manifest) {
  if (manifest.kind != Kind::kSegment) {
    const Status found = repository.FindBackup(context, manifest.id).status();
    return found.code() == Code::kNotFound ? StatusOr<bool>(false) : found.ok() ? StatusOr<bool>(true) : found;
  }
  ASSIGN_OR_RETURN(const std::vector<Manifest> segments, repository.ListSegments(context, manifest.from));
  return std::ranges::find(segments, manifest.id, &Manifest::id) != segments.end();
}

Status CheckArchive(const Context& context, Repository& repository, std::vector<Manifest> all) {
  std::vector<Manifest> backups, segments;
  for (Manifest& manifest : all) (manifest.kind == Kind::kSegment ? segments : backups).push_back(std::move(manifest));
  if (CheckContiguous(backups, segments).ok()) return OkStatus();
  // Segments may have been deleted, or the archive restarted, while the manifests were read.
  ASSIGN_OR_RETURN(segments, repository.ListSegments(context, {}));
  ASSIGN_OR_RETURN(backups, repository.ListBackups(context));
  return CheckContiguous(backups, segments);
}

}  // namespace

Status VerifyBackup(const Context& context, Repository& repository, std::string_view id, const Observer& observer) {
  ASSIGN_OR_RETURN(std::vector<Manifest> manifests,
                   id.empty() ? Everything(context, repository) : Lineage(context, repository, id));
  Progress progress{.phase = "checking"};
  for (const Manifest& manifest : manifests) {
    for (const DataObject& object : manifest.objects) progress.bytes_total += object.bytes;
  }
  for (const Manifest& manifest : manifests) {
    const std::string name = (manifest.kind == Kind::kSegment ? "segment " : "backup ") + manifest.id;
    RETURN_IF_ERROR(CheckOrder(manifest).Annotate(name));
    for (const DataObject& object : manifest.objects) {
      const auto versions = repository.Read(context, object);
      if (!versions.ok()) {
        ASSIGN_OR_RETURN(const bool is_there, IsStillThere(context, repository, manifest));
        if (!is_there) break;  // a schedule has deleted it meanwhile
        return versions.status().Annotate(name);
      }
      progress.bytes_done += object.bytes;
      if (observer) observer(progress);
    }
  }
  return id.empty() ? CheckArchive(context, repository, std::move(manifests)) : OkStatus();
}

}  // namespace orrery::backup
