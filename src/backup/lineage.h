// The cluster's own record of the backups and archive segments that it has exported.
//
// Stores that are rolled back to a disk snapshot keep their cluster ID and timeline, but the location then holds
// manifests of a history that they never had. These records are rolled back with the rows, and so tell the two apart.
//
// Invariant: a manifest is recorded after its last row was read and before it is published. A cluster that has the
// record therefore has all the rows, and a published manifest without a record is not known to be of its history.
#pragma once

#include <string>
#include <vector>

#include "orrery/backup/service.h"
#include "orrery/backup/totals.h"

namespace orrery::backup {

// Records the backup or segment, and then publishes it. Aborted, with UnansweredManifest, if the backup was already
// recorded: an earlier request for its manifest may still take effect, and must not replace a later one.
Status RecordAndPublish(const runtime::Context& context, kv::Database& database, Repository& repository,
                        Manifest& manifest);

// A backup and its parents, the newest first.
StatusOr<std::vector<Manifest>> Lineage(const runtime::Context& context, Repository& repository, std::string_view id);

// FailedPrecondition if the location has a manifest with this cluster's ID that ends after `since` and is not recorded.
// Segments that continued from `since` would overlap it, and a restore would mix two histories.
Status CheckNoOtherHistory(const runtime::Context& context, const ServiceDeps& deps, Repository& repository,
                           Timestamp since);

}  // namespace orrery::backup
