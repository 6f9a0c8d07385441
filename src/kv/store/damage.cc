// How a store finds and counts corrupt replicas (B58). Each replica then cares for itself (kv/replica/care.h).
#include <algorithm>
#include <utility>

#include "kv/store/store_impl.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"

namespace orrery::kv {

using storage::ColumnFamily;

// ---- Damaged replicas.

void StoreImpl::OnFitnessChanged(const Replica& replica, const Status& why) {
  DamagedReplica state;
  state.range = replica.range();
  state.replica = replica.id();
  state.health = replica.fitness().own();
  state.serves = replica.fitness().is_last();
  state.why = why.message();
  health_.NoteFitness(std::move(state));
}

// A compaction that has met damage does not say whose data it is: they are all read. It is tried again and again, but
// they are not read as often.
void StoreImpl::RunVerification(const runtime::Context& context) {
  uint64_t seen = 0;
  MonoTime next;
  Duration pause = KnobTime("store.file_check_pause_min");
  while (runtime_->scheduler().SleepFor(context, options_.queue_interval).ok()) {
    const uint64_t met = deps_.engine.DamageMet();
    if (met == seen || mono_clock().MonoNow() < next) continue;
    for (const auto& replica : replicas_.All()) {
      if (replica->initialised()) IgnoreError(Digest(replica->range()), "reading marks a corrupt replica");
      if (context.cancelled()) return;
    }
    const bool again = std::exchange(seen, met) != 0;
    if (again && health_.damaged_count() == 0 && deps_.on_damaged_file) deps_.on_damaged_file();
    next = mono_clock().MonoNow() + pause;
    pause = std::min(2 * pause, KnobTime("store.file_check_pause_max"));
  }
}

// ---- For operators.

// The first live voter's node counts a range.
RangeTrouble StoreImpl::CountTrouble() const {
  RangeTrouble trouble;
  if (!deps_.liveness) return trouble;
  const size_t wanted = deps_.placement ? deps_.placement->VotersWanted() : 0;
  std::map<NodeId, bool> live;  // asked once
  const auto lives = [&](NodeId node) {
    const auto [it, is_new] = live.try_emplace(node, false);
    if (is_new) it->second = node == options_.node || LifeOf(node).live;
    return it->second;
  };
  for (const auto& replica : replicas_.All()) {
    const auto descriptor = replica->descriptor();
    if (!descriptor || !descriptor->FindReplica(replica->id())) continue;
    NodeId first;
    size_t voters = 0;
    size_t sound = 0;
    size_t voting = 0;
    for (const ReplicaDescriptor& r : descriptor->replicas) {
      if (r.type != ReplicaType::kVoter) continue;
      ++voters;
      if (!lives(r.node)) continue;
      if (!first) first = r.node;
      const ReplicaHealth health =
          r.node == options_.node ? replica->fitness().own() : replica->fitness().Of(r.replica);
      sound += !MustBeReplaced(health);
      voting += health != ReplicaHealth::kLogLost;
    }
    if (first != options_.node) continue;
    trouble.under_replicated += sound < std::max(voters | 1, wanted);  // an even number lacks one (R10)
    trouble.unavailable += voting * 2 <= voters;
  }
  return trouble;
}

}  // namespace orrery::kv
