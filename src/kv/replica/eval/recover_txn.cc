#include "kv/replica/eval/commands.h"

namespace orrery::kv::eval {

void DeclareLatches(LatchSet& latches, const RecoverTxnRequest& request) {
  latches.WriteRecord(request.txn);
  latches.ResolveLocksHere(request.locks, request.txn.min_ts);
}

// The locks that the request names have latches: they are resolved with the commit if they are here.
StatusOr<Response> Evaluate(Evaluation& e, const RecoverTxnRequest& request) {
  ASSIGN_OR_RETURN(auto record, ReadTxnRecord(e.reader, request.txn.anchor_key, request.txn.id));
  if (e.view.planted == PlantedBug::kActsOnOldStaging && record) {
    record->status = TxnStatus::kStaging;
    record->meta.write_ts = request.txn.write_ts;
  }
  const RecordMark mark = e.view.record_mark(request.txn.id);
  RecoverResult result = RecoverTxn(record, mark, request, LocksLeft::kSome);
  PushTxnResponse response{.pushee = result.txn, .waiters = {}};
  if (result.change.kind != RecordChange::Kind::kNone) e.local.recovered.push_back(result.txn);
  if (result.txn.status == TxnStatus::kCommitted && !request.locks.empty()) {
    ASSIGN_OR_RETURN(const LocksLeft left,
                     ResolveHere(e, result.txn.meta, result.txn.status, result.txn.ignored, request.locks));
    const bool changes = result.change.kind != RecordChange::Kind::kNone;
    if (changes && left == LocksLeft::kNone) result = RecoverTxn(record, mark, request, left);
    std::erase_if(response.pushee.lock_spans, [&](const Span& span) {
      return std::any_of(e.local.resolved.begin(), e.local.resolved.end(), [&](const ResolvedSpan& resolved) {
        return resolved.txn.id == request.txn.id && resolved.span == span;
      });
    });
  }
  StageRecordChange(e.overlay, request.txn, result.change);
  LeaveMark(e, request.txn, result.mark);
  return Response(std::move(response));
}

}  // namespace orrery::kv::eval
