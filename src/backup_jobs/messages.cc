#include <numeric>
#include <utility>

#include "orrery/backup_jobs/backup_messages.h"

namespace orrery::backup_jobs {

JobError ErrorOf(const Status& status) {
  if (status.ok()) return {};
  return {.code = status.code(),
          .sqlstate = std::string(status.sqlstate()),
          .message = std::string(status.message()),
          .detail = status.fields().detail,
          .hint = status.fields().hint};
}

Status StatusOf(const JobError& error) {
  if (error.code == Code::kOk) return OkStatus();
  const bool has_state = error.sqlstate.size() == 5;
  const Status status =
      has_state ? Status(error.code, error.sqlstate, error.message) : Status(error.code, error.message);
  return status.WithDetail(error.detail).WithHint(error.hint);
}

BackupReport ReportOf(backup::Manifest manifest) {
  BackupReport report;
  report.objects = manifest.objects.size();
  report.bytes = std::accumulate(manifest.objects.begin(), manifest.objects.end(), uint64_t{0},
                                 [](uint64_t sum, const backup::DataObject& object) { return sum + object.bytes; });
  report.manifest = std::move(manifest);
  report.manifest.objects.clear();
  report.manifest.spans.clear();
  return report;
}

StatusOr<BackupListResponse> ListBackups(const runtime::Context& context, backup::Repository& repository,
                                         const std::string& id) {
  BackupListResponse response;
  if (!id.empty()) {
    ASSIGN_OR_RETURN(backup::Manifest manifest, repository.FindBackup(context, id));
    response.backups.push_back(ReportOf(std::move(manifest)));
    return response;
  }
  ASSIGN_OR_RETURN(std::vector<backup::Manifest> all, repository.ListBackups(context));
  for (backup::Manifest& manifest : all) {
    manifest.tables.clear();
    response.backups.push_back(ReportOf(std::move(manifest)));
  }
  return response;
}

}  // namespace orrery::backup_jobs
