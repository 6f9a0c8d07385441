// BatchRequest and BatchResponse: all that a client can ask of a range. A batch addresses one range; the
// sender (kv/client) splits what crosses borders. Requests of a batch run in order, atomically; the response
// has one entry a request, or an error and then no effect (except replicated locks and what `Ambiguous` says).
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "orrery/base/kv_block.h"
#include "orrery/base/out_of_line.h"
#include "orrery/kv/api/commit_triggers.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/api/export_request.h"
#include "orrery/kv/api/recovery_request.h"
#include "orrery/kv/api/responses.h"
#include "orrery/kv/api/transaction.h"
#include "orrery/storage/mvcc/departure.h"

namespace orrery::kv {

using storage::LockStrength;

enum class LockDurability : uint8_t {
  kUnreplicated = 0,  // leaseholder memory: handed over with the lease, lost in a crash (B44)
  kReplicated = 1,    // survives lease transfer and crash: FOR UPDATE/SHARE (T23)
  // Between callers and their client: held in memory, and confirmed by the commit, which fails if the value is gone then.
  // What a foreign key asks of the row it refers to.
  kConfirmed = 2,
};
enum class WaitPolicy : uint8_t {
  kBlock = 0,
  kError = 1,           // NOWAIT
  kSkip = 2,            // SKIP LOCKED
  kReadCommitted = 3,   // reads outside transactions: what is committed below locks, whatever becomes of these
};
enum class Direction : uint8_t { kForward = 0, kReverse = 1 };

// Under READ COMMITTED a Get that locks reads the newest committed version, whatever the read timestamp.
struct GetRequest {
  std::string key;
  LockStrength lock = LockStrength::kNone;
  LockDurability durability = LockDurability::kUnreplicated;
  // 1: ConditionFailedError if there is none, whatever the read timestamp. So a commit confirms what it locked in memory.
  // 2: the newest value, likewise: whether there is one is all that the lock is taken for.
  uint8_t must_exist = 0;
  storage::RowAtKey row{};  // of kReadRowOnly (seen_rows.h), if it is not the one visible at the read timestamp
  template <class V> void Visit(V& v) { v(1, key); v(2, lock); v(3, durability); v(4, must_exist); v(5, row); }
};
struct ScanBase;  // span_image.h
struct ScanRequest {
  Span span;
  Direction direction = Direction::kForward;
  LockStrength lock = LockStrength::kNone;
  LockDurability durability = LockDurability::kUnreplicated;
  const ScanBase* base = nullptr;  // of a plain forward scan; it is not sent
  template <class V> void Visit(V& v) { v(1, span); v(2, direction); v(3, lock); v(4, durability); }
};
// Whether a write may change what other rows refer to, as any deletion may; others go with FOR KEY SHARE.
enum class KeyColumns : uint8_t { kMayChange = 0, kKept = 1 };
struct PutRequest {
  std::string key;
  std::string value;
  KeyColumns key_columns = KeyColumns::kMayChange;
  Timestamp seen{};  // READ COMMITTED: of a version above the read timestamp that the transaction has locked and seen
  bool is_entry = false;  // Batch::PutEntry; only the client's buffer asks: it is not sent
  std::vector<storage::Departure> departures{};  // rows that the transaction has taken from this key (T34)
  uint8_t unless_marked = 0;  // not 0: ConditionFailedError if the newest value begins with this byte
  template <class V> void Visit(V& v) {
    v(1, key); v(2, value); v(3, key_columns); v(4, seen); v(5, departures); v(16, unless_marked);
  }
};
// Writes only if the current value is `expected` (absent: if there is none). Else ConditionFailedError. Current is what
// the transaction sees; under READ COMMITTED, the newest committed value.
struct ConditionalPutRequest {
  std::string key;
  std::string value;
  std::optional<std::string> expected;
  uint8_t deletes = 0;  // 1: deletes the key; `value` is empty
  KeyColumns key_columns = KeyColumns::kMayChange;
  bool is_fresh = false;  // InsertedKey::kFresh; only the client's buffer asks: it is not sent
  Timestamp locked_at{};  // if not zero: it also fails if others have written or locked the key since then (T33)
  std::vector<storage::Departure> departures{};  // as PutRequest's
  template <class V> void Visit(V& v) {
    v(1, key); v(2, value); v(3, expected); v(4, deletes); v(5, key_columns); v(6, locked_at); v(7, departures);
  }
  std::optional<std::string_view> written() const {
    return deletes != 0 ? std::nullopt : std::optional<std::string_view>(value);
  }
};
struct DeleteRequest {
  std::string key;
  Timestamp seen{};  // as PutRequest's
  bool is_entry = false;
  bool is_move = false;  // Batch::DeleteMoved: the coordinator numbers its one departure; it is not sent
  std::vector<storage::Departure> departures{};  // as PutRequest's
  template <class V> void Visit(V& v) { v(1, key); v(2, seen); v(3, departures); }
};
// Many inserts as one: a conditional put of each pair, expecting no value (else ConditionFailedError names the
// key). It is isolated as a whole, from the first key to the last; locks in the way are those on its keys.
struct InsertManyRequest {
  Span span;     // [first key, what follows the last key)
  KvBlock rows;  // by key, strictly ascending
  // Not zero: a backfill of pairs that were computed from a snapshot at this time. Keys that have a value or a
  // later version are skipped (T38). From cluster version 18 on.
  Timestamp backfill_of{};
  bool is_changes = false;  // the pairs are unconditional puts and deletions instead (change_block.h)
  template <class V> void Visit(V& v) { v(1, span); v(2, rows); v(13, backfill_of); v(14, is_changes); }
};
// Erases a span without history: only for spans no reader can address any more (dropped or truncated tables).
struct ClearRangeRequest {
  Span span;
  template <class V> void Visit(V& v) { v(1, span); }
};
struct EndTxnRequest {
  // kCommitted, kAborted; or kStaging: committed as soon as all that `staged` names stands, too (T14).
  TxnStatus outcome = TxnStatus::kCommitted;
  std::vector<Span> lock_spans;               // all keys and spans the transaction locked or wrote
  Timestamp deadline = Timestamp::Max();      // T28: commit below this or fail with kDeadlineExceeded
  std::optional<SplitTrigger> split;
  std::optional<ChangeReplicasTrigger> change_replicas;
  std::vector<StagedWrite> staged;            // kStaging: on their way to other ranges
  std::shared_ptr<const MergeTrigger> merge = {};  // only from the range's own store: it is not sent
  bool resolves = false;                           // replicated locks remain, which rules out one phase
  template <class V> void Visit(V& v) {
    v(1, outcome);
    v(2, lock_spans);
    v(3, deadline);
    v(4, split);
    v(5, change_replicas);
    v(6, staged);
    v(7, resolves);
  }
};
struct HeartbeatTxnRequest {
  uint32_t withdraws = 0;  // T41: commits with sequence numbers up to this one can no longer take effect
  template <class V>
  void Visit(V& v) {
    v(1, withdraws);
  }
};
enum class PushType : uint8_t {
  kTimestamp = 0,  // a reader: move the pushee's write timestamp above ours
  kAbort = 1,      // a writer: end it
  kQuery = 2,      // only look; aborts it if it is abandoned (T22)
};
// Addressed to the pushee's anchor key.
struct PushTxnRequest {
  TxnMeta pushee;
  std::optional<TxnMeta> pusher;  // none: a non-transactional request
  PushType type = PushType::kTimestamp;  // the zero value: what absent means on the wire
  Timestamp push_to;
  template <class V> void Visit(V& v) { v(1, pushee); v(2, pusher); v(3, type); v(4, push_to); }
};
// T17. A point or a span; only locks of `txn` with epoch <= its epoch are touched.
struct ResolveIntentRequest {
  Span span;
  TxnMeta txn;                    // write_ts = the record's commit timestamp
  TxnStatus status = TxnStatus::kPending;  // final, or kPending to move a pushed intent's timestamp
  std::vector<SequenceRange> ignored;
  template <class V> void Visit(V& v) { v(1, span); v(2, txn); v(3, status); v(4, ignored); }
};
// T12: fails with TxnRetryError if a foreign version or intent lies in (from, the batch's read timestamp].
struct RefreshRequest {
  Span span;
  Timestamp from;
  template <class V> void Visit(V& v) { v(1, span); v(2, from); }
};
struct GcRequest {
  struct GcKey {
    std::string key;
    Timestamp ts;  // this version and older ones go
    template <class V> void Visit(V& v) { v(1, key); v(2, ts); }
  };
  std::vector<GcKey> keys;
  Timestamp threshold;  // reads at or below are refused afterwards (T10, T25)
  template <class V> void Visit(V& v) { v(1, keys); v(2, threshold); }
};
// Administration: runs a transaction of its own on the leaseholder; not combined with other requests.
struct AdminSplitRequest {
  std::string split_key;  // OK without effect if a range starts there already
  bool is_mergeable = false;  // from Feature::kSpanWork on
  template <class V> void Visit(V& v) { v(1, split_key); v(2, is_mergeable); }
};
struct AdminTransferLeaseRequest {
  NodeId target;
  // 1: sent by an older release to gather leases. The transfer may be put off.
  uint8_t for_company = 0;
  template <class V> void Visit(V& v) { v(1, target); v(2, for_company); }
};
struct AdminChangeReplicasRequest {
  std::optional<ReplicaDescriptor> add;     // node and store; becomes a voter
  std::optional<ReplicaDescriptor> remove;
  RangeGeneration expected_generation;      // R9: loser retries from scratch
  template <class V> void Visit(V& v) { v(1, add); v(2, remove); v(3, expected_generation); }
};
// To a node that was lent reads of the range (docs/design/read_loans.md): it answers none any more when it answers this.
struct RecallLoanRequest {
  template <class V> void Visit(V&) {}
};

using RequestVariant =
    std::variant<GetRequest, ScanRequest, PutRequest, ConditionalPutRequest, DeleteRequest, ClearRangeRequest,
                 EndTxnRequest, HeartbeatTxnRequest, PushTxnRequest, ResolveIntentRequest, RefreshRequest, GcRequest,
                 AdminSplitRequest, AdminTransferLeaseRequest, AdminChangeReplicasRequest, InsertManyRequest,
                 RecallLoanRequest, ExportRequest, QueryIntentRequest, RecoverTxnRequest>;
using Request = OutOfLine<RequestVariant>;

// Which replicas may serve a plain read at a given timestamp outside a transaction (docs/design/zones.md).
enum class ReadFrom : uint8_t {
  kLeaseholder = 0,
  kNearest = 1,     // a nearer one whose closed timestamp allows it, or else the leaseholder
  kClosedOnly = 2,  // any whose closed timestamp allows it; it never waits for a leaseholder
};

struct BatchHeader {
  RangeId range;                   // filled in by the sender
  RangeGeneration generation;      // R1: of the descriptor it was routed by
  Timestamp ts;                    // non-transactional: read/write timestamp; zero lets the leaseholder choose
  std::optional<Transaction> txn;
  WaitPolicy wait = WaitPolicy::kBlock;
  uint64_t max_keys = 0;           // 0: no limit. Over all scans of the batch; the rest is in resume spans
  uint64_t max_bytes = 0;          // 0: the server's own limit
  Timestamp now;                   // sender's HLC reading, to carry causality (T3)
  NodeId gateway;
  uint8_t can_forward_read = 0;  // 1: the transaction has read nothing yet, so the leaseholder may move its
                                 // read timestamp up and go on where it would answer TxnRetryError
  uint8_t may_borrow = 0;        // 1: the gateway has a replica of the range and would answer such reads itself
  uint64_t lock_timeout_ns = 0;  // how long to wait for any one lock before LockConflictError; 0: no limit
  ReadFrom read_from = ReadFrom::kLeaseholder;
  template <class V>
  void Visit(V& v) {
    v(1, range);
    v(2, generation);
    v(3, ts);
    v(4, txn);
    v(5, wait);
    v(6, max_keys);
    v(7, max_bytes);
    v(8, now);
    v(9, gateway);
    v(10, can_forward_read);
    v(11, may_borrow);
    v(12, lock_timeout_ns);
    v(13, read_from);
  }
};
struct BatchRequest {
  BatchHeader header;
  std::vector<Request> requests;
  template <class V> void Visit(V& v) { v(1, header); v(2, requests); }
};

// What a replica may answer in the leaseholder's place: reads by key outside transactions, at timestamps up to `read_max`,
// once it has applied its range up to `applied`, for `duration` from when it asked; and until it is recalled.
struct ReadLoan {
  LeaseSequence lease;
  RaftIndex applied;
  Timestamp read_max;
  uint64_t duration_ns = 0;
  template <class V> void Visit(V& v) { v(1, lease); v(2, applied); v(3, read_max); v(4, duration_ns); }
};

struct BatchResponse {
  std::optional<KvError> error;
  std::vector<Response> responses;
  std::optional<Transaction> txn;  // updated: pushed write timestamp, new read timestamp after a refresh
  Timestamp ts;                    // at which a non-transactional batch read or wrote
  Timestamp now;                   // server's HLC reading (T3)
  std::vector<RangeDescriptor> descriptors;  // fresher than the request's generation, for the range cache
  std::optional<ReadLoan> loan;              // to the gateway that may borrow
  template <class V> void Visit(V& v) {
    v(1, error); v(2, responses); v(3, txn); v(4, ts); v(5, now); v(6, descriptors); v(7, loan);
  }
};

// Reads by key, without locks or transaction, now: what a leaseholder answers at once, and may lend.
bool IsPlainRead(const BatchRequest& request);
// The span a request touches: where it is routed and latched.
Span SpanOf(const Request& request, const BatchHeader& header);
// A request that changes replicated state and so needs a proposal.
bool IsWrite(const Request& request);
// The strength of the intent that a write leaves.
constexpr LockStrength IntentOf(const PutRequest& r) {
  return r.key_columns == KeyColumns::kKept ? LockStrength::kNoKeyIntent : LockStrength::kIntent;
}
constexpr LockStrength IntentOf(const ConditionalPutRequest& r) {
  return r.key_columns == KeyColumns::kKept && r.deletes == 0 ? LockStrength::kNoKeyIntent : LockStrength::kIntent;
}
std::string DebugString(const BatchRequest& request);

}  // namespace orrery::kv
