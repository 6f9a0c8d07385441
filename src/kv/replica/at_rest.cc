#include "kv/replica/at_rest.h"

#include "orrery/base/ignore_error.h"

namespace orrery::kv {

// A request counts itself before it looks at the timestamp cache (ActiveRequest). So whoever is not counted here finds
// this read there, and writes above it.
std::optional<Closing> Replica::AtRest::EndWrites(Timestamp from, Timestamp to, CycleOutput& out) {
  Replica& range = replica_;
  const bool leads = range.group_.leads() && range.gate_.lease().is_owned();
  if (!leads || range.group_.applied().freeze || range.group_.is_stopped()) return std::nullopt;
  if (range.group_.applied().write_ts_max > from || range.group_.applied().stats.lock_count != 0) return std::nullopt;
  if (!BindLaterLeaders(range.group_.soft_state().term, to, out)) return std::nullopt;
  const RangeDescriptor& descriptor = *range.group_.descriptor();
  const StateLock lock(range.state_);
  if (!Planted(range.host_, PlantedBug::kForgetsExports))
    range.sequencer_.reads(lock).AddRead(SpanRef(descriptor.start, descriptor.end), to, {});
  if (range.activity_.has_requests()) return std::nullopt;
  return Closing{{range.range_, lock->applied.index, to}, range.group_.soft_state().term};
}

// A write chooses its timestamp under the mutex, at or above its latches, and holds them until it is applied.
std::optional<Closing> Replica::AtRest::Close(Timestamp to, CycleOutput& out) {
  Replica& range = replica_;
  if (!range.gate_.lease().is_owned() || range.group_.applied().freeze || range.group_.is_stopped())
    return std::nullopt;
  Closing closing;
  if (BindLaterLeaders(range.group_.soft_state().term, to, out)) {
    closing.quiet_term = range.group_.soft_state().term;
  } else {
    if (!range.gate_.lease().IsValidAt(out.now)) return std::nullopt;
    const Timestamp promise{range.host_.clock().PhysicalNowNs(), 0};  // for the next round
    range.group_.raft()->SetReadPromise(promise);
    out.read_promise.Forward(promise);
    to = std::min(to, Timestamp{range.gate_.lease().promised_ns() - 1, 0});
  }
  const StateLock lock(range.state_);
  const Timestamp writing = range.sequencer_.concurrency(lock).OldestWrite(kMetaPrefix);
  if (writing.IsZero() || to.wall_ns <= 0) return std::nullopt;
  if (!Planted(range.host_, PlantedBug::kWritesBelowClosed)) range.sequencer_.reads(lock).Close(to);
  closing.closed = {range.range_, lock->applied.index, std::min(to, writing.Prev())};
  return closing;
}

void Replica::AtRest::RequestPromise(const runtime::Context& context, Timestamp to) {
  IgnoreError(replica_.gate_.WaitForPromise(context.WithTimeout(Duration(0)), to), "it only requests the bound");
}

bool Replica::AtRest::BindLaterLeaders(RaftTerm term, Timestamp to, CycleOutput& out) {
  if (replica_.group_.is_stopped() || !replica_.group_.raft()) return false;
  const Timestamp promise = Planted(replica_.host_, PlantedBug::kForgetsExports) ? Timestamp() : to;
  if (!replica_.group_.raft()->PromiseWhileQuiet(term, promise)) return false;
  out.read_promise.Forward(promise);
  return true;
}

}  // namespace orrery::kv
