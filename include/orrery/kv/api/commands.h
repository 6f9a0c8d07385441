// All KV commands, with their traits, keys and encoding. To add one, define its request and its response here and list
// them in the variants, declare it in kv/replica/eval/commands.h, and give its latches and its evaluation a file in
// that directory. Nothing compiles while one of these is missing. Pure data and functions.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "orrery/base/out_of_line.h"
#include "orrery/kv/api/commit_triggers.h"
#include "orrery/kv/api/export_request.h"
#include "orrery/kv/api/recovery_request.h"
#include "orrery/kv/api/responses.h"
#include "orrery/kv/api/row_commands.h"

namespace orrery::kv {

// Erases a span without history. No reader may be able to address it any more, as after DROP or TRUNCATE.
struct ClearRangeRequest {
  static constexpr CommandTraits kTraits{
      6, "ClearRange", CommandKind::kUpkeep, Reads::kNothing, Proposes::kYes, Idempotent::kYes};
  Span span;
  KeySpan Keys() const { return ViewOf(span); }
  template <class V>
  void Visit(V& v) {
    v(1, span);
  }
};

// A rollback is idempotent, whatever the traits say.
struct EndTxnRequest {
  static constexpr CommandTraits kTraits{
      7, "EndTxn", CommandKind::kOwnRecord, Reads::kNothing, Proposes::kYes, Idempotent::kNo};
  // kCommitted, kAborted; or kStaging: committed as soon as all the writes in `staged` have succeeded (T14).
  TxnStatus outcome = TxnStatus::kCommitted;
  std::vector<Span> lock_spans;           // all keys and spans that the transaction has locked or written
  Timestamp deadline = Timestamp::Max();  // T28: commit below this or fail with kDeadlineExceeded
  std::optional<SplitTrigger> split;
  std::optional<ChangeReplicasTrigger> change_replicas;
  std::vector<StagedWrite> staged;                 // kStaging: on their way to other ranges
  std::shared_ptr<const MergeTrigger> merge = {};  // only from the range's own store: it is not sent
  bool resolves = false;                           // replicated locks remain, which rules out one phase
  template <class V>
  void Visit(V& v) {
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
  static constexpr CommandTraits kTraits{
      8, "HeartbeatTxn", CommandKind::kOwnRecord, Reads::kNothing, Proposes::kYes, Idempotent::kYes};
  uint32_t withdraws = 0;  // T41: commits with sequence numbers up to this one can no longer take effect
  template <class V>
  void Visit(V& v) {
    v(1, withdraws);
  }
};

enum class PushType : uint8_t {
  kTimestamp = 0,  // for a reader: move the pushee's write timestamp above `push_to`
  kAbort = 1,      // for a writer: end the pushee
  kQuery = 2,      // return the record; abort the pushee only if it is abandoned (T22)
};
struct PushTxnRequest {
  static constexpr CommandTraits kTraits{
      9, "PushTxn", CommandKind::kConflict, Reads::kNothing, Proposes::kYes, Idempotent::kYes};
  TxnMeta pushee;
  std::optional<TxnMeta> pusher;  // none: a non-transactional request
  PushType type = PushType::kTimestamp;
  Timestamp push_to;
  KeySpan Keys() const { return {pushee.anchor_key}; }
  template <class V>
  void Visit(V& v) {
    v(1, pushee);
    v(2, pusher);
    v(3, type);
    v(4, push_to);
  }
};

// T17. Resolves those locks of `txn` on a key or in a span whose epoch is not above its own.
struct ResolveIntentRequest {
  static constexpr CommandTraits kTraits{
      10, "ResolveIntent", CommandKind::kConflict, Reads::kNothing, Proposes::kYes, Idempotent::kYes};
  Span span;
  TxnMeta txn;                             // its write_ts is the record's commit timestamp
  TxnStatus status = TxnStatus::kPending;  // final, or kPending to move a pushed intent's timestamp
  std::vector<SequenceRange> ignored;
  KeySpan Keys() const { return ViewOf(span); }
  template <class V>
  void Visit(V& v) {
    v(1, span);
    v(2, txn);
    v(3, status);
    v(4, ignored);
  }
};

// T12: fails with TxnRetryError if another transaction's version or intent lies in (from, the batch's read timestamp].
struct RefreshRequest {
  static constexpr CommandTraits kTraits{11,           "Refresh",     CommandKind::kSpanRead,
                                         Reads::kKeys, Proposes::kNo, Idempotent::kYes};
  Span span;
  Timestamp from;
  KeySpan Keys() const { return ViewOf(span); }
  template <class V>
  void Visit(V& v) {
    v(1, span);
    v(2, from);
  }
};

struct GcRequest {
  static constexpr CommandTraits kTraits{
      12, "Gc", CommandKind::kUpkeep, Reads::kNothing, Proposes::kYes, Idempotent::kYes};
  struct GcKey {
    std::string key;
    Timestamp ts;  // this version and older ones are removed
    template <class V>
    void Visit(V& v) {
      v(1, key);
      v(2, ts);
    }
  };
  std::vector<GcKey> keys;
  Timestamp threshold;  // reads at or below it are refused afterwards (T10, T25)
  KeySpan Keys() const { return keys.empty() ? KeySpan{} : KeySpan{keys.front().key}; }
  template <class V>
  void Visit(V& v) {
    v(1, keys);
    v(2, threshold);
  }
};

struct AdminSplitRequest {
  static constexpr CommandTraits kTraits{
      13, "AdminSplit", CommandKind::kAdmin, Reads::kNothing, Proposes::kYes, Idempotent::kYes};
  std::string split_key;      // succeeds without effect if a range starts there already
  bool is_mergeable = false;  // from Feature::kSpanWork on
  KeySpan Keys() const { return {split_key}; }
  template <class V>
  void Visit(V& v) {
    v(1, split_key);
    v(2, is_mergeable);
  }
};

struct AdminTransferLeaseRequest {
  static constexpr CommandTraits kTraits{
      14, "AdminTransferLease", CommandKind::kAdmin, Reads::kNothing, Proposes::kYes, Idempotent::kYes};
  NodeId target;
  uint8_t for_company = 0;  // 1: sent by an older release to gather leases, so the transfer may be put off
  static KeySpan Keys() { return {}; }
  template <class V>
  void Visit(V& v) {
    v(1, target);
    v(2, for_company);
  }
};

struct AdminChangeReplicasRequest {
  static constexpr CommandTraits kTraits{
      15, "AdminChangeReplicas", CommandKind::kAdmin, Reads::kNothing, Proposes::kYes, Idempotent::kNo};
  std::optional<ReplicaDescriptor> add;  // node and store; becomes a voter
  std::optional<ReplicaDescriptor> remove;
  RangeGeneration expected_generation;  // R9: the loser of a race plans again
  static KeySpan Keys() { return {}; }
  template <class V>
  void Visit(V& v) {
    v(1, add);
    v(2, remove);
    v(3, expected_generation);
  }
};

// Ends a node's follower read leases on the range (docs/design/read_loans.md).
struct RecallLoanRequest {
  static constexpr CommandTraits kTraits{
      17, "RecallLoan", CommandKind::kLoan, Reads::kNothing, Proposes::kNo, Idempotent::kYes};
  std::vector<Span> spans{};  // if there are any, it only excludes them from the node's standing leases
  static KeySpan Keys() { return {}; }
  template <class V>
  void Visit(V& v) {
    v(1, spans);
  }
};

// Requests a standing lease on the key's range for the gateway's replica. The response has none if there is no such
// replica, or if the range lease is about to move.
struct RenewLoanRequest {
  static constexpr CommandTraits kTraits{
      23, "RenewLoan", CommandKind::kLoan, Reads::kNothing, Proposes::kNo, Idempotent::kYes};
  std::string key;
  KeySpan Keys() const { return {key}; }
  template <class V>
  void Visit(V& v) {
    v(1, key);
  }
};

// A request is encoded under the number in its traits, and a response under its position in the variant.
using RequestVariant =
    std::variant<GetRequest, ScanRequest, PutRequest, ConditionalPutRequest, DeleteRequest, ClearRangeRequest,
                 EndTxnRequest, HeartbeatTxnRequest, PushTxnRequest, ResolveIntentRequest, RefreshRequest, GcRequest,
                 AdminSplitRequest, AdminTransferLeaseRequest, AdminChangeReplicasRequest, BackfillRequest,
                 ChangeManyRequest, InsertManyRequest, RecallLoanRequest, ExportRequest, QueryIntentRequest,
                 RecoverTxnRequest, RenewLoanRequest>;
using Request = OutOfLine<RequestVariant>;
// The response to RecoverTxn is that to a push, with what is left to resolve of a committed transaction.
using ResponseVariant = std::variant<EmptyResponse, GetResponse, ScanResponse, EndTxnResponse, PushTxnResponse,
                                     ResolveIntentResponse, ExportResponse, QueryIntentResponse>;
using Response = OutOfLine<ResponseVariant>;

template <class... Command>
constexpr std::array<CommandTraits, sizeof...(Command)> ListTraits(const std::variant<Command...>* /*unused*/) {
  return {Command::kTraits...};
}
inline constexpr auto kCommandTraits = ListTraits(static_cast<const RequestVariant*>(nullptr));

inline const CommandTraits& TraitsOf(const Request& request) { return kCommandTraits[request.index()]; }
inline bool IsOfKind(const Request& request, CommandKind kind) { return TraitsOf(request).kind == kind; }
inline bool ReadsRows(const Request& request) { return IsOfKind(request, CommandKind::kRowRead); }
inline bool WritesRows(const Request& request) { return IsOfKind(request, CommandKind::kRowWrite); }

// The lock that a read takes on its rows, kIntent for any write of rows, and otherwise kNone.
inline LockStrength LockOf(const Request& request) {
  if (const auto* get = std::get_if<GetRequest>(&request)) return get->lock;
  if (const auto* scan = std::get_if<ScanRequest>(&request)) return scan->lock;
  return WritesRows(request) ? LockStrength::kIntent : LockStrength::kNone;
}
inline bool LocksRows(const Request& request) { return LockOf(request) != LockStrength::kNone; }
// Whether it reads rows without locking them.
inline bool ReadsOnly(const Request& request) { return ReadsRows(request) && !LocksRows(request); }
// Whether it reads rows and takes replicated locks on them.
inline bool TakesReplicatedLocks(const Request& request) {
  const auto replicates = [](const auto* read) {
    return read != nullptr && read->lock != LockStrength::kNone && read->durability == LockDurability::kReplicated;
  };
  return replicates(std::get_if<GetRequest>(&request)) || replicates(std::get_if<ScanRequest>(&request));
}
// Whether it changes replicated state, and therefore needs a proposal.
inline bool IsWrite(const Request& request) {
  return TraitsOf(request).proposes == Proposes::kYes || TakesReplicatedLocks(request);
}

// The pairs of a command that writes a block; null for other commands.
const KvBlock* BlockOf(const Request& request);
// The key of a command that writes one row; null for other commands.
const std::string* WrittenKeyOf(const Request& request);

struct WriteSize {
  uint64_t rows = 0;
  uint64_t bytes = 0;  // of keys and new values
};
// Zero unless the command writes rows.
WriteSize WriteSizeOf(const Request& request);

// The part of its span that a command with Reads::kKeys has read; none if a limit has stopped it at once. Without a
// response it has failed, and may have read all of it.
std::optional<KeySpan> KeysRead(const Request& request, const Response* response);

}  // namespace orrery::kv
