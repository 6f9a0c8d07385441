// VersionKeeper: raises the cluster's version once every node understands a newer one, and learns from the others when
// they did. The live node with the lowest id does the raising; the record in range 1 decides. Thread-safe.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/client/database.h"
#include "orrery/kv/cluster/membership.h"

namespace orrery::kv {

// The newest version that all who matter understand: nodes that live, and nodes with a replica of one of `ranges`,
// whatever became of them (they would go on with the log where they stopped). A replica on an unknown node: the first
// version.
uint32_t CommonVersion(const std::vector<NodeState>& nodes, const std::vector<RangeDescriptor>& ranges);

struct VersionHooks {
  std::function<Status(uint32_t)> remember;       // writes a version to the store, synced: it outlives this release
  std::function<void(const Status&)> on_too_old;  // this node must stop, and what to do about it
  std::function<void(uint32_t)> on_raised = {};   // for the log
};

class VersionKeeper {
 public:
  // Collaborators outlive it.
  VersionKeeper(runtime::Runtime& runtime, ClusterVersion& version, const Membership& membership, Database& database,
                VersionHooks hooks)
      : runtime_(runtime), version_(version), membership_(membership), database_(database), hooks_(std::move(hooks)) {}

  // The cluster is at this version, as somebody says who knows.
  void Learn(uint32_t version);
  // Looks now and then whether the version can go up, until Stop, which must come before the database's end.
  void Start(const runtime::Context& context);
  void Stop();
  // One look. OK also if it cannot go up yet.
  Status Look(const runtime::Context& context);

  // From now on the version rises only by Finalize. The hold is a record in range 1, so it survives restarts.
  Status Hold(const runtime::Context& context);
  // Before Start: sets the hold ahead of the first look, if the cluster is older than this release.
  void HoldAtStart() { holds_at_start_ = true; }
  StatusOr<bool> IsHeld(const runtime::Context& context);
  // Ends the hold and raises the version. FailedPrecondition, and no effect, while a node runs an older release.
  Status Finalize(const runtime::Context& context);

 private:
  enum class IfHeld : uint8_t { kStay, kRelease };
  Status Raise(const runtime::Context& context, IfHeld if_held);

  bool holds_at_start_ = false;
  runtime::Runtime& runtime_;
  ClusterVersion& version_;
  const Membership& membership_;
  Database& database_;
  const VersionHooks hooks_;
  std::optional<runtime::TaskGroup> tasks_;
};

// Why a node that understands `understood` cannot take part in a cluster at `version`.
Status TooOldFor(uint32_t version, uint32_t understood);

}  // namespace orrery::kv
