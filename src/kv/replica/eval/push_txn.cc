#include "kv/replica/eval/commands.h"
#include "orrery/kv/api/prepared.h"

namespace orrery::kv::eval {
namespace {

// The time by which heartbeats are judged (T22).
Timestamp HeartbeatClock(const RangeView& view) {
  return {view.now.wall_ns - (view.has_older_coordinators ? kAbandonedGraceOfOlderReleases.count() : 0), 0};
}

}  // namespace

void DeclareLatches(LatchSet& latches, const PushTxnRequest& request) { latches.WriteRecord(request.pushee); }

// The caller adds the waiters' edges, and waits when e.push_must_wait is set.
StatusOr<Response> Evaluate(Evaluation& e, const PushTxnRequest& request) {
  ASSIGN_OR_RETURN(auto record, ReadTxnRecord(e.reader, request.pushee.anchor_key, request.pushee.id));
  if (e.view.planted == PlantedBug::kPushEndsStaged && record && record->status == TxnStatus::kStaging) {
    record->status = TxnStatus::kPending;
  }
  // T40: the next leaseholder must be able to tell whom this one may have declared aborted. So the time is one that the
  // read promise covers, and evicted marks do not abort a transaction that is not abandoned.
  const Timestamp now = std::min(HeartbeatClock(e.view), e.read_ts);
  RecordMark mark = e.view.record_mark(request.pushee.id);
  if (request.pushee.priority == 0 && !IsAbandoned({.meta = request.pushee}, now))
    mark.low_water = std::min(mark.low_water, e.view.lease_start);
  PushTxnRequest push = request;
  if (e.push_outranks) {
    ORRERY_ASSERT(push.type == PushType::kTimestamp, "T40: no push aborts a live transaction of normal priority");
    push.pusher->priority = kPreparedPriority - 1;
  }
  const auto result = PushTxn(record, mark, push, now);
  e.push_must_wait = result.must_wait;
  if (result.must_recover) e.left_staged = result.pushee;
  PushTxnResponse response;
  response.pushee = result.pushee;
  const bool is_planted =
      e.view.planted == PlantedBug::kCommitsLateWrites || e.view.planted == PlantedBug::kAcceptsLateWrites;
  if (is_planted && !record) response.pushee.ignored.clear();
  if (result.must_wait || result.must_recover) return Response(std::move(response));
  StageRecordChange(e.overlay, request.pushee, result.change);
  LeaveMark(e, request.pushee, result.mark);
  if (result.change.kind != RecordChange::Kind::kNone || result.mark.kind != RecordMarkChange::Kind::kNone) {
    e.local.record = result.pushee;
  }
  return Response(std::move(response));
}

// As a query would be answered.
StatusOr<bool> IsAtWork(const storage::Reader& reader, const RangeView& view, const TxnMeta& txn) {
  if (!view.range->ContainsKey(txn.anchor_key)) return false;
  const PushTxnRequest query{.pushee = txn, .type = PushType::kQuery};
  ASSIGN_OR_RETURN(const auto record, ReadTxnRecord(reader, txn.anchor_key, txn.id));
  const PushResult result = PushTxn(record, view.record_mark(txn.id), query, HeartbeatClock(view));
  return result.pushee.status == TxnStatus::kPending;
}

}  // namespace orrery::kv::eval
