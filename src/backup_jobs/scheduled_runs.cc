#include "orrery/backup_jobs/scheduled_runs.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "backup_jobs/records.h"

namespace orrery::backup_jobs {

using runtime::Context;

namespace {

constexpr Duration kFirstBackupWait = std::chrono::minutes(1);
constexpr Duration kFirstBackupLook = std::chrono::seconds(2);

Status RunBackup(const Context& context, kv::Database& database, const BackupWork& work, const BackupSchedule& schedule,
                 const backup::Observer& observer, JobReport& result) {
  ASSIGN_OR_RETURN(const backup::Place place, backup::ReadPlace(context, schedule.url, schedule.passphrase_file));
  const bool is_full = IsFullDue(schedule, database.Now().wall_ns);
  const backup::CreateOptions options{
      .place = place, .incremental = !is_full, .resume = true, .schedule = schedule.name};
  ASSIGN_OR_RETURN(backup::Manifest made, work.create(context, options, observer));
  const std::string cluster_id = made.cluster_id;
  const Timestamp now = made.to;
  result.made = ReportOf(std::move(made));

  const auto remove_old = [&]() -> Status {
    ASSIGN_OR_RETURN(const auto repository, work.open(context, place));
    ASSIGN_OR_RETURN(std::vector<backup::Manifest> own, repository->ListBackups(context));
    std::erase_if(own, [&](const backup::Manifest& backup) { return backup.cluster_id != cluster_id; });
    ASSIGN_OR_RETURN(const auto schedules, ReadRecord<BackupSchedules>(context, database, kBackupSchedules));
    const Outdated outdated = FindOutdated(std::move(own), schedule, schedules.all, now);
    if (!outdated.backups.empty() && !outdated.archive_until.IsZero()) {
      const Status trimmed = repository->TrimArchive(context, cluster_id, outdated.archive_until);
      if (trimmed.code() != Code::kPermissionDenied) RETURN_IF_ERROR(trimmed);
      if (!trimmed.ok()) result.notices.emplace_back(trimmed.message());
    }
    Status kept;
    size_t kept_count = 0;
    for (const std::string& id : outdated.backups) {
      const Status deleted = repository->Delete(context, id);
      if (deleted.code() != Code::kPermissionDenied) RETURN_IF_ERROR(deleted);
      if (!deleted.ok() && ++kept_count == 1) kept = deleted;
    }
    // The store knows until when they are locked: each run tries again, and none has failed for it.
    if (kept_count == 0) return OkStatus();
    const std::string what = std::to_string(kept_count) + " old backups cannot be removed yet: ";
    result.notices.push_back(what + std::string(kept.message()));
    return OkStatus();
  };
  return remove_old().Annotate("the backup was created, but old ones could not be removed");
}

// Who schedules backups and their rehearsals in one go has no backup yet when the first rehearsal begins: no alarm.
Status AwaitFirstBackup(const Context& context, const BackupWork& work, const backup::Place& place,
                        const backup::Observer& observer) {
  ASSIGN_OR_RETURN(const auto repository, work.open(context, place));
  for (Duration waited{0}; waited < kFirstBackupWait; waited += kFirstBackupLook) {
    ASSIGN_OR_RETURN(const std::vector<backup::Manifest> all, repository->ListBackups(context));
    if (std::ranges::any_of(all, [](const backup::Manifest& manifest) { return manifest.table.empty(); })) break;
    observer({.phase = "waiting for the first backup"});
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kFirstBackupLook));
  }
  return OkStatus();  // what is still missing is told by the rehearsal
}

}  // namespace

ScheduleSort ScheduledBackups(kv::Database& database, const BackupWork& work) {
  return {.kind = JobKind::kCreate,
          .record = kBackupSchedules,
          .condition = "backup",
          .noun = "backup schedule",
          .view = "orrery.backup_schedules",
          .drop_function = "orrery.drop_backup_schedule",
          .made_event = "a backup schedule was made",
          .dropped_event = "a backup schedule was dropped",
          .missed_event = "scheduled backups were missed",
          .run = [&](const Context& context, const BackupSchedule& schedule, const backup::Observer& observer,
                     JobReport& result) { return RunBackup(context, database, work, schedule, observer, result); }};
}

ScheduleSort ScheduledRehearsals(BackupDesk& desk, const BackupWork& work) {
  return {.kind = JobKind::kRehearse,
          .record = kRehearsalSchedules,
          .condition = "rehearsal",
          .noun = "rehearsal",
          .view = "orrery.rehearsals",
          .drop_function = "orrery.drop_rehearsal",
          .made_event = "a rehearsal of restores was scheduled",
          .dropped_event = "a rehearsal of restores was dropped",
          .missed_event = "scheduled rehearsals were missed",
          .run = [&](const Context& context, const BackupSchedule& schedule, const backup::Observer& observer,
                     JobReport& result) -> Status {
            RehearsalOptions options{.database = schedule.database, .checks = schedule.checks};
            ASSIGN_OR_RETURN(options.place, backup::ReadPlace(context, schedule.url, schedule.passphrase_file));
            RETURN_IF_ERROR(AwaitFirstBackup(context, work, options.place, observer));
            return desk.Rehearse(context, options, observer, result);
          }};
}

}  // namespace orrery::backup_jobs
