// The views orrery.jobs, orrery.backup_schedules and orrery.rehearsals.
#pragma once

#include <functional>
#include <vector>

#include "orrery/backup_jobs/backups.h"
#include "orrery/sql/catalog/provided_view.h"

namespace orrery::backup_jobs {

struct JobViewSources {
  jobs::Registry& jobs;
  Backups& backups;
  const kv::ClusterVersion& version;
};
// `sources` is called for each read, because the catalog is created before them.
void AddViewsOfJobs(const std::function<JobViewSources()>& sources, std::vector<sql::TablePtr>& views);

}  // namespace orrery::backup_jobs
