// Backups: all that a node does about backups, put together: jobs, the answers to dbctl, functions of SQL, schedules.
// Thread-safe.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/backup_jobs/archive_keeper.h"
#include "orrery/backup_jobs/backup_desk.h"
#include "orrery/backup_jobs/job_desk.h"
#include "orrery/backup_jobs/schedule_keeper.h"
#include "orrery/backup_jobs/shared_directories.h"
#include "orrery/services/admin_functions.h"

namespace orrery::backup_jobs {

struct BackupsDeps {
  runtime::Runtime& runtime;
  kv::Database& database;
  observability::Logger& log;
  observability::Health& health;
  jobs::Registry& jobs;
  NodeId node;
  BackupWork work;
  BackupDesk::Others others;
  SharedDirectories::Peers peers = [] { return std::vector<NodeId>(); };
};

class Backups {
 public:
  // All work is done below `context`. Collaborators outlive it.
  Backups(const runtime::Context& context, BackupsDeps deps);
  ~Backups() { Stop(); }
  Backups(const Backups&) = delete;
  Backups& operator=(const Backups&) = delete;

  BackupDesk& desk() { return desk_; }
  ArchiveKeeper& archive() { return archive_; }
  ScheduleKeeper& schedules() { return schedules_; }
  ScheduleKeeper& rehearsals() { return rehearsals_; }
  void WakeArchive() { archive_.Wake(); }
  // Handler of runtime::Method::kArchive.
  StatusOr<std::string> HandleArchive(const runtime::Context& context, std::string_view bytes);
  void RegisterMetrics(observability::Registry& metrics);
  void AddFunctions(services::AdminFunctions& functions);
  // From now on the cluster's schedules and archive go on when it is this node's turn. Once.
  void Start();
  // Stops the schedules, the archive and the registry of jobs. Idempotent.
  void Stop();

 private:
  // Arguments of functions, by name, as JSON.
  class Arguments;
  StatusOr<std::string> CreateBackup(const runtime::Context& context, Arguments& arguments);
  StatusOr<std::string> ScheduleBackup(const runtime::Context& context, Arguments& arguments);
  StatusOr<std::string> RehearseRestore(const runtime::Context& context, Arguments& arguments);
  StatusOr<std::string> ScheduleRehearsal(const runtime::Context& context, Arguments& arguments);
  StatusOr<std::string> CancelJob(const runtime::Context& context, Arguments& arguments);
  StatusOr<std::string> ControlJob(const runtime::Context& context, Arguments& arguments, jobs::Request request);
  StatusOr<std::string> DropFrom(const runtime::Context& context, ScheduleKeeper& schedules, Arguments& arguments);
  // A place that cannot be read now is better told now.
  Status CheckPlace(const runtime::Context& context, const BackupSchedule& schedule);
  // The URLs of the archive and the schedules, as last read.
  std::set<std::string> Locations() const;

  runtime::Runtime& runtime_;
  const runtime::Context::Cancellable scope_;  // of the tasks
  const BackupWork work_;
  JobDesk jobs_;
  BackupDesk desk_;
  Turn turn_;
  ScheduleKeeper schedules_;
  ScheduleKeeper rehearsals_;
  ArchiveKeeper archive_;
  SharedDirectories directories_;
  std::vector<std::unique_ptr<runtime::Task>> tasks_;  // none before Start and after Stop
};

}  // namespace orrery::backup_jobs
