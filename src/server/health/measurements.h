// What a node measures for each report of the cluster's health (docs/design/monitoring.md).
#pragma once

#include "orrery/kv/client/database.h"
#include "orrery/kv/placement/placement.h"
#include "orrery/monitoring/monitor_sources.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::server {

// Commits a record of the node, and reads it back.
Status ProbeWrites(const runtime::Context& context, kv::Database& database, NodeId node);
// Runs a query in a new session, and fails if all sessions begin read-only.
Status ProbeSession(const runtime::Context& context, sql::SessionFactory& sessions);
StatusOr<monitoring::ReplicaCensus> CompareReplicasWithRules(const runtime::Context& context, kv::Database& database,
                                                             const kv::MembershipPlacement& placement);

}  // namespace orrery::server
