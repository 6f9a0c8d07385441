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
  if (run.error.empty() || run.was_cancelled) {
    schedule.failed_in_a_row = 0;
    // Counted from the creation, because a retry has moved next_wall_ns.
    const int64_t age_ns = std::max(now_wall_ns, schedule.next_wall_ns) - schedule.created_wall_ns;
    schedule.next_wall_ns = schedule.created_wall_ns + (age_ns / schedule.every_ns + 1) * schedule.every_ns;
    return;
  }
  ++schedule.failed_runs;
  ++schedule.failed_in_a_row;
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

std::vector<std::string> OutdatedBackups(const std::vector<backup::Manifest>& all, std::string_view cluster_id,
                                         Timestamp keep_since) {
  std::vector<const backup::Manifest*> own;
  for (const backup::Manifest& manifest : all)
    if (manifest.cluster_id == cluster_id && manifest.database.empty() && manifest.kind != backup::Kind::kSegment)
      own.push_back(&manifest);
  std::ranges::stable_sort(own, std::greater(), [](const backup::Manifest* m) { return m->to; });

  // The newest first, so that whatever needs a backup is known before it.
  std::set<std::string_view> needed;
  std::vector<std::string> outdated;
  bool has_beginning = false;  // one that tells how it was at `keep_since`
  for (const backup::Manifest* const manifest : own) {
    if (has_beginning && !needed.contains(manifest->id)) {
      outdated.push_back(manifest->id);
      continue;
    }
    has_beginning = has_beginning || manifest->to <= keep_since;
    if (!manifest->parent.empty()) needed.insert(manifest->parent);
  }
  return outdated;
}

}  // namespace orrery::backup_jobs
