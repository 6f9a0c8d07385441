// What the cluster's schedules are for: each sort has a record of its own, and tells of itself in its own words.
#pragma once

#include <functional>
#include <string_view>

#include "orrery/backup_jobs/backup_desk.h"
#include "orrery/backup_jobs/schedule_rules.h"

namespace orrery::backup_jobs {

struct ScheduleSort {
  JobKind kind = JobKind::kCreate;
  std::string_view record;         // of the cluster span
  std::string_view condition;      // of observability::Health
  std::string_view noun;           // "backup schedule"
  std::string_view view;           // that lists them
  std::string_view drop_function;  // that removes one
  std::string_view made_event;     // constant texts: events are counted by their names
  std::string_view dropped_event;
  std::string_view missed_event;
  // One run, in a job's task.
  std::function<Status(const runtime::Context&, const BackupSchedule&, const backup::Observer&, JobReport& result)> run;
};

// A backup is made, and old ones go. `work` outlives it.
ScheduleSort ScheduledBackups(kv::Database& database, const BackupWork& work);
// The newest backup is restored, and dropped. Both outlive it.
ScheduleSort ScheduledRehearsals(BackupDesk& desk, const BackupWork& work);

}  // namespace orrery::backup_jobs
