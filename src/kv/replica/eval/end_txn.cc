#include <algorithm>
#include <set>
#include <string_view>

#include "kv/replica/eval/commands.h"
#include "orrery/kv/api/residence.h"

namespace orrery::kv::eval {
namespace {

// R2: the trigger leads from the range's present descriptor to its successor.
Status CheckTriggers(const RangeDescriptor& now, const EndTxnRequest& request) {
  if (request.split) {
    const auto& [left, right, mergeable] = *request.split;
    const bool fits = left.range == now.range && left.start == now.start && left.end == right.start &&
                      right.end == now.end && left.generation == now.generation.Next() &&
                      left.replicas == now.replicas;
    if (!fits) return FailedPreconditionError("the range has changed since its split was planned");
  }
  if (request.merge && (request.merge->merged.range != now.range || request.merge->left_generation != now.generation)) {
    return FailedPreconditionError("the range has changed since its merge was planned");
  }
  if (request.change_replicas) {
    const auto& next = request.change_replicas->descriptor;
    const bool fits = next.range == now.range && next.start == now.start && next.end == now.end &&
                      next.generation == now.generation.Next();
    if (!fits) return FailedPreconditionError("the range has changed since its change of replicas was planned");
  }
  return OkStatus();
}

struct Halve {
  void operator()(int, int64_t& n) const { n /= 2; }
};

Status RunTriggers(Evaluation& e, const EndTxnRequest& request) {
  if (request.split) {
    const RangeDescriptor& right = request.split->right;
    storage::MvccStats half = e.view.stats();
    Halve halve;
    half.Visit(halve);
    ASSIGN_OR_RETURN(e.right_stats, Count(e, {right.start, right.end}, half));
    e.split = request.split;
  }
  e.merge = request.merge.get();
  e.change_replicas = request.change_replicas;
  return OkStatus();
}

// What the planted bugs of a commit make it believe.
void PlantIn(const Evaluation& e, std::optional<TxnRecord>& record, RecordMark& mark, Transaction& txn) {
  if (e.view.planted == PlantedBug::kCommitsAboveReads) {
    txn.read_ts = Timestamp::Max();
  } else if (e.view.planted == PlantedBug::kCommitIgnoresPush) {
    mark.pushed_to = {};
    if (record && record->status == TxnStatus::kPending) record->meta.write_ts = txn.meta.write_ts;
  }
}

// Its coordinator wants to know what became of a commit.
void RememberOutcome(const Evaluation& e, const Transaction& txn, RecordMark& mark) {
  const bool is_known = mark.outcome != TxnStatus::kPending || CanCreateRecord(txn.meta, mark);
  if (!is_known && e.view.remember) e.view.remember(txn, mark);
}

// T14. What stands on this range was written by this very command, or before: the others are the proof.
StatusOr<Response> Stage(Evaluation& e, const EndTxnRequest& request, const std::optional<TxnRecord>& record) {
  Transaction txn = *e.header.txn;
  txn.meta = *e.txn;
  EndTxnRequest elsewhere{.outcome = request.outcome, .lock_spans = request.lock_spans, .deadline = request.deadline};
  std::set<std::string_view> here;
  for (const AcquiredLock& lock : e.local.acquired) {
    if (lock.durability == LockDurability::kReplicated) here.insert(lock.key);
  }
  for (const StagedWrite& write : request.staged) {
    const ResidenceId residence = ResidenceOfData(write.key);
    if (residence && residence != ResidenceAround(e.txn->anchor_key))
      return InvalidArgumentError("R17: a staged record names a key of another residence");
    if (!here.contains(write.key)) elsewhere.staged.push_back(write);
  }
  const EndTxnResult result = StageTxn(record, e.view.record_mark(e.txn->id), txn, elsewhere, e.view.now);
  if (result.error) return ToStatus(*result.error);
  StageRecordChange(e.overlay, *e.txn, result.change);
  txn.status = result.status;
  txn.meta.write_ts.Forward(result.change.record.meta.write_ts);
  e.txn_out = std::move(txn);
  return Response(EndTxnResponse{.commit_ts = result.commit_ts, .is_staged = result.status == TxnStatus::kStaging});
}

}  // namespace

void DeclareLatches(LatchSet& latches, const EndTxnRequest& request) {
  const TxnMeta* txn = latches.txn();
  if (txn == nullptr) return;
  const bool resolves = !latches.ends_in_one_phase() && request.outcome != TxnStatus::kStaging;
  if (!resolves) return latches.WriteRecord(*txn, LatchSet::Isolated::kByOthers);
  latches.WriteRecord(*txn);
  latches.ResolveLocksHere(request.lock_spans, txn->min_ts);
  if (request.split || request.merge) latches.WriteWholeRange();
}

StatusOr<Response> Evaluate(Evaluation& e, const EndTxnRequest& request) {
  if (!e.txn) return InvalidArgumentError("the end of a transaction needs a transaction");
  ASSIGN_OR_RETURN(auto record, ReadTxnRecord(e.reader, e.txn->anchor_key, e.txn->id));
  if (request.outcome == TxnStatus::kStaging) return Stage(e, request, record);
  RecordMark mark = e.view.record_mark(e.txn->id);
  Transaction txn = *e.header.txn;
  txn.meta = *e.txn;
  if (e.view.planted != PlantedBug::kNone) PlantIn(e, record, mark, txn);
  if (request.outcome == TxnStatus::kAborted && !record) RememberOutcome(e, txn, mark);
  EndTxnResult result = EndTxn(record, mark, txn, request, e.one_phase ? LocksLeft::kNone : LocksLeft::kSome);
  if (result.error) return ToStatus(*result.error);
  if (result.status == TxnStatus::kCommitted) RETURN_IF_ERROR(CheckTriggers(*e.view.range, request));
  bool all_resolved = e.one_phase;
  if (!e.one_phase) {
    const Timestamp ts = result.status == TxnStatus::kCommitted ? result.commit_ts : e.txn->write_ts;
    TxnMeta meta = *e.txn;
    meta.write_ts = ts;
    ASSIGN_OR_RETURN(const LocksLeft left,
                     ResolveHere(e, meta, result.status, e.header.txn->ignored, request.lock_spans));
    all_resolved = left == LocksLeft::kNone;
    if (all_resolved) result = EndTxn(record, mark, txn, request, left);
  } else if (result.status != TxnStatus::kCommitted || result.commit_ts != e.txn->write_ts) {
    // Somebody pushed the record to be: the versions stand at another timestamp by now.
    e.one_phase_failed = true;
    return AbortedError("one-phase commit is not possible");
  }
  StageRecordChange(e.overlay, *e.txn, result.change);
  LeaveMark(e, *e.txn, result.mark);
  if (result.status == TxnStatus::kCommitted) RETURN_IF_ERROR(RunTriggers(e, request));
  txn.read_ts = e.header.txn->read_ts;
  txn.status = result.status;
  if (result.status == TxnStatus::kCommitted) txn.meta.write_ts = result.commit_ts;
  e.local.record = TxnRecord{txn.meta, txn.status, e.view.now, request.lock_spans, txn.ignored};
  e.txn_out = std::move(txn);
  EndTxnResponse response;
  response.commit_ts = result.commit_ts;
  response.one_phase = e.one_phase;
  response.all_resolved = all_resolved;
  return Response(std::move(response));
}

}  // namespace orrery::kv::eval
