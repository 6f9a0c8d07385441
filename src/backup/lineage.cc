#include "backup/lineage.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "backup/cluster_records.h"
#include "backup/store_failure.h"
#include "orrery/backup/encryption.h"

namespace orrery::backup {
namespace {

using runtime::Context;

constexpr std::string_view kExportedBackups = "exported_backups";  // docs/formats/admin_messages.md
constexpr std::string_view kExportedSegments = "exported_segments";
constexpr size_t kRecordedBackupsMax = 1000;  // forgetting a parent only costs a full backup

struct ExportedBackups {
  std::vector<std::string> ids;  // the oldest first
  template <class V>
  void Visit(V& v) {
    v(1, ids);
  }
};

// One timestamp suffices, because a node checks for another history before it exports its first segment.
struct ExportedSegments {
  Timestamp until;
  template <class V>
  void Visit(V& v) {
    v(1, until);
  }
};

Status RecordExport(const Context& context, kv::Database& database, const Manifest& manifest) {
  if (manifest.kind == Kind::kSegment) {
    return ChangeRecord<ExportedSegments>(context, database, kExportedSegments, [&](ExportedSegments& record) {
      record.until = std::max(record.until, manifest.to);
      return OkStatus();
    });
  }
  return ChangeRecord<ExportedBackups>(context, database, kExportedBackups, [&](ExportedBackups& record) {
    // W4. Both owners of a resumed backup may get here, and their manifests differ.
    if (std::ranges::count(record.ids, manifest.id) > 0) {
      return AbortedError("another node may have written the manifest of backup " + manifest.id)
          .WithPayload(std::make_shared<UnansweredManifest>());
    }
    if (record.ids.size() >= kRecordedBackupsMax) record.ids.erase(record.ids.begin());
    record.ids.push_back(manifest.id);
    return OkStatus();
  });
}

// The manifest is corrupt, of a later format, or encrypted differently. Trying again would not help.
bool IsUnreadableManifest(const Status& status) {
  if (IsStoreFailure(status)) return false;
  return status.code() == Code::kDataLoss || status.code() == Code::kUnimplemented || IsPassphraseMismatch(status);
}

}  // namespace

Status RecordAndPublish(const Context& context, kv::Database& database, Repository& repository, Manifest& manifest) {
  RETURN_IF_ERROR(RecordExport(context, database, manifest));
  return repository.Publish(context, manifest);
}

StatusOr<std::vector<std::string>> ReadRecordedBackups(const Context& context, kv::Database& database) {
  ASSIGN_OR_RETURN(ExportedBackups record, ReadRecord<ExportedBackups>(context, database, kExportedBackups));
  return std::move(record.ids);
}

StatusOr<std::vector<Manifest>> Lineage(const Context& context, Repository& repository, std::string_view id) {
  std::vector<Manifest> out;
  std::string next(id);
  while (true) {
    ASSIGN_OR_RETURN(Manifest manifest, repository.FindBackup(context, next));
    next = manifest.parent;
    const bool is_last = manifest.kind == Kind::kFull;
    // Each ends where the next begins, and before that one ends: a damaged one cannot lead in a circle.
    if (!out.empty() && (manifest.to != out.back().from || manifest.to >= out.back().to)) {
      return DataLossError("backup " + out.back().id + " does not follow " + manifest.id);
    }
    out.push_back(std::move(manifest));
    if (is_last) return out;
  }
}

Status CheckNoOtherHistory(const Context& context, const ServiceDeps& deps, Repository& repository, Timestamp since) {
  // The location is listed first: whatever this cluster has published by then is in the records that are read next.
  StatusOr<std::vector<Manifest>> listed = repository.ListSegments(context, since);
  if (IsUnreadableManifest(listed.status())) return FailedPreconditionError(listed.status().message());
  RETURN_IF_ERROR(listed.status());
  const StatusOr<std::vector<Manifest>> backups = repository.ListBackups(context);
  if (IsUnreadableManifest(backups.status())) {  // one old backup must not stop the archive
    deps.log.Warning("the archive cannot check the backups in its location", {{"cause", backups.status()}});
  } else {
    RETURN_IF_ERROR(backups.status());
    listed->insert(listed->end(), backups->begin(), backups->end());
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> ids, ReadRecordedBackups(context, deps.database));
  ASSIGN_OR_RETURN(const auto segments, ReadRecord<ExportedSegments>(context, deps.database, kExportedSegments));
  for (const Manifest& manifest : *listed) {
    if (manifest.cluster_id != deps.cluster_id || !IsOfWholeCluster(manifest) || manifest.to <= since) continue;
    if (manifest.kind == Kind::kSegment ? manifest.to <= segments.until : std::ranges::count(ids, manifest.id) > 0)
      continue;
    return FailedPreconditionError("the cluster has no record of writing " + manifest.id +
                                   ", so its stores may have been rolled back to an earlier state");
  }
  return OkStatus();
}

}  // namespace orrery::backup
