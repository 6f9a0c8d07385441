// Evaluation: what each request of a batch does, given the state of the range. It reads through a storage
// reader, writes into an overlay, and returns everything else as values: responses, lock changes, marks,
// triggers. One file a command. No waiting, no mutex: the caller holds the latches.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "kv/replica/records.h"
#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/kv/changes/recent_writes.h"
#include "orrery/kv/concurrency/granted_locks.h"
#include "orrery/kv/concurrency/lock_table.h"
#include "orrery/kv/concurrency/timestamp_cache.h"
#include "orrery/kv/txn/record.h"
#include "orrery/storage/engine/deleted_runs.h"
#include "orrery/storage/engine/sorted_reader.h"
#include "orrery/storage/mvcc.h"
#include "orrery/storage/mvcc/scan_series.h"

namespace orrery::kv::eval {

// kv::IsolationLevel::kSerializable, as TxnMeta carries it.
inline constexpr uint8_t kSerializableLevel = 2;
inline constexpr uint8_t kReadCommittedLevel = 0;
inline constexpr uint8_t kRepeatableReadLevel = 1;

struct AcquiredLock {
  std::string key;
  LockStrength strength;
  LockDurability durability;
};
struct ResolvedSpan {
  TxnMeta txn;  // write_ts: where its locks are now
  TxnStatus status;
  Span span;
  std::vector<SequenceRange> ignored = {};     // of a committed transaction
  std::vector<SequenceRange> given_back = {};  // T30: only what was locked under these numbers goes
};
struct MarkToLeave {
  std::string txn_id;
  Timestamp min_ts;
  RecordMarkChange change;
};

// What an evaluation changes in the leaseholder's memory. Its lock table, timestamp cache and waiting pushes learn of it
// while the latches are held: of what is written once the command is applied, of all else when the evaluation ends.
struct LocalEffects {
  std::vector<AcquiredLock> acquired;
  std::vector<ResolvedSpan> resolved;
  std::vector<MarkToLeave> marks;
  std::vector<storage::PendingRun> deleted;
  std::optional<TxnRecord> record;   // changed: waiters are told
  std::vector<TxnRecord> recovered;  // the same of staged ones, of which a batch may end many
};

// What the range knows beside its data. Callbacks take the range's mutex.
struct RangeView {
  std::shared_ptr<const RangeDescriptor> range;
  Timestamp now;           // the leaseholder's clock
  Timestamp gc_threshold;
  Timestamp write_ts_max;  // no version of the range is newer
  RecentWrites* recent_writes = nullptr;
  std::function<RecordMark(std::string_view txn_id)> record_mark;
  // T18: adds to the mark of a transaction that has no record, and can have none any more, what the range's replicas
  // remember of its end. Null: nothing.
  std::function<void(const Transaction& txn, RecordMark& mark)> remember;
  // SKIP LOCKED: what is known in memory to keep the request from locking the key.
  std::function<std::optional<LockWait>(std::string_view key, LockStrength strength)> would_wait_at;
  std::function<bool(const Span& span)> tracks_locks_in;  // ConcurrencyManager::TracksLocksIn. Null: always
  uint64_t scan_bytes_max = 0;
  PlantedBug planted = PlantedBug::kNone;
  std::function<storage::MvccStats()> stats;
  uint64_t versions_counted_max = 0;  // see Count
  bool is_damaged = false;
  bool records_departures = false;    // Feature::kDepartures
  bool abbreviates_locks = false;     // kCompressedEffects
  bool has_older_coordinators = true;  // before Feature::kZones
  Timestamp lease_start;
  // ConcurrencyManager::FateOfLock, for the evaluating transaction. Null: no lock is lost.
  std::function<LockFate(std::string_view key, LockStrength strength, Timestamp locked_at)> fate_of_lock;
};

class OverlappedReads;

// One evaluation of a batch; results are added to it by the commands.
struct Evaluation {
  const RangeView& view;
  const BatchHeader& header;
  storage::OverlayBatch& overlay;
  const storage::Reader& reader;  // the overlay if anything writes, else the engine: reads then cost no index
  Timestamp read_ts;
  TxnMeta* txn = nullptr;         // the evaluating transaction with its forwarded write_ts; null: none
  Timestamp write_ts;
  bool one_phase = false;         // writes go in as committed versions
  uint64_t keys_left = 0;         // header.max_keys budget; 0: no limit was given
  bool keys_limited = false;
  uint64_t bytes_left = 0;

  std::vector<Response> responses;
  storage::MvccStats stats;
  LocalEffects local;
  std::optional<Transaction> txn_out;
  std::optional<SplitTrigger> split;
  const MergeTrigger* merge = nullptr;  // of the request
  std::optional<ChangeReplicasTrigger> change_replicas;
  storage::MvccStats right_stats;
  bool estimated = false;         // stats or right_stats
  Timestamp gc_threshold;
  Timestamp resolved_ts;          // the latest at which a resolution may have left a version
  bool push_outranks = false;     // T21: the push of a read ends a deadlock
  bool push_must_wait = false;
  std::optional<TxnRecord> left_staged;  // the pushee was left behind STAGING: to be evaluated again after that
  const std::vector<std::string>* seen_pending = nullptr;  // see MvccReadOptions
  std::span<const storage::PushedTxn> pushed;              // the same
  Timestamp uncertainty_limit;                             // the same, of a batch without transaction
  Timestamp local_limit = Timestamp::Max();                // the same
  size_t new_rows = 0;            // put into the overlay as new versions, in key order
  std::optional<storage::ScanSeries> scans;  // if the batch consists of many
  OverlappedReads* overlapped_reads = nullptr;
  bool one_phase_failed = false;  // to be evaluated again with intents
  // SKIP LOCKED: locks on keys that were left out, whose holders may have finished: to be evaluated again when they
  // were asked. Who was found at work is in `seen_pending`.
  std::vector<storage::LockConflict> to_ask;

  // T24: under READ COMMITTED what is locked or written is judged by its newest version.
  bool takes_newest() const { return txn != nullptr && txn->isolation == kReadCommittedLevel; }
  // A condition is about what stands at this timestamp; a version above is too new.
  Timestamp condition_ts() const { return takes_newest() ? Timestamp::Max() : txn ? read_ts : write_ts; }
  // The same of a write without condition, which has `seen` this version.
  Timestamp written_over(Timestamp seen) const {
    if (view.planted == PlantedBug::kOverwritesNewer) return condition_ts();
    return txn ? std::max(read_ts, seen) : write_ts;
  }
  bool limit_reached() const { return (keys_limited && keys_left == 0) || bytes_left == 0; }
  storage::MvccReadOptions ReadOptions() const;
  storage::MvccWriteOptions WriteOptions(LockStrength intent = LockStrength::kIntent,
                                         std::span<const storage::Departure> departures = {});
  void LeaveOut(const storage::LockConflict& lock);
  void NoteWritten(const storage::MvccWriteResult& result, std::string_view key,
                   LockStrength intent = LockStrength::kIntent);
};

// A one-phase commit that happened already and is asked for again (T19): answers it without any effect.
bool AnswerReplay(Evaluation& e, const BatchRequest& batch);
// Rows that an index names, or a commit writes, lie anywhere in memory: all are asked for before the first is read.
void ExpectRows(const storage::Reader& reader, const BatchRequest& batch);
// Runs all requests in order. A failure carries storage's or kv's typed payload; `failed_index` says which.
Status EvaluateBatch(Evaluation& e, const BatchRequest& batch, size_t& failed_index);
// Whether the whole transaction is this batch: its writes, then its commit, and no lock elsewhere. `beside`: keys that it has
// locked without writing them are added there; it is as said if these locks are in this leaseholder's memory alone.
bool IsOnePhase(const BatchRequest& batch, std::vector<std::string_view>* beside = nullptr);

// For a batch that writes or resolves many keys in order, a reader that walks along them; else null.
std::unique_ptr<storage::SortedReader> ReaderInKeyOrder(const storage::Reader& base, const BatchRequest& batch);

// Whether the transaction's record is here and says that it is neither finished nor abandoned. False also means: ask.
StatusOr<bool> IsAtWork(const storage::Reader& reader, const RangeView& view, const TxnMeta& txn);

// Transaction records on disk.
StatusOr<std::optional<TxnRecord>> ReadTxnRecord(const storage::Reader& reader, std::string_view anchor,
                                                 std::string_view txn_id);
void StageRecordChange(storage::OverlayBatch& batch, const TxnMeta& txn, const RecordChange& change);
void LeaveMark(Evaluation& e, const TxnMeta& txn, const RecordMarkChange& change);
// Resolves a transaction's locks in those parts of the spans that lie on this range; whether any may be left anywhere.
StatusOr<LocksLeft> ResolveHere(Evaluation& e, const TxnMeta& txn, TxnStatus status,
                                const std::vector<SequenceRange>& ignored, const std::vector<Span>& spans);
// What the span holds. Others wait for its latch: if that would take long, `estimate`, and the store has the range recounted.
StatusOr<storage::MvccStats> Count(Evaluation& e, const Span& span, const storage::MvccStats& estimate);
// Of an insertion that failed with this status. REPEATABLE READ keeps its snapshot, which does not show that the key was
// taken since. It is taken all the same: ConditionFailedError in place of WriteTooOldError, so that clients hear of a
// duplicate, as from PostgreSQL. (SERIALIZABLE refreshes its reads and looks again, or has to be run again.)
Status TellIfTaken(const Evaluation& e, std::string_view key, const Status& status);
// T33, for the `locked_at` of a request: fails if the lock was lost, and another transaction may have held it since.
Status CheckNotLost(const Evaluation& e, std::string_view key, LockStrength strength, Timestamp locked_at);
// Whether the transaction has a replicated lock on the key that continues one of this strength.
StatusOr<bool> HasStoredLock(const storage::Reader& reader, const TxnMeta& txn, std::string_view key,
                             LockStrength strength);
// The part of a span that lies in the range; nullopt if none does.
std::optional<Span> Clip(const Span& span, const RangeDescriptor& descriptor);

}  // namespace orrery::kv::eval
