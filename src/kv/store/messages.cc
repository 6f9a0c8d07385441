// Raft messages between stores: those of all ranges for one peer travel together.
#include <algorithm>

#include "kv/store/store_impl.h"
#include "orrery/base/knobs.h"
#include "orrery/runtime/probe.h"

namespace orrery::kv {

using runtime::MutexLock;
using storage::ColumnFamily;

// In simulation one range is not heard for a while although the others are: else all lose their leaders together.
void StoreImpl::LoseOneRange(RaftMessageBatch& batch) {
  const MonoTime now = mono_clock().MonoNow();
  if (!batch.messages.empty() && runtime_->probes().Buggify("store: one range is not heard", 2)) {
    unheard_ = batch.messages[runtime_->random().Below(batch.messages.size())].range;
    unheard_until_ = now + KnobTime("store.unheard_leader_pause");
  }
  if (now < unheard_until_) std::erase_if(batch.messages, [this](const auto& m) { return m.range == unheard_; });
}

void StoreImpl::SendMessages(NodeId to, RaftMessageBatch batch) {
  if (runtime_->probes().enabled()) LoseOneRange(batch);
  if (!batch.empty()) spare_appends_.Send(to, std::move(batch), mono_clock().MonoNow());
}

void StoreImpl::Transmit(NodeId to, RaftMessageBatch batch) {
  batch.incarnation_mark = options_.incarnation_mark;
  batch.pressure = admission_.own_pressure();
  constexpr size_t kUsualBytes = 2048;  // of a few commits
  std::string bytes;
  bytes.reserve(kUsualBytes);
  wire::EncodeTo(batch, bytes);
  runtime_->transport().Send(to, runtime::Method::kRaftMessages, std::move(bytes));
}

BatchResponse StoreImpl::Call(const runtime::Context& context, NodeId node, const BatchRequest& request) {
  BatchResponse response;
  const Status status =
      runtime::CallMessage(runtime_->transport(), context, node, runtime::Method::kKvBatch, request, response);
  if (!status.ok()) return {.error = FromStatus(status)};
  return response;
}

void StoreImpl::HandleRaftMessages(const runtime::Context&, NodeId from, std::string_view message) {
  RaftMessageBatch batch;
  if (!driver_ || !wire::Decode(message, batch).ok()) return;  // as if it had been lost
  if (deps_.is_current && !deps_.is_current(from, batch.incarnation_mark)) return;
  spare_appends_.Hear(from, batch.messages, mono_clock().MonoNow());
  siblings_.HearOfLogs(*driver_, from, batch);
  rest_survey_.Hear(from, batch);
  closed_.Hear(batch);
  admission_.Hear(from, batch.pressure);
  for (auto& envelope : batch.messages) {
    if (envelope.to.store != options_.store || envelope.from.node != from) continue;
    if (envelope.message.to != envelope.to.replica || envelope.message.from != envelope.from.replica) continue;
    if (envelope.message.type == raft::MessageType::kSnap) continue;  // comes with its data (snapshot.cc)
    const ReplicaPtr replica = Find(envelope.range);
    if (replica) {
      if (replica->id() != envelope.to.replica) {
        NoteSuperseded(replica, envelope.to.replica);
        continue;
      }
      replica->inbox().PostMessage(std::move(envelope));
      driver_->Enqueue(replica);
      continue;
    }
    RunInCycle([this, envelope = std::move(envelope)](CycleOutput& out) mutable {
      if (const auto made = MakeUninitialised(envelope, out)) {
        made->inbox().PostMessage(std::move(envelope));
        driver_->Enqueue(made);
      }
    });
  }
  driver_->Nudge();
}

// A store has one replica of a range (R11): who speaks to a younger one knows that this one is removed, and it keeps the
// younger one out as long as it is here. One with data asks the meta record before it goes (R12). One without has no
// descriptor to ask by, and nothing to lose; the next message finds its place empty.
void StoreImpl::NoteSuperseded(const ReplicaPtr& replica, ReplicaId younger) {
  if (younger < replica->id()) return;  // a late message
  if (replica->initialised()) return replica_gc_.Suspect(replica->range());
  RunInCycle([this, replica, younger](CycleOutput& out) {
    if (!replica->initialised()) Bury(replica, younger, out.log, out);
  });
}

StatusOr<bool> StoreImpl::IsBuried(RangeId range, ReplicaId replica) const {
  TombstoneRecord tombstone;
  ASSIGN_OR_RETURN(const bool found,
                   ReadRecord(deps_.engine, ColumnFamily::kState, local_keys::Tombstone(range), tombstone));
  return found && replica < tombstone.next_replica;
}

// Whether each range of the store has a live and sound majority on other nodes.
static bool IsStoreDispensable(StoreImpl& store) {
  return std::ranges::all_of(store.replicas().All(), [&](const ReplicaPtr& replica) {
    const auto range = replica->descriptor();
    const auto serves = [&](const ReplicaDescriptor& other) {
      return other.replica != replica->id() && other.is_settled() && store.LifeOf(other.node).live &&
             !MustBeReplaced(replica->fitness().Of(other.replica));
    };
    return !range || 2 * std::ranges::count_if(range->replicas, serves) >
                         std::ranges::count_if(range->replicas, &ReplicaDescriptor::votes);
  });
}

ReplicaPtr StoreImpl::MakeUninitialised(const RaftEnvelope& envelope, CycleOutput& out) {
  if (const auto existing = Find(envelope.range)) {
    return existing->id() == envelope.to.replica ? existing : nullptr;
  }
  const auto buried = IsBuried(envelope.range, envelope.to.replica);
  if (buried.ok() && *buried) return nullptr;
  if (health_.KeepsFailing(envelope.range) && IsStoreDispensable(*this)) {  // B58: an empty store is needed, as below
    OnUnknownCommand(DataLossError("each new replica of range " + ToString(envelope.range) + " is unreadable"));
    return nullptr;
  }
  auto replica = std::make_shared<Replica>(*this, envelope.range, envelope.to.replica);
  const Status loaded = buried.ok() ? replica->Load(raft::StartMode::kFresh, initial_read_promise_) : buried.status();
  // B58: all ranges share the files of these records, and no compaction passes a corrupt block, so the store can never
  // take this replica. The node stops, as for a command that it cannot apply, and rejoins with an empty store.
  if (loaded.code() == Code::kDataLoss && IsStoreDispensable(*this))
    OnUnknownCommand(loaded.Annotate("creating a replica of range " + ToString(envelope.range)));
  if (!loaded.ok()) return nullptr;
  // In the log of the same store before any vote of this replica: durable no later than that.
  PutRecord(out.log, ColumnFamily::kState, local_keys::LocalReplica(envelope.range),
            LocalReplicaRecord{envelope.to.replica});
  replicas_.Insert(replica);
  return replica;
}

}  // namespace orrery::kv
