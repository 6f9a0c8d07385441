// How a TxnCoordinator uses its write buffer: which batches wait in it, which make it go out early.
#include <algorithm>

#include "kv/client/routing.h"
#include "kv/client/txn_coordinator.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/lost_lock.h"
#include "orrery/kv/api/seen_rows.h"

namespace orrery::kv {
namespace {

struct Written {
  std::string_view key;
  std::optional<std::string_view> value;  // none: deleted
};
// Of a read before a write that leaves this intent.
constexpr LockStrength LockFor(LockStrength intent) {
  return intent == LockStrength::kNoKeyIntent ? LockStrength::kNoKeyExclusive : LockStrength::kExclusive;
}
Written WrittenBy(const Request& request) {
  if (const auto* put = std::get_if<PutRequest>(&request)) return {put->key, put->value};
  if (const auto* cput = std::get_if<ConditionalPutRequest>(&request)) return {cput->key, cput->written()};
  return {std::get<DeleteRequest>(request).key, std::nullopt};
}

bool IsEntry(const Request& request) {
  const auto* put = std::get_if<PutRequest>(&request);
  const auto* del = std::get_if<DeleteRequest>(&request);
  return (put && put->is_entry) || (del && del->is_entry);
}

bool IsTakenForGranted(const Request& request) {
  const auto* get = std::get_if<GetRequest>(&request);
  return get && get->mode == GetMode::kTakenForGranted;
}

std::optional<std::string> ValueFound(const Batch& gets, std::string_view key) {
  for (size_t i = 0; i < gets.responses.size(); ++i) {
    const auto* found = std::get_if<GetResponse>(&gets.responses[i]);
    if (found && std::get<GetRequest>(gets.requests[i]).key == key) return found->value;
  }
  return std::nullopt;
}

bool IsTooOld(const Status& status) {
  const auto* retry = GetError<TxnRetryError>(status);
  return retry != nullptr && retry->reason == RetryReason::kWriteTooOld && !retry->aborted();
}

// Few writes, each conditional or of a key that is held; and the buffer has room.
bool FitsBuffer(const WriteBuffer& buffer, const Batch& batch) {
  const auto entries = size_t(std::count_if(batch.requests.begin(), batch.requests.end(), IsEntry));
  const size_t keys = batch.requests.size() - entries;
  if (keys > Knob("client.buffered_batch_keys_max")) return false;
  size_t new_keys = 0;
  size_t bytes = 0;
  for (const Request& request : batch.requests) {
    if (const auto* put = std::get_if<PutRequest>(&request)) {
      if (!put->is_entry && !buffer.Holds(put->key, LockFor(IntentOf(*put)))) return false;
      bytes += put->key.size() + put->value.size();
    } else if (const auto* cput = std::get_if<ConditionalPutRequest>(&request)) {
      new_keys += buffer.Holds(cput->key, LockFor(IntentOf(*cput))) ? 0 : 1;
      bytes += cput->key.size() + cput->value.size() + (cput->expected ? cput->expected->size() : 0);
    } else if (const auto* del = std::get_if<DeleteRequest>(&request);
               !del || (!del->is_entry && !buffer.Holds(del->key))) {
      return false;
    }
  }
  return (buffer.is_reused() || new_keys <= Knob("client.buffered_new_keys_max")) && buffer.HasRoom(new_keys, bytes);
}

}  // namespace

// The value of a key read under a lock that no other writer goes with: from now on a write of it may wait for the
// commit.
void TxnCoordinator::NoteHeld(const Batch& batch) {
  const bool notes_replicated = buffer_.is_reused() && !ReplicatesWriteLocks(batch, unreplicated_locks_);
  for (size_t i = 0; i < batch.requests.size() && i < batch.responses.size(); ++i) {
    const auto* get = std::get_if<GetRequest>(&batch.requests[i]);
    if (!get || !storage::Conflicts(get->lock, get->lock)) continue;
    // Inserters of the key recognise a buffered write by its unreplicated lock, so the write must still take one.
    if (get->durability == LockDurability::kReplicated && !notes_replicated) continue;
    const auto* answer = std::get_if<GetResponse>(&batch.responses[i]);
    const bool may_be_free = batch.wait == WaitPolicy::kSkip || MayLeaveUnlocked(*get);
    if (answer && answer->value && get->mode == GetMode::kLockIfAbsent) continue;
    if (answer && (answer->value || !may_be_free)) {
      const bool is_of_snapshot = answer->value && answer->newer.IsZero();
      const Timestamp read_at = is_of_snapshot ? txn().read_ts : Timestamp();
      const Timestamp locked_at = std::max(txn().read_ts, answer->newer);
      // Nothing can refer to an absent row, so the lesser lock suffices to insert it.
      const LockStrength lock = answer->value ? get->lock : LockStrength::kExclusive;
      buffer_.NoteHeld(get->key, answer->value, last_sequence_, lock, read_at, locked_at);
    }
  }
}

StatusOr<TxnCoordinator::Buffered> TxnCoordinator::RunBuffered(const runtime::Context& context, Batch& batch) {
  RETURN_IF_ERROR(StrengthenLock(context, batch));
  if (AnswerFromBuffer(batch)) return Buffered::kDone;
  if (MayBuffer() && FitsBuffer(buffer_, batch)) {
    ASSIGN_OR_RETURN(const Buffered done, BufferWrites(context, batch));
    if (done == Buffered::kDone) return done;
  }
  if (!buffer_.has_unsent()) return Buffered::kSend;
  // Reads of other keys pass by what waits, and into plain reads it is put here; all else must find it where it belongs.
  bool apart = true;
  for (const Request& request : batch.requests) {
    const auto* get = std::get_if<GetRequest>(&request);
    const auto* scan = std::get_if<ScanRequest>(&request);
    apart = apart && (get ? buffer_.Unsent(get->key) == nullptr : scan && !buffer_.OverlapsUnsent(scan->span));
    if (apart || ReadsOnly(request)) continue;
    RETURN_IF_ERROR(Flush(context));
    return Buffered::kSend;
  }
  if (apart) return Buffered::kSend;
  RETURN_IF_ERROR(Send(context, batch));
  for (size_t i = 0; i < batch.requests.size(); ++i) {
    const auto* get = std::get_if<GetRequest>(&batch.requests[i]);
    const auto* scan = std::get_if<ScanRequest>(&batch.requests[i]);
    if (auto* rows = std::get_if<ScanResponse>(&batch.responses[i]); scan && rows) buffer_.Overlay(*scan, *rows);
    auto* found = std::get_if<GetResponse>(&batch.responses[i]);
    const std::optional<std::string>* own = get ? buffer_.Unsent(get->key) : nullptr;
    if (own && found) found->value = *own;
  }
  return Buffered::kDone;
}

// A key was written under the lesser lock, and is read for more: the range gives the lock, the value is our own.
Status TxnCoordinator::StrengthenLock(const runtime::Context& context, const Batch& batch) {
  const auto* get = batch.requests.size() == 1 ? std::get_if<GetRequest>(&batch.requests[0]) : nullptr;
  if (!get || get->lock != LockStrength::kExclusive || buffer_.Holds(get->key) || !buffer_.Unsent(get->key))
    return OkStatus();
  Batch lock;
  lock.wait = batch.wait;
  lock.lock_timeout = batch.lock_timeout;
  lock.Get(get->key, get->lock);
  return Send(context, lock);
}

// Reads of keys that this transaction has written, or has locked and read at this timestamp: nobody else needs to be
// asked.
bool TxnCoordinator::AnswerFromBuffer(Batch& batch) const {
  const auto known_value = [&](const Request& request) -> const std::optional<std::string>* {
    const auto* get = std::get_if<GetRequest>(&request);
    if (!get || TakesReplicatedLocks(request)) return nullptr;
    if (!get->row.ts.IsZero()) return nullptr;  // only the range knows whether this is still that row
    const std::optional<std::string>* own = buffer_.Unsent(get->key);
    if (!own && MayBuffer()) own = buffer_.HeldAt(get->key, txn().read_ts);  // intents are not noted in the buffer
    return own && (get->lock == LockStrength::kNone || buffer_.Holds(get->key, get->lock)) ? own : nullptr;
  };
  if (batch.requests.size() > 1 && (batch.max_keys != 0 || batch.max_bytes != 0)) return false;
  for (const Request& request : batch.requests) {
    const std::optional<std::string>* value = known_value(request);
    if (value == nullptr) break;
    batch.responses.emplace_back(GetResponse{.value = *value});
  }
  if (batch.responses.size() < batch.requests.size()) batch.responses.clear();
  return !batch.responses.empty();
}

// The condition of a conditional put is judged now, under a lock that holds until the commit.
StatusOr<TxnCoordinator::Buffered> TxnCoordinator::BufferWrites(const runtime::Context& context, Batch& batch) {
  Batch locks;
  Batch fresh;  // as if they were locked: nobody else can want them
  Batch entries;  // which their rows' locks keep, but for the end of the transaction they count as locked
  locks.wait = batch.wait;
  locks.lock_timeout = batch.lock_timeout;
  for (const Request& request : batch.requests) {
    if (IsEntry(request)) entries.Get(WrittenBy(request).key, LockStrength::kExclusive);
    const auto* cput = std::get_if<ConditionalPutRequest>(&request);
    if (!cput) continue;
    const LockStrength lock = LockFor(IntentOf(*cput));
    if (buffer_.Holds(cput->key, lock)) continue;
    (cput->is_fresh ? fresh : locks).Get(cput->key, lock);
    if (!cput->is_fresh && !cput->expected && !env_.Planted(PlantedBug::kTakesDuplicates))
      std::get<GetRequest>(locks.requests.back()).mode = GetMode::kLockIfAbsent;
  }
  if (!locks.requests.empty()) {
    const Status locked = Send(context, locks);
    // A key that came after the snapshot may be taken: the insertion itself finds out.
    if (isolation_ == IsolationLevel::kRepeatableRead && IsTooOld(locked)) return Buffered::kSend;
    RETURN_IF_ERROR(locked);
  }
  if (!fresh.requests.empty()) {
    TrackLocks(fresh);
    for (const Request& request : fresh.requests) {  // there is no lock that could be lost
      const auto& get = std::get<GetRequest>(request);
      buffer_.NoteHeld(get.key, std::nullopt, last_sequence_, get.lock);
    }
  }
  TrackLocks(entries);
  NumberMoves(batch.requests, last_sequence_);
  const uint32_t before = last_sequence_;
  for (size_t i = 0; i < batch.requests.size(); ++i) {
    const auto* cput = std::get_if<ConditionalPutRequest>(&batch.requests[i]);
    const auto [key, value] = WrittenBy(batch.requests[i]);
    if (IsEntry(batch.requests[i])) {
      buffer_.PutEntry(key, value, ++last_sequence_);
      continue;
    }
    const bool is_held = buffer_.Holds(key, LockStrength::kNoKeyExclusive);
    if (cput) {
      std::optional<std::string> actual = is_held ? buffer_.Seen(key) : ValueFound(locks, key);
      if (actual != cput->expected && !env_.Planted(PlantedBug::kTakesDuplicates)) {
        buffer_.RollbackTo(before);
        return ToStatus(KvError{ConditionFailedError{std::string(key), std::move(actual)}, uint32_t(i)});
      }
    }
    if (!is_held) {  // its value was too large to keep
      buffer_.RollbackTo(before);
      return Buffered::kSend;
    }
    buffer_.Put(key, value, ++last_sequence_);
    const auto* del = std::get_if<DeleteRequest>(&batch.requests[i]);
    if (del && del->is_move) buffer_.NoteMove(last_sequence_, del->departures[0]);
  }
  checks_.NoteWritten(batch.requests, last_sequence_);
  batch.responses.assign(batch.requests.size(), EmptyResponse{});
  return Buffered::kDone;
}

// Locks in memory that the commit confirms; once something of the transaction stands on a disk, replicated ones.
Status TxnCoordinator::RunConfirmed(const runtime::Context& context, Batch& batch) {
  const bool only_gets = std::all_of(batch.requests.begin(), batch.requests.end(),
                                     [](const Request& r) { return std::holds_alternative<GetRequest>(r); });
  if (buffer_.is_reused() && view_sequence_ == 0 && !buffer_.HasRoomToConfirm(batch.requests.size()) &&
      buffer_.has_unconfirmed())
    RETURN_IF_ERROR(Flush(context));
  const bool in_memory =
      only_gets && MayBuffer() && view_sequence_ == 0 && buffer_.HasRoomToConfirm(batch.requests.size());
  if (in_memory && !left_locks_ && !savepoints_.has_client() &&
      std::all_of(batch.requests.begin(), batch.requests.end(), IsTakenForGranted)) {
    // As locks that were lost at once (B44). They are no anchor: that is better where the transaction writes.
    NoteLocked(batch, ++last_sequence_);
    checks_.set_lock_timeout(batch.lock_timeout);
    for (const Request& request : batch.requests) {
      if (env_.Planted(PlantedBug::kForgetsConfirmation)) break;
      buffer_.NoteConfirmed(std::get<GetRequest>(request).key, last_sequence_);
    }
    batch.responses.assign(batch.requests.size(), GetResponse{.value = std::string()});
    return OkStatus();
  }
  Batch sent;
  std::vector<size_t> asked;  // of each request sent: its index in the batch
  sent.wait = batch.wait;
  sent.lock_timeout = batch.lock_timeout;
  batch.responses.assign(batch.requests.size(), GetResponse{});
  for (size_t i = 0; i < batch.requests.size(); ++i) {
    auto* get = std::get_if<GetRequest>(&batch.requests[i]);
    const std::optional<std::string>* own = in_memory ? buffer_.Unsent(get->key) : nullptr;
    if (own && buffer_.Holds(get->key, get->lock)) {
      batch.responses[i] = GetResponse{.value = *own};
      continue;
    }
    if (get && get->durability == LockDurability::kConfirmed) {
      get->durability = in_memory ? LockDurability::kUnreplicated : LockDurability::kReplicated;
      // A snapshot is no hindrance: other columns of the row may have changed since.
      get->mode = isolation_ == IsolationLevel::kReadCommitted ? GetMode::kPlain : GetMode::kNewest;
    }
    sent.requests.push_back(batch.requests[i]);
    asked.push_back(i);
  }
  if (sent.requests.empty()) return OkStatus();
  RETURN_IF_ERROR(Run(context, sent));
  for (size_t i = 0; i < asked.size(); ++i) {
    const auto* answer = std::get_if<GetResponse>(&sent.responses[i]);
    if (in_memory && answer && answer->value && !env_.Planted(PlantedBug::kForgetsConfirmation)) {
      buffer_.NoteConfirmed(std::get<GetRequest>(sent.requests[i]).key, last_sequence_);
    }
    batch.responses[asked[i]] = std::move(sent.responses[i]);
  }
  return OkStatus();
}

Status LostLock(const Status& error, const TxnMeta& txn) {
  return GetError<ConditionFailedError>(error) ? LostLockError(txn) : error;
}

// What waits, as requests.
void TxnCoordinator::AppendBuffered(std::vector<Request>& out) const {
  buffer_.AppendRequests(out);
  if (env_.Planted(PlantedBug::kKeepsEntries)) {
    std::erase_if(out, [](const Request& request) { return IsEntry(request) && !WrittenBy(request).value; });
  }
  if (!env_.Planted(PlantedBug::kPlainBufferedPuts) && !env_.Planted(PlantedBug::kComparesValues)) return;
  for (Request& request : out) {
    auto* cput = std::get_if<ConditionalPutRequest>(&request);
    if (!cput) continue;
    if (env_.Planted(PlantedBug::kComparesValues)) {
      cput->locked_at = {};
    } else if (cput->deletes != 0) {
      request = DeleteRequest{std::string(cput->key)};
    } else {
      request = PutRequest{std::string(cput->key), std::string(cput->value)};
    }
  }
}

// Sends what waits, as intents. Nothing is buffered from then on, except after ExpectManyWrites.
Status TxnCoordinator::Flush(const runtime::Context& context) {
  Batch batch;
  batch.lock_timeout = checks_.lock_timeout();  // a parent that was taken for granted is locked only now
  AppendBuffered(batch.requests);
  if (env_.Planted(PlantedBug::kLosesEntries)) {
    std::erase_if(batch.requests, [](const Request& request) { return IsEntry(request) && WrittenBy(request).value; });
  }
  for (Request& request : batch.requests) {  // what was locked in memory is to last as long as the intents beside it
    if (auto* get = std::get_if<GetRequest>(&request)) get->durability = LockDurability::kReplicated;
  }
  const Status status = Send(context, batch);
  if (!status.ok()) return LostLock(status, txn().meta);
  buffer_.MarkSent(last_sequence_);
  if (buffer_.is_reused()) buffer_.Retire(savepoints_.all());
  return OkStatus();
}

void TxnCoordinator::ExpectManyWrites() {
  // After a rollback, unsent values may lie beside sent ones that later writes have overtaken.
  const bool has_sent = !MayBuffer();
  if (buffer_.is_reused() || (has_sent && buffer_.has_unsent())) return;
  buffer_.Grow();
  if (has_sent) buffer_.Retire(savepoints_.all());
}

}  // namespace orrery::kv
