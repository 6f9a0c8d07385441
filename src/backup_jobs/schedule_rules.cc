#include "orrery/backup_jobs/schedule_rules.h"

#include <algorithm>
#include <set>

namespace orrery::backup_jobs {

namespace {

constexpr int64_t kSecondNs = 1'000'000'000;
constexpr int64_t kRetryNs = 300 * kSecondNs;
constexpr int64_t kRetryNsMax = 3600 * kSecondNs;
constexpr int64_t kPatienceNs = 600 * kSecondNs;  // a backup takes its time

// "40 minutes", "31 hours", "12 days".
std::string TimeText(int64_t ns) {
  const int64_t minutes = ns / (60 * kSecondNs);
  if (minutes < 120) return std::to_string(minutes) + " minutes";
  if (minutes < int64_t{48} * 60) return std::to_string(minutes / 60) + " hours";
  return std::to_string(minutes / (int64_t{24} * 60)) + " days";
}

// The time of the backup from which the oldest moment within the schedule's retention is restored; zero if it has none.
Timestamp StartOfRetention(const std::vector<backup::Manifest>& backups, const BackupSchedule& schedule,
                           Timestamp now) {
  const Timestamp since{now.wall_ns - schedule.keep_ns, 0};
  Timestamp start;
  for (const backup::Manifest& backup : backups)
    if (backup.schedule == schedule.name && backup.to <= since) start = std::max(start, backup.to);
  return start;
}

}  // namespace

// Half an interval early is better than one late.
bool IsFullDue(const BackupSchedule& schedule, int64_t now_wall_ns) {
  return schedule.full_wall_ns == 0 ||
         now_wall_ns - schedule.full_wall_ns + schedule.every_ns / 2 >= schedule.full_every_ns;
}

void NoteRun(BackupSchedule& schedule, const ScheduledRun& run, int64_t now_wall_ns) {
  ++schedule.runs;
  if (run.made != nullptr) {
    schedule.newest_wall_ns = std::max(schedule.newest_wall_ns, run.made->to.wall_ns);
    if (run.made->kind == backup::Kind::kFull) schedule.full_wall_ns = run.made->to.wall_ns;
  }
  if (run.rehearsed != nullptr) {
    schedule.newest_wall_ns = now_wall_ns;
    schedule.duration_ns = run.rehearsed->duration_ns;
    schedule.restored_wall_ns = run.rehearsed->restored.to.wall_ns;
  }
  schedule.last_error = run.error.empty() ? run.notice : run.error;
  const bool has_failed = !run.error.empty() && !run.was_cancelled;
  if (has_failed) ++schedule.failed_runs;
  schedule.failed_in_a_row = has_failed ? schedule.failed_in_a_row + 1 : 0;
  // If only the removal of old backups has failed, each retry would add another.
  if (!has_failed || run.made != nullptr) {
    // Counted from the creation, because a retry has moved next_wall_ns.
    const int64_t age_ns = std::max(now_wall_ns, schedule.next_wall_ns) - schedule.created_wall_ns;
    schedule.next_wall_ns = schedule.created_wall_ns + (age_ns / schedule.every_ns + 1) * schedule.every_ns;
    return;
  }
  // A rehearsal that fails at its end has written a whole database: trying again must not be all that the cluster does.
  const int64_t pause_ns = schedule.IsRehearsal() ? std::clamp(10 * run.duration_ns, kRetryNs, kRetryNsMax) : kRetryNs;
  schedule.next_wall_ns = now_wall_ns + std::min(schedule.every_ns, pause_ns);
}

std::optional<std::string> WhatIsWrong(const BackupSchedule& schedule, int64_t now_wall_ns) {
  const int64_t age_ns = now_wall_ns - std::max(schedule.newest_wall_ns, schedule.created_wall_ns);
  const bool is_late = age_ns > schedule.every_ns * 3 / 2 + kPatienceNs;
  if (schedule.failed_in_a_row == 0 && !is_late) return std::nullopt;
  const bool is_rehearsal = schedule.IsRehearsal();
  const std::string ago = TimeText(now_wall_ns - schedule.newest_wall_ns) + " ago";
  const std::string newest = schedule.newest_wall_ns == 0
                                 ? (is_rehearsal ? "no restore has worked yet" : "there is no backup yet")
                             : is_rehearsal ? "the last restore that worked was " + ago
                                            : "the newest backup is from " + ago;
  const std::string name = (is_rehearsal ? "the rehearsal " : "the backup schedule ") + schedule.name;
  if (schedule.failed_in_a_row == 0) return name + " is behind: " + newest;
  const std::string times =
      schedule.failed_in_a_row == 1 ? "once" : std::to_string(schedule.failed_in_a_row) + " times in a row";
  return name + " has failed " + times + ", and " + newest + ": " + schedule.last_error;
}

Outdated FindOutdated(std::vector<backup::Manifest> backups, const BackupSchedule& schedule,
                      const std::vector<BackupSchedule>& schedules, Timestamp now) {
  const Timestamp start = StartOfRetention(backups, schedule, now);
  Outdated outdated{.backups = {}, .archive_until = start};
  for (const BackupSchedule& other : schedules) {
    // Different URLs can name one location.
    if (other.url == schedule.url || std::ranges::count(backups, other.name, &backup::Manifest::schedule) > 0)
      outdated.archive_until = std::min(outdated.archive_until, StartOfRetention(backups, other, now));
  }
  // The newest first, so that whatever needs a backup is known before it.
  std::ranges::stable_sort(backups, std::greater(), &backup::Manifest::to);
  std::set<std::string_view> needed;
  for (const backup::Manifest& backup : backups) {
    const bool has_expired = backup.starts_archive ? backup.to < outdated.archive_until
                                                   : backup.schedule == schedule.name && backup.to < start;
    if (has_expired && !needed.contains(backup.id)) outdated.backups.push_back(backup.id);
    else needed.insert(backup.parent);
  }
  return outdated;
}

}  // namespace orrery::backup_jobs
