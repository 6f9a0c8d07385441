// CronScheduler runs the statements that pg_cron's table cron.job lists. One job of the cluster (jobs/registry.h) does
// that, so it continues on another node if its own is lost. Thread-safe.
//
// Invariant: each due time of a schedule starts at most one run, even if two nodes believe that they own the job,
// because one transaction advances the time and records the run. Times that pass without a scheduler give one late run.
#pragma once

#include <functional>

#include "orrery/services/data_sources.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::services {

class CronScheduler {
 public:
  using Sessions = std::function<sql::SessionFactory&()>;
  // Before the registry starts. `sources` must outlive it, and the registry must stop first.
  CronScheduler(const DataSources& sources, Sessions sessions);

  // Starts the job if a database has the extension and the job is not running. One node calls it periodically.
  Status StartIfNeeded(const runtime::Context& context);

 private:
  void Resume(const runtime::Context& node, jobs::Job& job);

  const DataSources& sources_;
  const Sessions sessions_;
};

}  // namespace orrery::services
