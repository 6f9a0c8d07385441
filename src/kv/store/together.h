// JointCommits commits in one phase a transaction whose keys several ranges of this store hold. All parts are evaluated
// at one timestamp under the latches of all their ranges, and their commands enter the logs in one synced batch.
// Thread-safe.
//
// Invariants:
// * The parts take effect atomically (T31).
// * Latches are acquired in the order of the ranges' keys.
// * After the error NotTogether, nothing has been written and no latch is held.
#pragma once

#include <vector>

#include "kv/replica/commit_part.h"
#include "kv/store/replica_map.h"
#include "kv/store/write_admission.h"

namespace orrery::kv {

class JointCommits {
 public:
  JointCommits(const StoreOptions& options, ReplicaHost& host, const ReplicaMap& replicas, WriteAdmission& admission)
      : options_(options), host_(host), replicas_(replicas), admission_(admission) {}

  BatchResponse Commit(const runtime::Context& context, const BatchRequest& request, const PlacementPolicy* placement);

 private:
  bool MayBeJoint(const RangeDescriptor& range) const;
  std::vector<CommitPart> CutByRange(const BatchRequest& request) const;
  BatchResponse ProposeTogether(const runtime::Context& context, const BatchRequest& request,
                                std::vector<CommitPart>& parts);

  const StoreOptions& options_;
  ReplicaHost& host_;
  const ReplicaMap& replicas_;
  WriteAdmission& admission_;
};

}  // namespace orrery::kv
