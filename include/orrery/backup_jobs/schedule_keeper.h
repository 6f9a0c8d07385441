// ScheduleKeeper: the cluster's schedules of one sort. They are a record of the cluster span; one node at a time runs
// them (turn.h). Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/backup_jobs/job_desk.h"
#include "orrery/backup_jobs/schedule_rules.h"
#include "orrery/backup_jobs/scheduled_runs.h"
#include "orrery/backup_jobs/turn.h"
#include "orrery/kv/client/database.h"
#include "orrery/observability/health.h"
#include "orrery/observability/log.h"

namespace orrery::backup_jobs {

class ScheduleKeeper {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(10);
  static constexpr Duration kIdleInterval = std::chrono::minutes(1);  // while there are no schedules

  // All outlive it.
  ScheduleKeeper(kv::Database& database, Turn& turn, JobDesk& jobs, ScheduleSort sort, observability::Logger& log,
                 observability::Health& health)
      : database_(database), turn_(turn), jobs_(jobs), sort_(std::move(sort)), log_(log), health_(health) {}

  // The first run begins within seconds. InvalidArgument; AlreadyExists: the name is taken.
  Status Add(const runtime::Context& context, BackupSchedule schedule);
  // What it has made stays. NotFound.
  Status Drop(const runtime::Context& context, std::string_view name);
  StatusOr<std::vector<BackupSchedule>> List(const runtime::Context& context);

  // Does what is due, if it is this node's turn, whenever it is time to look, until the context ends. By one task.
  void Run(const runtime::Context& context);

  // As the last look found them: the same on every node.
  std::vector<BackupSchedule> known() const;

 private:
  void Look(const runtime::Context& context);
  void WaitForNextLook(const runtime::Context& context);
  void Begin(const runtime::Context& context, const BackupSchedule& schedule, int64_t now);
  // False: it still runs.
  bool NoteEnd(const runtime::Context& context, const std::string& name, uint64_t job);
  Status CheckSchedule(const BackupSchedule& schedule) const;
  void GiveUpRuns(const runtime::Context& context);
  void TellHealth(const std::vector<BackupSchedule>& schedules, int64_t now);

  kv::Database& database_;
  Turn& turn_;
  JobDesk& jobs_;
  const ScheduleSort sort_;
  observability::Logger& log_;
  observability::Health& health_;
  std::map<std::string, uint64_t> runs_;  // jobs of this node, by schedule; of the task that looks

  mutable runtime::Mutex mutex_{"schedule keeper"};
  runtime::CondVar wake_;
  bool has_news_ ABSL_GUARDED_BY(mutex_) = false;  // a schedule was made here
  std::vector<BackupSchedule> known_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::backup_jobs
