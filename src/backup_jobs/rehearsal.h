// Rehearsal: a backup comes back in a database of its own, which answers questions and is dropped again. Whoever has
// seen that knows that it works, and how long it takes.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/backup_jobs/backup_desk.h"

namespace orrery::backup_jobs {

class Rehearsal {
 public:
  // Whether a job still works, wherever it does.
  using IsRunning = std::function<bool(const runtime::Context&, uint64_t job)>;

  // All of them must outlive it.
  Rehearsal(const BackupWork& work, const RehearsalOptions& options, uint64_t job, const IsRunning& is_running)
      : work_(work), options_(options), job_(job), is_running_(is_running) {}

  // An error is the restore's, or says which questions were answered otherwise. Once.
  StatusOr<RehearsalReport> Run(const runtime::Context& context, const backup::Observer& observer);

 private:
  // The newest backup of the whole cluster.
  StatusOr<Timestamp> FindMoment(const runtime::Context& context) const;
  // Databases of rehearsals whose nodes were lost meanwhile.
  void DropLeftovers(const runtime::Context& context) const;
  Status Drop(const runtime::Context& context, const std::string& database) const;
  Status Ask(const runtime::Context& context, const std::string& database) const;

  const BackupWork& work_;
  const RehearsalOptions& options_;
  const uint64_t job_;
  const IsRunning& is_running_;
};

// {"SELECT count(*) > 0 FROM orders": "t"}: queries and what they answer. InvalidArgument.
StatusOr<std::vector<RehearsalCheck>> ReadChecks(std::string_view json);

}  // namespace orrery::backup_jobs
