// NodeRetirement: `dbctl node decommission`. Which nodes are to leave the cluster for good is a record of range 1,
// gossip spreads it, and placement acts on it. Thread-safe.
//
// Invariant: a node leaves only through that record. What one node has heard of another may be outdated.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/kv/cluster/membership.h"
#include "orrery/kv/placement/placement.h"
#include "orrery/observability/log.h"

namespace orrery::server {

// Why a node stops that hears of its own decommissioning.
Status HasLeftCluster();

class NodeRetirement {
 public:
  // Collaborators outlive it.
  NodeRetirement(kv::Membership& membership, const kv::MembershipPlacement& placement, kv::Database& database,
                 observability::Logger& log)
      : membership_(membership), placement_(placement), database_(database), log_(log) {}

  // What was decided before this node started.
  Status Load(const runtime::Context& context);
  // The body of a task: lets the decommissioned nodes leave that were drained and are now silent.
  void Run(const runtime::Context& context);
  // Handler of runtime::Method::kRetireNode.
  StatusOr<std::string> Handle(const runtime::Context& context, std::string_view request);
  // Handler of runtime::Method::kMembership.
  Status Change(const runtime::Context& context, std::string_view bytes);

 private:
  // That the other nodes can hold as many replicas as the ranges have and need.
  Status CheckRedundancy(const runtime::Context& context, const std::vector<NodeId>& leaving) const;
  Status CheckResidencesRemain(const runtime::Context& context, const std::vector<NodeId>& leaving) const;
  Status CheckAllCanRecommission(const runtime::Context& context) const;
  Status RecordIfEmpty(const runtime::Context& context, NodeId node);
  // Adds it to the record, if it is news. Its `decision` is 0 or 1.
  Status Record(const runtime::Context& context, kv::RetiredNode node);

  kv::Membership& membership_;
  const kv::MembershipPlacement& placement_;
  kv::Database& database_;
  observability::Logger& log_;
};

}  // namespace orrery::server
