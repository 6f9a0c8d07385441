#include "backup/restore_job.h"

namespace orrery::backup {

StatusOr<RestoreReport> Restore(const runtime::Context& context, const ServiceDeps& deps, const RestoreOptions& options,
                                const Observer& observer) {
  Place place = options.place;
  place.restoring_cluster = deps.cluster_id;
  if (!options.table.empty() || !options.to_database.empty()) {
    place.wanted = {.database = options.database.empty() ? "postgres" : options.database,
                    .schema = options.schema.empty() ? "public" : options.schema,
                    .table = options.table};
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<Repository> repository, Repository::Open(context, place));
  return RestoreJob(context, deps, *repository, options, observer).Run();
}

}  // namespace orrery::backup
