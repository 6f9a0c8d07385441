#include "kv/client/clock_survey.h"

#include <algorithm>

#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/keys.h"
#include "orrery/runtime/activity.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/scheduler.h"
#include "orrery/runtime/transport.h"

namespace orrery::kv {
namespace {

// Clocks that are synchronized differ by less than this, and a second round trip for it would be spent all the time.
constexpr Duration kLagMax = 1ms;

}  // namespace

struct ClockSurvey::Reading {
  Timestamp now;
  std::vector<NodeId> silent;  // as seen by the responding node
  Timestamp physical;          // zero from an older release
  MonoTime received;           // not sent
  template <class V>
  void Visit(V& v) {
    v(1, now);
    v(2, silent);
    v(3, physical);
  }

  // Whether the responding node's clock may still be below `ts` at `time`. Only its physical part advances by itself.
  bool MayBeBelow(Timestamp ts, MonoTime time) const {
    return now < ts && (physical.IsZero() ? now : physical).wall_ns + (time - received + kLagMax).count() < ts.wall_ns;
  }
};

bool ClockSurvey::IsAlone() {
  if (!deps_.peers) return false;
  const int64_t now = deps_.runtime.clock().MonoNow().ns;
  if (now >= is_alone_until_ns_) {
    const std::optional<RangeDescriptor> first = deps_.first_range();
    is_alone_ = first && first->replicas.size() == 1 && first->replicas[0].node == self_ && deps_.peers().empty();
    is_alone_until_ns_ = now + KnobTime("client.single_node_check_interval").count();
  }
  return is_alone_;
}

StatusOr<std::string> ClockSurvey::Serve(std::string_view request) {
  Reading reading;
  RETURN_IF_ERROR(wire::Decode(request, reading));
  IgnoreError(deps_.clock.Update(reading.now), "the response is valid without it");
  reading = {.now = deps_.clock.Peek(), .physical = {deps_.clock.PhysicalNowNs(), 0}};
  for (const PeerSilence& peer : deps_.peers()) {
    if (IsSilent(peer)) reading.silent.push_back(peer.node);
  }
  return wire::Encode(reading);
}

StatusOr<Timestamp> ClockSurvey::Advance(const runtime::Context& context, Scope scope) {
  if (planted_ == PlantedBug::kStaleSnapshots) return deps_.clock.Peek();
  const auto may_overtake = [](const PeerSilence& peer) { return peer.is_distant && peer.is_ahead; };
  if (scope == Scope::kRegion && std::ranges::any_of(deps_.peers(), may_overtake)) scope = Scope::kCluster;
  {
    const runtime::MutexLock lock(mutex_);
    Rounds& rounds = rounds_.at(size_t(scope));
    const uint64_t wanted = rounds.begun + 1;  // a round that is running may have read a clock too early
    while (rounds.is_running && rounds.succeeded < wanted) RETURN_IF_ERROR(ended_.Wait(context, mutex_));
    if (rounds.succeeded >= wanted) return rounds.snapshot;
    rounds.is_running = true;
    ++rounds.begun;
  }
  StatusOr<Timestamp> snapshot = RunRound(context, scope);
  const runtime::MutexLock lock(mutex_);
  Rounds& rounds = rounds_.at(size_t(scope));
  if (snapshot.ok()) {
    rounds.succeeded = rounds.begun;
    rounds.snapshot = *snapshot;
  }
  rounds.is_running = false;
  ended_.NotifyAll();
  return snapshot;
}

StatusOr<Timestamp> ClockSurvey::RunRound(const runtime::Context& context, Scope scope) {
  HybridClock& clock = deps_.clock;
  Timestamp snapshot = clock.Now();
  const Timestamp limit = clock.UncertaintyLimit(snapshot);
  const runtime::Context limited = context.WithTimeout(clock.max_offset());
  std::vector<NodeId> asked;
  std::set<NodeId> silent;
  bool leaves_region = false;
  for (const PeerSilence& peer : deps_.peers()) {
    // A commit on a distant range may be known in this region to its gateway alone.
    if (scope == Scope::kRegion ? peer.is_distant : !peer.has_store) continue;
    if (IsSilent(peer)) silent.insert(peer.node);
    else asked.push_back(peer.node);
    leaves_region = leaves_region || peer.is_distant;
  }
  if (leaves_region && context.activity() != nullptr) context.activity()->CountDistantRequest();
  const StatusOr<std::vector<Reading>> readings = Exchange(limited, asked, snapshot);
  const auto agrees = [&](const Reading& reading) { return std::ranges::includes(reading.silent, silent); };
  if (!readings.ok() || !std::ranges::all_of(*readings, agrees) ||
      !CannotCommit(limited, silent, powerless_.at(size_t(scope)))) {
    ORRERY_PROBE(context.runtime(), "client: a snapshot waits for the clock offset");
    const Duration left(limit.wall_ns - clock.PhysicalNowNs());
    RETURN_IF_ERROR(
        context.runtime().scheduler().SleepFor(context, std::clamp(left, Duration(0), 2 * clock.max_offset())));
    return clock.Peek();
  }
  for (const Reading& reading : *readings) snapshot.Forward(reading.now);
  // Isolation does not need this, but a node that lags would place later commits below the snapshot.
  const MonoTime now = context.runtime().clock().MonoNow();
  const auto lags = [&](const Reading& reading) { return reading.MayBeBelow(snapshot, now); };
  if (std::ranges::any_of(*readings, lags))
    IgnoreError(Exchange(limited, asked, snapshot), "isolation does not depend on it");
  return snapshot;
}

StatusOr<std::vector<ClockSurvey::Reading>> ClockSurvey::Exchange(const runtime::Context& context,
                                                                  const std::vector<NodeId>& nodes, Timestamp now) {
  std::vector<Reading> readings(nodes.size());
  const Reading own{.now = now};
  const auto ask = [&](const runtime::Context& task, size_t i) -> Status {
    RETURN_IF_ERROR(runtime::CallMessage(task.runtime().transport(), task, nodes[i], runtime::Method::kClockSurvey, own,
                                         readings[i]));
    readings[i].received = task.runtime().clock().MonoNow();
    return deps_.clock.Update(readings[i].now);
  };
  runtime::TaskGroup calls(context, "clock survey");
  for (size_t i = 1; i < nodes.size(); ++i)
    calls.Spawn({}, [&, i](const runtime::Context& task) { return ask(task, i); });
  const Status first = nodes.empty() ? OkStatus() : ask(context, 0);
  RETURN_IF_ERROR(calls.Join());
  RETURN_IF_ERROR(first);
  return readings;
}

// Nodes that no other node has heard can have committed only on a range of which they are the majority. They cannot
// gain one without ending their silence, so the answer is cached for less time than a new silence takes.
bool ClockSurvey::CannotCommit(const runtime::Context& context, const std::set<NodeId>& silent, Powerless& known) {
  if (silent.empty()) return true;
  const MonoTime now = context.runtime().clock().MonoNow();
  if (silent != known.nodes || now >= known.until) {
    const auto ranges = sender_.ListRanges(context, {std::string(kMinKey), std::string(kMaxKey)});
    const auto is_theirs = [&](const RangeDescriptor& range) {
      const auto is_silent = [&](const ReplicaDescriptor& replica) { return silent.contains(replica.node); };
      return size_t(std::ranges::count_if(range.replicas, is_silent)) * 2 > range.VoterCount();
    };
    if (!ranges.ok() || std::ranges::any_of(*ranges, is_theirs)) return false;
    known.nodes = silent;
  }
  known.until = now + kSilenceMax;
  return true;
}

}  // namespace orrery::kv
