// BackupDesk: answers what dbctl, SQL and other nodes ask about backups. What takes long becomes a job of the JobDesk.
// Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/backup/archive.h"
#include "orrery/backup_jobs/backup_messages.h"
#include "orrery/backup_jobs/job_desk.h"
#include "orrery/base/status_or.h"

namespace orrery::backup_jobs {

// backup/service.h with the node's own parts filled in, or a test's.
struct BackupWork {
  std::function<StatusOr<std::unique_ptr<backup::Repository>>(const runtime::Context&, const backup::Place&)> open;
  std::function<StatusOr<backup::Manifest>(const runtime::Context&, const backup::CreateOptions&,
                                           const backup::Observer&)>
      create;
  std::function<StatusOr<backup::RestoreReport>(const runtime::Context&, const backup::RestoreOptions&,
                                                const backup::Observer&)>
      restore;
  std::function<Status(const runtime::Context&, backup::Repository&, std::string_view id, const backup::Observer&)>
      verify;
  // The node's part of the archive's work, until the result is destroyed. Empty: others do it.
  std::function<std::unique_ptr<backup::Archiver>(const runtime::Context&)> start_archiver = {};
  // Removes what is left of restores that nobody has gone on with; now and then. Empty: there is nothing to do.
  std::function<void(const runtime::Context&)> tidy = {};
  // What a statement answers in a database, as the first role: as RehearsalCheck::answer. Empty: there is no SQL.
  std::function<StatusOr<std::string>(const runtime::Context&, const std::string& database, const std::string& text)>
      query = {};
  decltype(query) check = {};   // the same for a user's query, which has the search path of a client
  std::string cluster_id = {};  // empty: locations are not checked
  // Returns JobReport::audited. Empty: the node has no auditor.
  std::function<StatusOr<std::string>(const runtime::Context&, const backup::Place&, const backup::Observer&)> audit =
      {};
};

// FailedPrecondition if the location has backups, but none of this cluster.
Status CheckOwnLocation(const runtime::Context& context, const BackupWork& work, backup::Repository& repository);

inline constexpr std::string_view kVersionsStay =
    "the bucket retains deleted objects as noncurrent versions until its lifecycle rules remove them";

class BackupDesk {
 public:
  // The live nodes that may be of an older release, whose jobs are only in their memory.
  using Others = std::function<std::vector<NodeId>()>;

  // All outlive it.
  BackupDesk(runtime::Transport& transport, JobDesk& jobs, BackupWork work, Others others);

  // Handlers of the methods of backup_messages.h.
  StatusOr<std::string> HandleStart(const runtime::Context& context, std::string_view bytes);
  StatusOr<std::string> HandleJob(const runtime::Context& context, std::string_view bytes);
  StatusOr<std::string> HandleJobList(const runtime::Context& context, std::string_view bytes);
  StatusOr<std::string> HandleBackupList(const runtime::Context& context, std::string_view bytes);

  // Its number.
  StatusOr<uint64_t> Start(const runtime::Context& context, StartJobRequest request);
  // Of whichever node.
  StatusOr<JobReport> Ask(const runtime::Context& context, const JobRequest& request);
  std::vector<JobReport> ListJobs(const runtime::Context& context, StatusScope scope);
  // In a job's task. `result` is the job's.
  Status Rehearse(const runtime::Context& context, const RehearsalOptions& options, const backup::Observer& observer,
                  JobReport& result);

 private:
  JobDesk::Body BodyOf(StartJobRequest request);
  Status Work(const runtime::Context& context, StartJobRequest& request, const backup::Observer& observer,
              JobReport& result);

  runtime::Transport& transport_;
  JobDesk& jobs_;
  const BackupWork work_;
  const Others others_;
};

}  // namespace orrery::backup_jobs
