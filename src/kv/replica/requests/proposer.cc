#include "kv/replica/requests/proposer.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/replica/eval/written_keys.h"
#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/key_span.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {

void MaybeStallProposal(const runtime::Context& context) {
  auto& runtime = context.runtime();
  if (!runtime.probes().enabled() || !runtime.probes().Buggify("replica: a write stalls before it is proposed", 40))
    return;
  const uint64_t dice = runtime.random().Next();
  const Duration stall = Duration(int64_t(dice % (dice >> 32 & 3 ? 50'000'000 : 1'500'000'000)));
  IgnoreError(runtime.scheduler().SleepFor(context, stall), "the wait for the proposal reports a cancellation");
}

Status Proposer::ProposeAndWait(const runtime::Context& context, const std::shared_ptr<Proposal>& proposal) {
  MaybeStallProposal(context);
  inbox_.PostProposal(proposal);
  inbox_.Schedule(ReplicaInbox::Urgency::kLater);
  if (Planted(host_, PlantedBug::kAcknowledgesProposals)) {
    host_.driver().Nudge();
    return OkStatus();
  }
  const Status waited = host_.driver().Wait(context.WithTimeout(host_.limits().proposal_timeout), proposal->waiter);
  if (waited.ok()) return proposal->status;
  // T18: it may still be decided; the driver ends its latches then.
  host_.counters().ambiguous_results.fetch_add(1, std::memory_order_relaxed);
  return AmbiguousError("the outcome of a write is not known: " + std::string(waited.message()));
}

Status Proposer::Propose(const runtime::Context& context, Command command) {
  const ActiveRequest active(activity_);
  RETURN_IF_ERROR(gate_.AwaitLease(context));
  const auto proposal = std::make_shared<Proposal>();
  proposal->command = std::move(command);
  proposal->command.lease_sequence = state_.lease().sequence;
  return ProposeAndWait(context, proposal);
}

Status Proposer::CheckSpaceFor(const BatchRequest& batch) const {
  const ProposalSpace space = space_.load(std::memory_order_relaxed);
  if (space.level == storage::SpaceLevel::kEnough) return OkStatus();
  const bool exhausted = space.level == storage::SpaceLevel::kExhausted;
  const std::string user_data = UserDataStart();  // without system records, not even a table could be dropped
  const bool is_refused = std::any_of(batch.requests.begin(), batch.requests.end(), [&](const Request& request) {
    return WritesRows(request) && KeySpanOf(request, {}).start >= user_data && (exhausted || !IsDeletion(request));
  });
  if (!is_refused) return OkStatus();
  RETURN_IF_ERROR(gate_.CheckLease());  // the lease may have moved to a node with disk space
  const std::string what = "could not write to range " + ToString(state_.range()) + ": No space left on ";
  const std::string where =
      space.own_disk ? "the disk of node " + ToString(host_.node()) : "the disks of a majority of its replicas";
  return Status(Code::kResourceExhausted, "53100", what + where + (exhausted ? ", not even for deletions" : ""));
}

}  // namespace orrery::kv
