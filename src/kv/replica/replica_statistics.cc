// Statistics that a command has only estimated (docs/design/replica.md, "Statistics").
#include "kv/replica/replica.h"
#include "orrery/runtime/runtime.h"
#include "orrery/storage/mvcc.h"

namespace orrery::kv {

namespace {

struct Instant {
  AppliedStateRecord applied;
  std::shared_ptr<const RangeDescriptor> descriptor;
  std::unique_ptr<storage::EngineSnapshot> data;
};

}  // namespace

// What the data hold beyond the statistics of the same instant is what the estimate is wrong by, now as then: so the range goes on
// being written while it is counted.
Status Replica::Recount(const runtime::Context& context) {
  if (!applied_state().estimated_at) return OkStatus();
  const ActiveRequest active(activity_);
  RETURN_IF_ERROR(gate_.AwaitLease(context));
  const LeaseSequence sequence = lease().sequence;
  // Shared: if the store stops, this ends before the action, or there is none any more.
  const auto taken = std::make_shared<runtime::OneShot<Instant>>();
  Post([taken](Replica& self, CycleOutput&) {  // in a cycle: a load's rows are written apart from the rest of its effects
    taken->Set({self.applied_state(), self.descriptor(), self.host_.engine().NewSnapshot()});
  });
  inbox_.Schedule(ReplicaInbox::Urgency::kNow);
  ASSIGN_OR_RETURN(const Instant at, taken->Take(context));
  host_.counters().recounts.fetch_add(1, std::memory_order_relaxed);
  ASSIGN_OR_RETURN(storage::MvccStats difference, storage::MvccComputeStats(*at.data, at.descriptor->start, at.descriptor->end));
  difference -= at.applied.stats;
  // A walk takes long where it matters, and no time at all in a simulation.
  runtime::Runtime& runtime = context.runtime();
  if (runtime.probes().enabled() && runtime.probes().Buggify("replica: a recount takes long", 600)) {
    RETURN_IF_ERROR(runtime.scheduler().SleepFor(context, Duration(int64_t(runtime.random().Next() % 2'000'000'000))));
  }
  auto proposal = std::make_shared<Proposal>();
  proposal->command.lease_sequence = sequence;
  proposal->command.stats_delta = difference;
  proposal->command.recount_of = at.applied.estimated_at;
  return proposer_.ProposeAndWait(context, proposal);
}

}  // namespace orrery::kv
