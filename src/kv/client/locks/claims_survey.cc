#include "kv/client/locks/claims_survey.h"

#include <algorithm>
#include <set>

#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/scheduler.h"
#include "orrery/runtime/sync.h"
#include "orrery/runtime/transport.h"

namespace orrery::kv {
namespace {

// Two gossip intervals. A lost leaseholder has been silent for this long by the time its successor is elected.
constexpr Duration kGatewaySilenceMax = 1s;

// Repeats the call until the context ends, or the node has turned out to be down.
StatusOr<ClaimsResponse> RequestClaims(const runtime::Context& context, const PeerSilence& peer,
                                       const ClaimsRequest& request) {
  constexpr int kRefusalsMax = 3;
  int refusals = 0;
  for (Duration timeout = KnobTime("client.claims_attempt_timeout");;
       timeout += KnobTime("client.claims_attempt_timeout")) {
    ClaimsResponse response;
    const Status status = runtime::CallMessage(context.runtime().transport(), context.WithTimeout(timeout), peer.node,
                                               runtime::Method::kClaims, request, response);
    if (status.ok()) return response;
    const bool is_lost = status.code() == Code::kAmbiguous || status.code() == Code::kDeadlineExceeded;
    if ((!is_lost && ++refusals == kRefusalsMax) || peer.silence >= kGatewaySilenceMax) return status;
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, KnobTime("client.claims_poll")));
  }
}

}  // namespace

ClaimsByNode SurveyClaims(const runtime::Context& context, const PeerList& peers, const ClaimsRequest& request) {
  runtime::Mutex mutex("claims_survey");
  runtime::CondVar changed;
  ClaimsByNode answers;
  std::set<NodeId> pending;
  const std::vector<PeerSilence> asked = peers();
  for (const PeerSilence& peer : asked) pending.insert(peer.node);
  runtime::TaskGroup calls(context.WithTimeout(KnobTime("client.claims_timeout")), "lock recovery");
  for (const PeerSilence& peer : asked) {
    calls.Spawn({}, [&](const runtime::Context& task) {
      StatusOr<ClaimsResponse> response = RequestClaims(task, peer, request);
      const runtime::MutexLock lock(mutex);
      if (response.ok()) answers[peer.node] = std::move(*response);
      pending.erase(peer.node);
      changed.NotifyAll();
      return OkStatus();
    });
  }
  for (bool waits = true; waits && context.Check().ok();) {
    const std::vector<PeerSilence> now = peers();
    const runtime::MutexLock lock(mutex);
    IgnoreError(runtime::WaitUntil(context.WithTimeout(KnobTime("client.claims_poll")), mutex, changed,
                                   [&] { return pending.empty(); }),
                "the loop checks for cancellation");
    waits = std::ranges::any_of(
        now, [&](const PeerSilence& peer) { return pending.contains(peer.node) && peer.silence < kGatewaySilenceMax; });
  }
  calls.Cancel();
  IgnoreError(calls.Join(), "a gateway that does not respond has no claims");
  return answers;
}

}  // namespace orrery::kv
