#include "kv/replica/eval/commands.h"

namespace orrery::kv::eval {

void DeclareLatches(LatchSet& latches, const HeartbeatTxnRequest&) {
  if (latches.txn() != nullptr) latches.WriteRecord(*latches.txn());
}

StatusOr<Response> Evaluate(Evaluation& e, const HeartbeatTxnRequest& request) {
  if (!e.txn) return InvalidArgumentError("a heartbeat needs a transaction");
  ASSIGN_OR_RETURN(const auto record, ReadTxnRecord(e.reader, e.txn->anchor_key, e.txn->id));
  Transaction txn = *e.header.txn;
  txn.meta = *e.txn;
  const RecordMark mark = e.view.record_mark(e.txn->id);
  const auto result = request.withdraws == 0 ? HeartbeatTxn(record, mark, txn, e.view.now)
                                             : WithdrawCommit(record, mark, txn, request.withdraws, e.view.now);
  if (result.error) return ToStatus(*result.error);
  StageRecordChange(e.overlay, *e.txn, result.change);
  txn.status = result.record.status;
  txn.meta.write_ts.Forward(result.record.meta.write_ts);
  e.txn_out = std::move(txn);
  return Response(EmptyResponse{});
}

}  // namespace orrery::kv::eval
