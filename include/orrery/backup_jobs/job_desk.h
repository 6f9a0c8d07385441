// JobDesk runs backups, restores and their kin as jobs of the cluster's registry, and logs their outcomes. A job's
// checkpoint is its JobReport. Thread-safe.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "orrery/backup_jobs/backup_messages.h"
#include "orrery/jobs/job.h"
#include "orrery/observability/log.h"

namespace orrery::backup_jobs {

inline constexpr std::string_view kBackupJobs = "backup";  // jobs::Record::kind

// Of any kind of job; only those of backups have a kind, a URL and a result.
JobReport ReportOfJob(const jobs::Record& record);

class JobDesk {
 public:
  static constexpr size_t kRunningMax = 16;

  // What a job does. It fills in what the report says of its result, which nobody else sees until it returns.
  using Body = std::function<Status(const runtime::Context&, const backup::Observer&, JobReport& result)>;

  // Both must outlive it. Stop the registry before destroying the desk.
  JobDesk(jobs::Registry& registry, observability::Logger& log) : registry_(registry), log_(log) {}

  // Begins a job that `about` describes: kind, url, schedule. If `request` is not empty, it is stored, and another node
  // can resume the job from it. ResourceExhausted: too many are running; Unavailable: the node stops.
  StatusOr<uint64_t> Begin(const runtime::Context& context, const JobReport& about, Body body,
                           const std::string& request = "");
  // Says how to resume a stored request. Call before the registry starts.
  void SetResumer(std::function<Body(const std::string& request)> body_of);
  jobs::Registry& registry() const { return registry_; }

 private:
  void Run(const runtime::Context& context, jobs::Job& job, const Body& body);
  void Tell(const JobReport& report, const Status& status);

  jobs::Registry& registry_;
  observability::Logger& log_;
};

}  // namespace orrery::backup_jobs
