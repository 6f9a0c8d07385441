#include "kv/replica/ready_loop/at_rest.h"

#include "orrery/base/ignore_error.h"

namespace orrery::kv {

// A request counts itself before it looks at the timestamp cache (ActiveRequest). So whoever is not counted here finds
// this read there, and writes above it.
std::optional<Closing> AtRest::EndWrites(Timestamp from, Timestamp to, CycleOutput& out) {
  const bool leads = group_.leads() && gate_.lease().is_owned();
  if (!leads || group_.applied().freeze || group_.is_stopped()) return std::nullopt;
  if (group_.applied().write_ts_max > from || group_.applied().MayHaveLocks()) return std::nullopt;
  if (!BindLaterLeaders(group_.soft_state().term, to, out)) return std::nullopt;
  const RangeDescriptor& descriptor = *group_.descriptor();
  const bool records_read = !Planted(host_, PlantedBug::kForgetsExports);
  // T3: a transfer, a split and a merge take the clock for the end of all reads.
  if (records_read) host_.clock().Forward(to);
  const StateLock lock(state_);
  if (records_read) sequencer_.reads(lock).AddRead(SpanRef(descriptor.start, descriptor.end), to, {});
  if (activity_.has_requests()) return std::nullopt;
  return Closing{{group_.range(), lock->applied.index, to}, group_.soft_state().term};
}

// A write chooses its timestamp under the mutex, at or above its latches, and holds them until it is applied.
std::optional<Closing> AtRest::Close(Timestamp to, CycleOutput& out) {
  if (!gate_.lease().is_owned() || group_.applied().freeze || group_.is_stopped()) return std::nullopt;
  Closing closing;
  if (BindLaterLeaders(group_.soft_state().term, to, out)) {
    closing.quiet_term = group_.soft_state().term;
  } else {
    if (!gate_.lease().IsValidAt(out.now)) return std::nullopt;
    const Timestamp promise{host_.clock().PhysicalNowNs(), 0};  // for the next round
    group_.raft()->SetReadPromise(promise);
    out.read_promise.Forward(promise);
    to = std::min(to, Timestamp{gate_.lease().promised_ns() - 1, 0});
  }
  const StateLock lock(state_);
  const Timestamp writing = sequencer_.concurrency(lock).OldestWrite(kMetaPrefix);
  if (writing.IsZero() || to.wall_ns <= 0) return std::nullopt;
  if (!Planted(host_, PlantedBug::kWritesBelowClosed)) sequencer_.reads(lock).Close(to);
  closing.closed = {group_.range(), lock->applied.index, std::min(to, writing.Prev())};
  return closing;
}

void AtRest::RequestPromise(const runtime::Context& context, Timestamp to) {
  IgnoreError(gate_.WaitForPromise(context.WithTimeout(Duration(0)), to), "it only requests the bound");
}

bool AtRest::BindLaterLeaders(RaftTerm term, Timestamp to, CycleOutput& out) {
  if (group_.is_stopped() || !group_.raft()) return false;
  const Timestamp promise = Planted(host_, PlantedBug::kForgetsExports) ? Timestamp() : to;
  if (!group_.raft()->PromiseWhileQuiet(term, promise)) return false;
  out.read_promise.Forward(promise);
  return true;
}

}  // namespace orrery::kv
