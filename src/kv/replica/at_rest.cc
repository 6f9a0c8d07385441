#include "kv/replica/at_rest.h"

namespace orrery::kv {

using runtime::MutexLock;

// A request counts itself before it looks at the timestamp cache (ActiveRequest). So whoever is not counted here finds
// this read there, and writes above it.
std::optional<RaftTerm> Replica::AtRest::EndWrites(Timestamp from, Timestamp to, CycleOutput& out) {
  Replica& range = replica_;
  const bool leads = range.soft_state_.role == raft::Role::kLeader && range.owns_lease_.load();
  if (!leads || range.state_.freeze || range.dead_ || range.quarantined_) return std::nullopt;
  if (range.state_.write_ts_max > from || range.state_.stats.lock_count != 0) return std::nullopt;
  if (!BindLaterLeaders(range.soft_state_.term, to, out)) return std::nullopt;
  const RangeDescriptor& descriptor = *range.current_descriptor_;
  MutexLock lock(range.mutex_);
  if (!range.Planted(PlantedBug::kForgetsExports))
    range.reads_.AddRead(SpanRef(descriptor.start, descriptor.end), to, {});
  if (range.requests_active_.load() > 0) return std::nullopt;
  return range.soft_state_.term;
}

bool Replica::AtRest::BindLaterLeaders(RaftTerm term, Timestamp to, CycleOutput& out) {
  if (replica_.dead_ || replica_.quarantined_ || !replica_.raft_) return false;
  const Timestamp promise = replica_.Planted(PlantedBug::kForgetsExports) ? Timestamp() : to;
  if (!replica_.raft_->PromiseWhileQuiet(term, promise)) return false;
  out.read_promise.Forward(promise);
  return true;
}

}  // namespace orrery::kv
