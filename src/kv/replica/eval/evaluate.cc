#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "kv/replica/eval/commands.h"
#include "kv/replica/eval/overlapped_reads.h"
#include "kv/replica/local_keys.h"
#include "orrery/base/hash.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/get_limit.h"
#include "orrery/kv/api/key_span.h"
#include "orrery/kv/api/residence.h"
#include "orrery/storage/engine/newest_entries.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::kv::eval {

using storage::ColumnFamily;

storage::MvccReadOptions Evaluation::ReadOptions() const {
  storage::MvccReadOptions options;
  options.txn = txn;
  options.seen_pending = seen_pending;
  options.pushed = pushed;
  if (header.txn) options.ignored = &header.txn->ignored;
  options.uncertainty_limit = header.txn ? header.txn->uncertainty_limit : uncertainty_limit;
  options.local_limit = local_limit;
  options.ignore_origins = view.planted == PlantedBug::kIgnoresOrigins;
  options.lock_policy =
      header.wait == WaitPolicy::kSkip ? storage::LockPolicy::kSkipLocked : storage::LockPolicy::kFail;
  if (header.wait == WaitPolicy::kReadCommitted && !header.txn) options.lock_policy = storage::LockPolicy::kInconsistent;
  return options;
}

storage::MvccWriteOptions Evaluation::WriteOptions(LockStrength intent,
                                                   std::span<const storage::Departure> departures) {
  storage::MvccWriteOptions options;
  options.records_departures = view.records_departures;
  options.departures = departures;
  options.abbreviates_locks = view.abbreviates_locks;
  // T14: recovery prevents a staged write by moving it.
  options.moves_own_intent = header.txn && header.txn->status == TxnStatus::kStaging;
  options.strength = intent;
  options.txn = txn;
  if (header.txn) options.ignored = &header.txn->ignored;
  options.mode = one_phase ? storage::WriteMode::kOnePhase : storage::WriteMode::kIntent;
  // A blind write above a newer version is in order only if a refresh will vouch for what was read before.
  options.too_old = txn && txn->isolation == kSerializableLevel && !one_phase
                        ? storage::WriteTooOldPolicy::kForward
                        : storage::WriteTooOldPolicy::kError;
  options.stats = &stats;
  return options;
}

void Evaluation::LeaveOut(const storage::LockConflict& lock) {
  const auto is_holder = [&](const std::string& id) { return id == lock.txn.id; };
  if (!seen_pending || std::none_of(seen_pending->begin(), seen_pending->end(), is_holder)) to_ask.push_back(lock);
}

void Evaluation::NoteWritten(const storage::MvccWriteResult& result, std::string_view key, LockStrength intent) {
  write_ts.Forward(result.written_ts);
  if (!txn) return;
  txn->write_ts.Forward(result.written_ts);
  if (!one_phase) local.acquired.push_back({std::string(key), intent, LockDurability::kReplicated});
}

namespace {

// In another order, a shared iterator could pass the same deleted entries between the spans many times.
bool IsScanSeries(const BatchRequest& batch) {
  std::string_view scanned_to;
  return batch.requests.size() >= Knob("eval.scan_series_min") &&
         std::ranges::all_of(batch.requests, [&](const Request& request) {
           const auto* scan = std::get_if<ScanRequest>(&request);
           return scan && scan->lock == LockStrength::kNone &&
                  std::exchange(scanned_to, scan->span.end) <= scan->span.start;
         });
}

// Of a request that looks at one row; else empty.
std::string_view RowOf(const Request& request) {
  if (const auto* get = std::get_if<GetRequest>(&request)) return get->key;
  const std::string* written = WrittenKeyOf(request);
  return written ? *written : std::string_view();
}

}  // namespace

void ExpectRows(const storage::Reader& reader, const BatchRequest& batch) {
  const size_t rows_min = Knob("eval.prefetched_rows_min");
  constexpr size_t kRowsMax = 64;  // of more, the first would be pushed out again
  if (batch.requests.size() < rows_min || RowOf(batch.requests[rows_min - 1]).empty()) return;
  const auto* known = dynamic_cast<const storage::NewestEntries*>(&reader);
  if (known == nullptr) return;
  absl::InlinedVector<uint64_t, kRowsMax> hashes;
  std::string prefix;
  for (const Request& request : batch.requests) {
    const std::string_view row = RowOf(request);
    if (row.empty() || hashes.size() == kRowsMax) break;
    prefix.clear();
    storage::AppendKeyPrefix(prefix, row);
    hashes.push_back(Hash64(prefix));
  }
  known->Expect(hashes);
}

Status EvaluateBatch(Evaluation& e, const BatchRequest& batch, size_t& failed_index) {
  e.keys_limited = e.header.max_keys != 0;
  e.keys_left = e.header.max_keys;
  e.bytes_left = e.header.max_bytes == 0 ? e.view.scan_bytes_max : std::min(e.header.max_bytes, e.view.scan_bytes_max);
  e.responses.reserve(batch.requests.size());
  // Plain reads all see the transaction's writes up to the one sequence number that their batch states.
  const bool counts = e.txn && batch.requests.size() > 1 && !std::ranges::all_of(batch.requests, ReadsOnly);
  if (IsScanSeries(batch)) e.scans.emplace(e.reader, std::get<ScanRequest>(batch.requests.back()).span.end);
  uint64_t got_bytes = 0;
  for (size_t i = 0; i < batch.requests.size(); ++i) {
    failed_index = i;
    if (e.overlapped_reads != nullptr) RETURN_IF_ERROR(e.overlapped_reads->Before(i));
    // T19: each request is a step of its own, so that a replay finds its own traces.
    auto response = std::visit(
        [&]<class Command>(const Command& request) -> StatusOr<Response> {
          if constexpr (kIsEvaluated<Command>) {
            return Evaluate(e, request);
          } else {
            return InvalidArgumentError("an administrative request stands alone in its batch");
          }
        },
        batch.requests[i]);
    if (!response.ok()) return response.status();
    if (const auto* get = std::get_if<GetResponse>(&*response); get && get->value) got_bytes += get->value->size();
    if (ExceedsGetLimit(batch, got_bytes)) return Status(Code::kResourceExhausted, "53200", "the rows are too large");
    e.responses.push_back(std::move(*response));
    if (counts && i + 1 < batch.requests.size()) ++e.txn->sequence;
  }
  if (batch.requests.size() > 1) e.local.deleted.clear();  // another request may have written into them
  return OkStatus();
}

bool IsOnePhase(const BatchRequest& batch, std::vector<std::string_view>* beside) {
  if (!batch.header.txn || batch.requests.size() < 2) return false;
  const auto* end = std::get_if<EndTxnRequest>(&batch.requests.back());
  if (!end || end->outcome != TxnStatus::kCommitted || end->split || end->change_replicas || end->resolves)
    return false;
  std::vector<std::string_view> written;
  std::vector<std::string_view> confirmed;  // locked in memory before, and looked at again with the commit
  written.reserve(batch.requests.size());
  std::optional<Span> many;
  for (size_t i = 0; i + 1 < batch.requests.size(); ++i) {
    const Request& request = batch.requests[i];
    if (const std::string* key = WrittenKeyOf(request)) {
      written.push_back(*key);
    } else if (BlockOf(request) && !many && !std::holds_alternative<ChangeManyRequest>(request)) {
      many = SpanOf(request, batch.header);
    } else if (const auto* get = std::get_if<GetRequest>(&request); get && get->mode != GetMode::kPlain) {
      confirmed.push_back(get->key);
    } else if (IsWrite(request)) {
      return false;
    }
  }
  if (many) {  // by itself: its span is all that was written
    return written.empty() &&
           std::all_of(end->lock_spans.begin(), end->lock_spans.end(), [&](const Span& span) { return span == *many; });
  }
  if (written.empty()) return false;
  if (!std::is_sorted(written.begin(), written.end())) std::sort(written.begin(), written.end());
  // The same key twice needs the history that an intent keeps.
  if (std::adjacent_find(written.begin(), written.end()) != written.end()) return false;
  std::sort(confirmed.begin(), confirmed.end());
  return std::all_of(end->lock_spans.begin(), end->lock_spans.end(), [&](const Span& span) {
    const std::string_view key = span.start;
    if (!span.is_point()) return false;
    if (std::binary_search(written.begin(), written.end(), key)) return true;
    if (std::binary_search(confirmed.begin(), confirmed.end(), key)) return true;
    if (beside != nullptr) beside->push_back(key);
    return beside != nullptr;
  });
}

bool AnswerReplay(Evaluation& e, const BatchRequest& batch) {
  const RecordMark mark = e.view.record_mark(e.txn->id);
  if (mark.outcome != TxnStatus::kCommitted) return false;
  for (size_t i = 0; i + 1 < batch.requests.size(); ++i) {
    const auto* get = std::get_if<GetRequest>(&batch.requests[i]);
    const bool is_confirmed = get && get->mode != GetMode::kPlain;   // of which nobody wants the value
    if (!IsWrite(batch.requests[i]) && !is_confirmed) return false;  // what it read then is not known any more
  }
  e.responses.assign(batch.requests.size() - 1, EmptyResponse{});
  e.responses.push_back(EndTxnResponse{mark.commit_ts, 1});
  e.txn_out = *e.header.txn;
  e.txn_out->status = TxnStatus::kCommitted;
  e.txn_out->meta.write_ts = mark.commit_ts;
  return true;
}

namespace {

// The points of a batch, as far as a walk along them is concerned.
struct KeyWalk {
  std::string_view first;
  std::string_view last;
  std::string_view at;
  size_t count = 0;
  size_t backward_count = 0;  // steps against the order

  void Visit(std::string_view key) {
    if (count == 0 || key < first) first = key;
    if (count == 0 || key > last) last = key;
    if (count > 0 && key < at) ++backward_count;
    at = key;
    ++count;
  }
};

}  // namespace

std::unique_ptr<storage::SortedReader> ReaderInKeyOrder(const storage::Reader& base, const BatchRequest& batch) {
  constexpr size_t kStepsPerBackwardMin = 8;
  const EndTxnRequest* end =
      batch.requests.empty() ? nullptr : std::get_if<EndTxnRequest>(&batch.requests.back());
  const KvBlock* first = batch.requests.empty() ? nullptr : BlockOf(batch.requests.front());
  const size_t inserted = first ? first->count() : 0;
  if (batch.requests.size() + (end ? end->lock_spans.size() : 0) + inserted < Knob("eval.sorted_reader_keys_min"))
    return nullptr;
  KeyWalk walk;
  for (const Request& request : batch.requests) {
    if (!WritesRows(request) && !std::holds_alternative<ResolveIntentRequest>(request)) continue;
    // A key that was read under a lock is in the version cache, where none of its older versions is in the way.
    const auto* buffered = std::get_if<ConditionalPutRequest>(&request);
    if (buffered != nullptr && !buffered->locked_at.IsZero()) continue;
    const KeySpan keys = KeySpanOf(request, batch.header);
    const KvBlock* block = BlockOf(request);
    if (keys.is_point() || block) walk.Visit(keys.start);
    if (!block) continue;
    walk.Visit(keys.end);
    walk.count += block->count();
  }
  if (end && batch.requests.size() == 1) {  // otherwise these are the keys of its writes
    for (const Span& span : end->lock_spans) {
      if (span.is_point()) walk.Visit(span.start);
    }
  }
  if (walk.count < Knob("eval.sorted_reader_keys_min") || walk.backward_count * kStepsPerBackwardMin > walk.count)
    return nullptr;
  return std::make_unique<storage::SortedReader>(base, walk.first, walk.last);
}

StatusOr<std::optional<TxnRecord>> ReadTxnRecord(const storage::Reader& reader, std::string_view anchor,
                                                 std::string_view txn_id) {
  TxnRecord record;
  ASSIGN_OR_RETURN(const bool found, ReadRecord(reader, ColumnFamily::kState,
                                                local_keys::TxnRecordKey(anchor, txn_id), record));
  if (!found) return std::optional<TxnRecord>();
  return std::optional<TxnRecord>(std::move(record));
}

void StageRecordChange(storage::OverlayBatch& batch, const TxnMeta& txn, const RecordChange& change) {
  if (change.kind == RecordChange::Kind::kNone) return;  // nearly always
  const std::string key = local_keys::TxnRecordKey(txn.anchor_key, txn.id);
  switch (change.kind) {
    case RecordChange::Kind::kNone: break;
    case RecordChange::Kind::kWrite: {
      TxnRecord record = change.record;
      WidenForeignSpans(ResidenceAround(txn.anchor_key), record.lock_spans);  // R17
      batch.Put(ColumnFamily::kState, key, SealRecord(key, wire::Encode(record)));
      break;
    }
    case RecordChange::Kind::kErase: batch.Delete(ColumnFamily::kState, key); break;
  }
}

void LeaveMark(Evaluation& e, const TxnMeta& txn, const RecordMarkChange& change) {
  if (change.kind == RecordMarkChange::Kind::kNone) return;
  e.local.marks.push_back({txn.id, txn.min_ts, change});
}

std::optional<Span> Clip(const Span& span, const RangeDescriptor& descriptor) {
  if (span.is_point()) {
    if (!descriptor.ContainsKey(span.start)) return std::nullopt;
    return span;
  }
  Span out{std::max(span.start, descriptor.start), std::min(span.end, descriptor.end)};
  if (out.start >= out.end) return std::nullopt;
  return out;
}

}  // namespace orrery::kv::eval
