// Administration of ranges: each change of a descriptor is a transaction on its meta record, whose commit,
// on the range itself, carries the trigger (R2). A conditional put of the meta record lets one of two rivals
// win (R9).
#include <algorithm>

#include "absl/cleanup/cleanup.h"
#include "kv/replica/own_requests.h"
#include "kv/store/range_changer.h"
#include "kv/store/residence_rules.h"
#include "kv/store/rest_survey.h"
#include "kv/store/snapshot_transfer.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/kv/api/counter.h"
#include "orrery/kv/api/residence.h"

namespace orrery::kv {

using runtime::MutexLock;

namespace {

constexpr uint8_t kSnapshotIsolation = 1;  // kv::IsolationLevel::kRepeatableRead: conflicts are found by writes

}  // namespace

// A short transaction of the store itself: all its locks are on meta records.
class RangeChanger::AdminTxn {
 public:
  AdminTxn(PartHost& store, const ReplicaPtr& replica, const RangeDescriptor& range)
      : store_(store), replica_(replica), range_(range) {
    const uint64_t id[] = {store.runtime().random().Next(), store.runtime().random().Next()};
    txn_.meta.id.assign(reinterpret_cast<const char*>(id), sizeof(id));
    txn_.meta.epoch = 1;
    txn_.meta.sequence = 1;
    txn_.meta.anchor_key = range.start.empty() ? MetaKey(range.end) : range.start;
    txn_.meta.isolation = kSnapshotIsolation;
    txn_.read_ts = store.deps().clock.Now();
    txn_.meta.write_ts = txn_.meta.min_ts = txn_.read_ts;
    txn_.uncertainty_limit = store.deps().clock.UncertaintyLimit(txn_.read_ts);
    txn_.gateway = store.options().node;
  }

  // All of them, or the transaction is to be aborted.
  Status Put(const runtime::Context& context, std::vector<ConditionalPutRequest> puts) {
    BatchRequest batch = NewBatch();
    for (auto& put : puts) {
      locks_.push_back({put.key, ""});
      batch.requests.push_back(std::move(put));
    }
    const BatchResponse response = store_.deps().sender.Send(context, batch);
    RETURN_IF_ERROR(ErrorIn(response));
    if (response.txn) txn_.meta.write_ts.Forward(response.txn->meta.write_ts);
    ++txn_.meta.sequence;
    return OkStatus();
  }

  // Commits with the trigger that `end` carries, then tidies up. On an error nothing of it remains, unless the
  // outcome is ambiguous: then whoever meets the locks finds out.
  Status Commit(const runtime::Context& context, EndTxnRequest end) {
    const BatchResponse response = End(context, std::move(end));
    const Status status = ErrorIn(response);
    if (status.code() == Code::kAmbiguous) return status;
    if (!status.ok()) {
      Abort(context);
      return status;
    }
    if (response.txn) txn_.meta.write_ts = response.txn->meta.write_ts;
    // What cannot be tidied up now is left to whoever meets the locks, and to the queue: the record says what became of
    // the transaction. A record that is left would wake its range once more when it is long quiet.
    if (Resolve(context, TxnStatus::kCommitted).ok()) {
      (void)replica_->executor().EraseTxnRecord(context, {.meta = txn_.meta, .status = TxnStatus::kCommitted}).ok();
    }
    return OkStatus();
  }

  void Abort(const runtime::Context& context) {
    if (!End(context, {.outcome = TxnStatus::kAborted}).error) (void)Resolve(context, TxnStatus::kAborted).ok();
  }

 private:
  BatchRequest NewBatch() {
    BatchRequest batch{OwnHeader(store_)};
    batch.header.txn = txn_;
    return batch;
  }

  BatchResponse End(const runtime::Context& context, EndTxnRequest end) {
    end.lock_spans = locks_;
    BatchRequest batch = NewBatch();
    batch.header.range = range_.range;
    batch.header.generation = range_.generation;
    batch.requests.push_back(std::move(end));
    return replica_->Send(context, batch);
  }
  Status Resolve(const runtime::Context& context, TxnStatus status) {
    BatchRequest batch{OwnHeader(store_)};
    for (const Span& span : locks_) batch.requests.push_back(ResolveIntentRequest{span, txn_.meta, status, {}});
    return ErrorIn(store_.deps().sender.Send(context, batch));
  }

  PartHost& store_;
  const ReplicaPtr replica_;
  const RangeDescriptor range_;
  Transaction txn_;
  std::vector<Span> locks_;
};

Status RangeChanger::RunAdminTxn(const runtime::Context& context, const ReplicaPtr& replica,
                                 const RangeDescriptor& range, std::vector<ConditionalPutRequest> puts,
                                 EndTxnRequest end, const std::function<Status()>& prepare) {
  if (replica->applied_state().freeze) return AbortedError("the range is being merged");
  AdminTxn txn(store(), replica, range);
  Status status = txn.Put(context, std::move(puts));
  if (status.ok() && prepare) status = prepare();
  if (status.ok()) return txn.Commit(context, std::move(end));
  txn.Abort(context);
  return status;
}

bool RangeChanger::BeginChange(RangeId range) {
  MutexLock lock(mutex_);
  return changing_.insert(range.value()).second;
}
void RangeChanger::EndChange(RangeId range) {
  MutexLock lock(mutex_);
  const bool has_begun = changing_.erase(range.value()) != 0;
  ORRERY_ASSERT(has_begun, "R9: only the task that began a change ends it");
}

Status RangeChanger::RunAdmin(const runtime::Context& context, const ReplicaPtr& replica, const Request& only) {
  RETURN_IF_ERROR(replica->EnsureLease(context));
  if (!BeginChange(replica->range())) return AbortedError("another change of the range is under way");
  Status status;
  if (const auto* split = std::get_if<AdminSplitRequest>(&only)) {
    const Boundary boundary = split->is_mergeable ? Boundary::kMergeable : Boundary::kPinned;
    status = AdminSplit(context, replica, split->split_key, boundary);
  } else if (const auto* move = std::get_if<AdminTransferLeaseRequest>(&only)) {
    status = AdminTransferLease(context, replica, move->target,
                                move->for_company != 0 ? LeaseMove::kPutOff : LeaseMove::kRequired);
  } else {
    status = AdminChangeReplicas(context, replica, std::get<AdminChangeReplicasRequest>(only));
  }
  EndChange(replica->range());
  return status;
}

StatusOr<RangeId> RangeChanger::AllocateRangeId(const runtime::Context& context) {
  const std::string key = ClusterKey(kNextRangeId);
  for (int i = 0; i < Knob<int>("store.range_change_attempts_max"); ++i) {
    {
      MutexLock lock(mutex_);
      if (range_ids_next_ < range_ids_end_) return RangeId(range_ids_next_++);
    }
    ASSIGN_OR_RETURN(const auto counter,
                     SendOne<GetResponse>(context, deps().sender, {.now = deps().clock.Peek()}, GetRequest{key}));
    ASSIGN_OR_RETURN(const uint64_t last, DecodeCounter(counter.value));
    const ConditionalPutRequest put{key, EncodeCounter(last + Knob("store.range_ids_allocated")), counter.value};
    const Status written = ErrorIn(deps().sender.Send(context, {{.now = deps().clock.Peek()}, {put}}));
    if (written.ok()) {
      MutexLock lock(mutex_);
      range_ids_next_ = last + 2;
      range_ids_end_ = last + Knob("store.range_ids_allocated") + 1;
      return RangeId(last + 1);
    }
    if (!GetError<ConditionFailedError>(written)) return written;
  }
  return AbortedError("the counter of range ids is contended");
}

Status RangeChanger::AdminSplit(const runtime::Context& context, const ReplicaPtr& replica, const std::string& key,
                                Boundary boundary) {
  const auto descriptor = replica->descriptor();
  if (descriptor->start == key) {
    return boundary == Boundary::kPinned ? replica->SetBoundary(context, boundary) : OkStatus();
  }
  if (!descriptor->ContainsKey(key)) return ToStatus(KvError{RangeKeyMismatchError{{*descriptor}}, std::nullopt});
  if (std::string_view(key) < kTableDataStart) return InvalidArgumentError("the first range is never split");
  // The range of the anchor answers for the whole index when the archive asks what has changed.
  if (IsColdKey(key)) return InvalidArgumentError("rows in cold storage cannot be split into ranges");
  if (ResidenceOfData(key) && !IsResidenceBorder(key))
    RETURN_IF_ERROR(AwaitResidencyOfOnlyVoter(context, deps().placement, *descriptor));
  RETURN_IF_ERROR(CheckResidenceMaySplit(deps().placement, *descriptor, key));
  if (!descriptor->IsSettled()) return AbortedError("the range is changing its replicas");
  ASSIGN_OR_RETURN(const RangeId id, AllocateRangeId(context));
  SplitTrigger split{*descriptor, *descriptor};
  split.left.end = key;
  split.left.generation = descriptor->generation.Next();
  split.right.range = id;
  split.right.start = key;
  split.right.generation = split.left.generation;
  split.mergeable =
      boundary == Boundary::kMergeable && store().HasFeature(Feature::kRangeMerges) && !IsResidenceBorder(key);
  return RunAdminTxn(context, replica, *descriptor,
                     {{MetaKey(descriptor->end), wire::Encode(split.right), wire::Encode(*descriptor)},
                      {MetaKey(key), wire::Encode(split.left), std::nullopt}},
                     {.split = split});
}

Status RangeChanger::AdminTransferLease(const runtime::Context& context, const ReplicaPtr& replica, NodeId target,
                                        LeaseMove move) {
  if (target == options().node) return OkStatus();
  struct Begun {
    Status status;
  };
  // Shared: if the store stops, this ends before the action, or there is none any more.
  const auto begun = std::make_shared<runtime::OneShot<Begun>>();
  replica->Post([begun, target, move](Replica& self, CycleOutput& out) {
    begun->Set({self.range_lease().TransferLeadershipTo(target, move, out.now)});
  });
  replica->inbox().Schedule(ReplicaInbox::Urgency::kNow);
  ASSIGN_OR_RETURN(const Begun result, begun->Take(context));
  RETURN_IF_ERROR(result.status);
  // Nobody needs to know how it ends, and so many can be under way at once.
  if (move == LeaseMove::kPutOff) return OkStatus();
  const MonoTime limit = Now() + 3 * options().election_timeout;
  while (Now() < limit) {
    const auto raft = replica->raft_status();
    if (raft.role != raft::Role::kLeader && raft.leader) return OkStatus();
    RETURN_IF_ERROR(Sleep(context, 10ms));
  }
  return AbortedError("the lease could not be moved");
}

Status RangeChanger::ChangeDescriptor(const runtime::Context& context, const ReplicaPtr& replica,
                                      const RangeDescriptor& from, const RangeDescriptor& to) {
  Status status;
  for (int i = 0; i < Knob<int>("store.range_change_attempts_max"); ++i) {
    if (!replica->EnsureLease(context).ok()) return AbortedError("the lease has moved");
    status = RunAdminTxn(context.WithTimeout(KnobTime("store.catch_up_timeout")), replica, from,
                         {{MetaKey(from.end), wire::Encode(to), wire::Encode(from)}},
                         {.change_replicas = ChangeReplicasTrigger{to}});
    if (GetError<ConditionFailedError>(status)) return AbortedError("the range was changed meanwhile");
    if (status.ok() || status.code() == Code::kAmbiguous || replica->applied_state().freeze) return status;
    // A change of membership has its times: the former one applied, the read promise handed on (B7, B29).
    RETURN_IF_ERROR(Sleep(context, KnobTime("store.range_change_pause")));
  }
  return status;
}

Status RangeChanger::WaitForCaughtUp(const runtime::Context& context, const ReplicaPtr& replica, ReplicaId learner) {
  for (MonoTime progress = Now(); Now() < progress + KnobTime("store.catch_up_timeout");) {
    progress = std::max(progress, snapshots_.LastProgress(replica->range(), learner));
    if (!replica->EnsureLease(context).ok()) return AbortedError("the lease has moved");
    const auto range = replica->descriptor();
    const ReplicaDescriptor* const added = range->FindReplica(learner);
    if (!added || (deps().liveness && !store().LifeOf(added->node).live))
      return AbortedError("the new replica is down");
    const auto status = replica->raft_status();
    for (const auto& peer : status.peers) {
      const bool close = peer.match.value() + 64 >= status.commit.value();
      if (peer.id == learner && peer.state == raft::ProgressState::kReplicate && close) return OkStatus();
    }
    RETURN_IF_ERROR(Sleep(context, KnobTime("store.range_change_pause") / 2));
  }
  return AbortedError("the new replica did not catch up in time");
}

namespace {

void SetType(RangeDescriptor& descriptor, NodeId node, ReplicaType from, ReplicaType to) {
  for (auto& replica : descriptor.replicas) {
    if (replica.node == node && replica.type == from) replica.type = to;
  }
}

}  // namespace

// R10: learner, RaftSnapshot, promotion; all voters change in one joint change; B9: demotion before removal.
// After a failure, the queue removes the learners that are left over.
Status RangeChanger::AdminChangeReplicas(const runtime::Context& context, const ReplicaPtr& replica,
                                         const AdminChangeReplicasRequest& request,
                                         std::optional<ReplicaDescriptor> second) {
  ++changes_under_way_;
  const absl::Cleanup counted = [this] { --changes_under_way_; };
  RangeDescriptor now = *replica->descriptor();
  if (request.expected_generation && request.expected_generation != now.generation) {
    return AbortedError("the range was changed meanwhile");
  }
  std::vector<ReplicaDescriptor> added, removed;
  if (request.add) added.push_back(*request.add);
  if (request.remove) removed.push_back(*request.remove);
  if (second) (request.add ? added : removed).push_back(*second);
  for (const ReplicaDescriptor& one : added) RETURN_IF_ERROR(CheckMayAddReplica(deps().placement, now, one.node));
  for (const ReplicaDescriptor& victim : removed) {
    const auto* found = now.FindNode(victim.node);
    if (!found) return InvalidArgumentError("the range has no replica on the node to remove");
    if (found->replica == replica->id()) return FailedPreconditionError("move the lease before the replica");
  }
  RangeDescriptor next = now;
  const auto apply = [&] {
    if (next == now) return OkStatus();
    next.generation = now.generation.Next();
    return ChangeDescriptor(context, replica, std::exchange(now, next), next);
  };
  for (const ReplicaDescriptor& one : added) {
    if (now.FindNode(one.node)) return InvalidArgumentError("R11: the node has a replica of the range");
    const ReplicaId learner = std::exchange(next.next_replica, next.next_replica.Next());
    const ReplicaType type = one.type == ReplicaType::kNonVoter ? ReplicaType::kNonVoter : ReplicaType::kLearner;
    next.replicas.push_back({one.node, one.store, learner, type});
    RETURN_IF_ERROR(apply());
    RETURN_IF_ERROR(WaitForCaughtUp(context, replica, learner));
    if (type == ReplicaType::kNonVoter) return OkStatus();
  }
  for (const ReplicaDescriptor& one : added) SetType(next, one.node, ReplicaType::kLearner, ReplicaType::kVoter);
  for (const ReplicaDescriptor& one : removed) SetType(next, one.node, ReplicaType::kVoter, ReplicaType::kLearner);
  RETURN_IF_ERROR(apply());
  for (const ReplicaDescriptor& victim : removed) {
    std::erase_if(next.replicas, [&](const auto& r) { return r.node == victim.node; });
    const Status applied = apply();
    rest_survey_.AnnounceRemoval(context, now.range, victim.node);  // an error may hide a commit
    RETURN_IF_ERROR(applied);
  }
  return OkStatus();
}

}  // namespace orrery::kv
