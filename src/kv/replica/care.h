// Replica::Care: what a replica does about its own fitness (docs/design/replica.md, "Damaged replicas"). Damage is
// remembered, the lease goes to a fitter replica (B57, B58), and requests that met the damage go on there.
#pragma once

#include <map>
#include <vector>

#include "kv/replica/replica.h"

namespace orrery::kv {

class Replica::Care {
 public:
  explicit Care(Replica& replica) : replica_(replica) {}

  // ---- From outside a cycle. `why`: how a read of this store ended; only if that is DataLoss anything happens.
  void NoteDamage(const Status& why);
  // For a request that had no effect. NotLeaseholder: it is to go where the lease goes. `why`: nobody can do better.
  Status FailOver(const runtime::Context& context, const Status& why);
  // Of a leaseholder. What the voters say of their data, by replica: those that have not answered by `until` are
  // missing.
  StatusOr<std::map<ReplicaId, uint64_t>> CompareData(const runtime::Context& context, uint64_t audit, MonoTime until);
  Status TellDiffering(const runtime::Context& context, std::vector<ReplicaId> differing);
  void SetDigest(uint64_t audit, uint64_t digest);

  // ---- Inside a cycle, or before the first one.
  void Condemn(ReplicaHealth health, const Status& why);
  // In the place of Load: it takes no part (kLogLost), but says so to whoever leads the range.
  void StartWithoutLog(const Status& why);
  // At each tick: whoever is unfit does not go on leading if a fitter one can.
  void Look(MonoTime now);
  // An audit's command is applied: a digest of the data as they are now is to be made, or what the digests have shown.
  void ApplyAudit(const AuditCommand& audit, CycleOutput& out);
  // If it takes no part for what it has lost: says so to whoever speaks to it, and now and then to all.
  void TellLoss(const Inbox& inbox, CycleOutput& out);

 private:
  bool LeaveLead(MonoTime now);
  void TellLossTo(const ReplicaDescriptor& peer, RaftTerm term, CycleOutput& out);

  Replica& replica_;
};

}  // namespace orrery::kv
