// A node's part in disaster recovery. Nothing here needs other nodes.
#pragma once

#include "orrery/server/recovery_messages.h"
#include "server/identity.h"

namespace orrery::server {

StatusOr<SurvivorReport> ReportSurvivor(const storage::Engine& engine, const IdentityKeeper& identity);

// RecoveryRequest::Step::kRewrite, while no node runs on the store. The new cluster ID keeps the lost nodes out.
Status RewriteSurvivor(storage::Engine& engine, IdentityKeeper& identity, const RecoveryRequest& request);
// The same for `dbserver recover`, except that the caller changes the cluster ID. Returns the number of ranges.
StatusOr<uint64_t> RewriteOnlySurvivor(storage::Engine& engine, NodeId node, StoreId store);

}  // namespace orrery::server
