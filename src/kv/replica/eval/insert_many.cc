#include <algorithm>
#include <span>
#include <vector>

#include "kv/replica/eval/commands.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/change_block.h"
#include "orrery/storage/mvcc/backfill.h"
#include "orrery/storage/mvcc/write_many.h"

namespace orrery::kv::eval {

namespace {

// Checks that the span, which is what was latched, holds all the rows, and reserves memory for their effects. The
// estimate is rather too large, because memory that is never touched costs nothing.
Status BeginBlock(Evaluation& e, const Span& span, const KvBlock& rows) {
  std::string_view last;
  auto row = rows.Begin();
  for (bool first = true; row.Next(); first = false) {
    if (first && row.key() < span.start) return InvalidArgumentError("rows to insert lie before their span");
    last = row.key();
  }
  if (!rows.empty() && last >= span.end) return InvalidArgumentError("rows to insert lie behind their span");
  constexpr size_t kVersionBytes = 40;
  constexpr size_t kIntentBytes = 96;
  const size_t key_bytes = std::min(span.end.size(), rows.bytes() / (rows.count() + 1));
  size_t of_intent = 0;
  if (e.txn && !e.one_phase)
    of_intent = key_bytes + (e.view.abbreviates_locks ? 0 : kIntentBytes + e.txn->anchor_key.size());
  e.overlay.ReserveFor(std::min<size_t>(rows.bytes() + rows.count() * (kVersionBytes + of_intent), size_t{64} << 20));
  return OkStatus();
}

LockStrength IntentOfInsertion(std::string_view) { return LockStrength::kIntent; }
LockStrength IntentOfChange(std::string_view change) { return DecodeBlockChange(change).intent(); }

Status PutAll(Evaluation& e, const InsertManyRequest& request) {
  for (auto row = request.rows.Begin(); row.Next();) {
    ASSIGN_OR_RETURN(const auto result, storage::MvccPut(e.overlay, row.key(), e.txn ? e.read_ts : e.write_ts, row.value(),
                                                         e.WriteOptions()));
    e.NoteWritten(result, std::string(row.key()));
  }
  return OkStatus();
}

bool TracksLocks(const Evaluation& e, const Span& span) {
  return !e.view.tracks_locks_in || e.view.tracks_locks_in(span);
}

Status WriteChange(Evaluation& e, const storage::MvccManyWrite& write) {
  const storage::MvccWriteOptions options = e.WriteOptions(write.strength);
  ASSIGN_OR_RETURN(const auto result, write.value
                                          ? storage::MvccPut(e.overlay, write.key, write.read_ts, *write.value, options)
                                          : storage::MvccDelete(e.overlay, write.key, write.read_ts, options));
  e.NoteWritten(result, write.key, write.strength);
  return OkStatus();
}

}  // namespace

void DeclareLatches(LatchSet& latches, const ChangeManyRequest& request) {
  latches.WriteBlock(request.Keys(), request.rows, IntentOfChange);
}

// Keys are written in one pass up to the next that has a lock or a newer version. Where those are frequent, ever more
// are written singly before the next attempt, which costs two iterators.
StatusOr<Response> Evaluate(Evaluation& e, const ChangeManyRequest& request) {
  RETURN_IF_ERROR(BeginBlock(e, request.span, request.rows));
  if (!e.txn || e.one_phase) return InvalidArgumentError("a block of changes leaves intents");
  std::vector<storage::MvccManyWrite> writes;
  writes.reserve(std::min<size_t>(request.rows.count(), request.rows.bytes()));
  const Timestamp read_ts = e.written_over({});
  for (auto pair = request.rows.Begin(); pair.Next();) {
    if (!writes.empty() && pair.key() <= writes.back().key) break;
    const BlockChange change = DecodeBlockChange(pair.value());
    writes.push_back({pair.key(), change.value, read_ts, change.intent()});
  }
  if (writes.size() != request.rows.count()) return InvalidArgumentError("malformed block of changes");
  const bool tracks_locks = TracksLocks(e, request.span);
  size_t singles = 1;
  for (std::span<const storage::MvccManyWrite> rest = writes; !rest.empty();) {
    ASSIGN_OR_RETURN(const size_t done, storage::MvccWriteMany(e.overlay, rest, e.WriteOptions(), &e.local.deleted));
    for (const storage::MvccManyWrite& write : rest.first(tracks_locks ? done : 0))
      e.local.acquired.push_back({std::string(write.key), write.strength, LockDurability::kReplicated});
    singles = std::min(done < Knob("eval.block_run_min") ? 2 * singles : 1, rest.size() - done);
    for (const storage::MvccManyWrite& write : rest.subspan(done, singles)) RETURN_IF_ERROR(WriteChange(e, write));
    rest = rest.subspan(done + singles);
  }
  e.write_ts.Forward(e.txn->write_ts);
  return Response(EmptyResponse{});
}

void DeclareLatches(LatchSet& latches, const BackfillRequest& request) {
  latches.WriteBlock(request.Keys(), request.rows, IntentOfInsertion);
}

StatusOr<Response> Evaluate(Evaluation& e, const BackfillRequest& request) {
  RETURN_IF_ERROR(BeginBlock(e, request.span, request.rows));
  if (request.snapshot <= e.view.gc_threshold)
    return Status(Code::kOutOfRange, "72000", "snapshot too old: its versions were collected");
  const Timestamp snapshot = e.view.planted == PlantedBug::kBackfillsOverNewer ? Timestamp::Max() : request.snapshot;
  ASSIGN_OR_RETURN(KvBlock missing, storage::MvccMissingPairs(e.overlay, request.rows, snapshot, e.txn));
  return Evaluate(e, InsertManyRequest{.span = request.span, .rows = std::move(missing)});
}

void DeclareLatches(LatchSet& latches, const InsertManyRequest& request) {
  latches.WriteBlock(request.Keys(), request.rows, IntentOfInsertion);
}

StatusOr<Response> Evaluate(Evaluation& e, const InsertManyRequest& request) {
  RETURN_IF_ERROR(BeginBlock(e, request.span, request.rows));
  if (e.view.planted == PlantedBug::kInsertsUnchecked) {
    RETURN_IF_ERROR(PutAll(e, request));
    return Response(EmptyResponse{});
  }
  std::string failed_key;
  const auto result = storage::MvccInsertMany(e.overlay, request.rows, e.condition_ts(),
                                              e.WriteOptions(), failed_key);
  if (!result.ok()) {
    if (const auto* failed = result.status().payload<storage::ConditionFailedError>()) {
      return ToStatus(KvError{ConditionFailedError{failed_key, failed->actual}, std::nullopt});
    }
    return failed_key.empty() ? result.status() : TellIfTaken(e, failed_key, result.status());
  }
  if (result->all_new) e.new_rows += request.rows.count();
  e.write_ts.Forward(result->written_ts);
  if (!e.txn) return Response(EmptyResponse{});
  e.txn->write_ts.Forward(result->written_ts);
  if (e.one_phase || !TracksLocks(e, request.span)) return Response(EmptyResponse{});
  for (auto row = request.rows.Begin(); row.Next();) {
    e.local.acquired.push_back({std::string(row.key()), LockStrength::kIntent, LockDurability::kReplicated});
  }
  return Response(EmptyResponse{});
}

}  // namespace orrery::kv::eval
