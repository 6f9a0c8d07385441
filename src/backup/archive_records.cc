#include <utility>

#include "backup/archive.h"
#include "backup/cluster_records.h"
#include "orrery/kv/client/protection.h"

namespace orrery::backup {

using runtime::Context;

Status StartArchive(const Context& context, kv::Database& database, const ArchiveSettings& settings) {
  if (settings.url.empty()) return InvalidArgumentError("no archive location was specified");
  if (settings.interval_ns <= 0) return InvalidArgumentError("the archive's interval must be positive");
  return ChangeRecord<ArchiveSettings>(context, database, kArchiveSettings, [&](ArchiveSettings& present) -> Status {
    if (present.url == settings.url && present.passphrase_file == settings.passphrase_file) return OkStatus();
    if (!present.url.empty()) {
      return AlreadyExistsError("an archive already exists: " + present.url)
          .WithHint("Stop it with dbctl archive stop.");
    }
    present = settings;
    present.started_wall_ns = database.Now().wall_ns;
    return OkStatus();
  });
}

StatusOr<ArchiveSettings> StopArchive(const Context& context, kv::Database& database) {
  ArchiveSettings before;
  RETURN_IF_ERROR(ChangeRecord<ArchiveSettings>(context, database, kArchiveSettings, [&](ArchiveSettings& present) {
    before = std::exchange(present, ArchiveSettings());
    return OkStatus();
  }));
  RETURN_IF_ERROR(kv::EndProtection(context, database, kArchiveOwner));
  return before;
}

StatusOr<ArchiveSettings> FindArchive(const Context& context, kv::Database& database) {
  return ReadRecord<ArchiveSettings>(context, database, kArchiveSettings);
}

StatusOr<ArchiveStatus> ReadArchiveStatus(const Context& context, kv::Database& database) {
  return ReadRecord<ArchiveStatus>(context, database, kArchiveStatus);
}

Status ChangeArchiveStatus(const Context& context, kv::Database& database,
                           const std::function<Status(ArchiveStatus& status)>& change) {
  return ChangeRecord<ArchiveStatus>(context, database, kArchiveStatus, change);
}

}  // namespace orrery::backup
