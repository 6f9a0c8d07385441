// When scheduled backups and rehearsals of restores are due, and which old backups nobody needs any more. Pure
// functions over the cluster's records.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/backup/manifest.h"
#include "orrery/backup_jobs/backup_messages.h"

namespace orrery::backup_jobs {

// Times are wall clock in ns, intervals in ns.
struct BackupSchedule {
  std::string name;
  std::string url;
  std::string passphrase_file;  // on each node; empty: backups are not encrypted
  int64_t every_ns = 0;
  int64_t keep_ns = 0;
  int64_t full_every_ns = 0;  // those between are incremental
  int64_t created_wall_ns = 0;
  int64_t next_wall_ns = 0;
  // The moment that the newest backup is of; of a rehearsal, when the last one that went well ended. 0: there is none.
  int64_t newest_wall_ns = 0;
  int64_t full_wall_ns = 0;  // likewise the newest full one
  uint64_t runs = 0;
  uint64_t failed_runs = 0;
  uint64_t failed_in_a_row = 0;
  std::string last_error;  // of the last run, or what it could not delete; empty: all went well
  // Of rehearsals alone:
  std::string database;  // that comes back
  std::vector<RehearsalCheck> checks;
  int64_t duration_ns = 0;  // of the last one that went well, and the moment that it brought back
  int64_t restored_wall_ns = 0;
  bool IsRehearsal() const { return !database.empty(); }
  template <class V>
  void Visit(V& v) {
    v(1, name);
    v(2, url);
    v(3, passphrase_file);
    v(4, every_ns);
    v(5, keep_ns);
    v(6, full_every_ns);
    v(7, created_wall_ns);
    v(8, next_wall_ns);
    v(9, newest_wall_ns);
    v(10, full_wall_ns);
    v(11, runs);
    v(12, failed_runs);
    v(13, failed_in_a_row);
    v(14, last_error);
    v(15, database);
    v(16, checks);
    v(17, duration_ns);
    v(18, restored_wall_ns);
  }
};

// Records of the cluster span (kv/api/keys.h). Nodes of a release without rehearsals know nothing of the second.
inline constexpr std::string_view kBackupSchedules = "backup_schedules";
inline constexpr std::string_view kRehearsalSchedules = "rehearsal_schedules";
struct BackupSchedules {
  std::vector<BackupSchedule> all;  // by name
  template <class V>
  void Visit(V& v) {
    v(1, all);
  }
};

bool IsFullDue(const BackupSchedule& schedule, int64_t now_wall_ns);

// How a run ended.
struct ScheduledRun {
  const backup::Manifest* made = nullptr;      // null: there is no backup
  const RehearsalReport* rehearsed = nullptr;  // null: it was none, or did not go well
  std::string error;                           // empty: it went well
  std::string notice;                          // what is to be known of one that went well
  bool was_cancelled = false;
  int64_t duration_ns = 0;
};
// The schedule after it: after a failure the next one is soon, else when it would have been.
void NoteRun(BackupSchedule& schedule, const ScheduledRun& run, int64_t now_wall_ns);

// What operators have to know of it; none: all is well.
std::optional<std::string> WhatIsWrong(const BackupSchedule& schedule, int64_t now_wall_ns);

struct Outdated {
  std::vector<std::string> backups;  // each before its parent
  Timestamp archive_until;           // no schedule needs the segments up to here; zero: all are needed
};
// What `schedule` may delete at the time `now`, of one cluster's `backups` in its location (W10): its own backups that
// no time within its retention needs, and the part of the archive that none of the cluster's `schedules` needs. Other
// backups and their parents are never outdated.
Outdated FindOutdated(std::vector<backup::Manifest> backups, const BackupSchedule& schedule,
                      const std::vector<BackupSchedule>& schedules, Timestamp now);

}  // namespace orrery::backup_jobs
