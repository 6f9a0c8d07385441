// The commands that read and write rows. commands.h has the others, and says how to add one. Pure data.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/kv_block.h"
#include "orrery/kv/api/command_traits.h"
#include "orrery/kv/api/transaction.h"
#include "orrery/storage/mvcc/departure.h"

namespace orrery::kv {

using storage::LockStrength;

enum class LockDurability : uint8_t {
  kUnreplicated = 0,  // in the leaseholder's memory: handed over with the lease, lost in a crash (B44)
  kReplicated = 1,    // survives a crash, as FOR UPDATE and FOR SHARE require (T23)
  // For foreign key checks, and never sent: the lock is held in memory, and the commit fails if the value is gone.
  kConfirmed = 2,
};
enum class Direction : uint8_t { kForward = 0, kReverse = 1 };

// What a locking Get is for. Under READ COMMITTED it reads the newest committed version in each mode. A leaseholder
// that does not know a mode treats it as kNewest.
enum class GetMode : uint8_t {
  kPlain = 0,
  // ConditionFailedError if there is no value, whatever the read timestamp. A commit confirms a lock with this.
  kMustExist = 1,
  // The newest value counts, whatever the read timestamp: the lock only serves to keep the row in existence. With
  // kKeyShared, a row that a snapshot which cannot move certainly lacks is not found, as in PostgreSQL (T23).
  kNewest = 2,
  // For statements that change the rows of their snapshot. If that has no row, the Get locks nothing, and does not wait
  // for a transaction that inserts one.
  kSeenRowOnly = 3,
  // For a row that the statement has read: only whether it has left the key since matters, because what has the key now
  // is another row. In this mode and the last, the response says where a row has moved (T34).
  kReadRowOnly = 4,
  // With LockDurability::kConfirmed, for a transaction that commits next, and never sent. The result may be an empty
  // value without a lookup. The commit then checks the row, and fails with a TxnRetryError if there is none.
  kTakenForGranted = 5,
  // The lookup before an insertion. It waits for the transactions that write the key, but not for those that have only
  // locked it, and it locks the key only if there is no value. With LockStrength::kShared it locks nothing.
  kLockIfAbsent = 6,
};

struct GetRequest {
  static constexpr CommandTraits kTraits{
      1, "Get", CommandKind::kRowRead, Reads::kKeys, Proposes::kNo, Idempotent::kYes};
  std::string key;
  LockStrength lock = LockStrength::kNone;
  LockDurability durability = LockDurability::kUnreplicated;
  GetMode mode = GetMode::kPlain;
  storage::RowAtKey row{};  // for kReadRowOnly, if it is not the row that is visible at the read timestamp
  // If not zero, the transaction took a lock in memory then. If it has lost that, and another transaction has written
  // or locked the key since, the request fails with a TxnRetryError (T33).
  Timestamp locked_at{};
  KeySpan Keys() const { return {key}; }
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, lock);
    v(3, durability);
    v(4, mode);
    v(5, row);
    v(6, locked_at);
  }
};

struct ScanBase;  // span_image.h
struct ScanRequest {
  static constexpr CommandTraits kTraits{
      2, "Scan", CommandKind::kRowRead, Reads::kKeys, Proposes::kNo, Idempotent::kYes};
  Span span;
  Direction direction = Direction::kForward;
  LockStrength lock = LockStrength::kNone;
  LockDurability durability = LockDurability::kUnreplicated;
  const ScanBase* base = nullptr;  // for a plain forward scan; it is not sent
  KeySpan Keys() const { return ViewOf(span); }
  template <class V>
  void Visit(V& v) {
    v(1, span);
    v(2, direction);
    v(3, lock);
    v(4, durability);
  }
};

// Whether a write may change what other rows refer to, as any deletion may. Other writes go with FOR KEY SHARE.
enum class KeyColumns : uint8_t { kMayChange = 0, kKept = 1 };

// The strength of the intent that a write leaves.
constexpr LockStrength IntentOf(KeyColumns key_columns) {
  return key_columns == KeyColumns::kKept ? LockStrength::kNoKeyIntent : LockStrength::kIntent;
}

constexpr CommandTraits RowWriteTraits(uint32_t number, std::string_view name, Reads reads) {
  return {number, name, CommandKind::kRowWrite, reads, Proposes::kYes, Idempotent::kInTransaction};
}

struct PutRequest {
  static constexpr CommandTraits kTraits = RowWriteTraits(3, "Put", Reads::kNothing);
  std::string key;
  std::string value;
  KeyColumns key_columns = KeyColumns::kMayChange;
  Timestamp seen{};       // READ COMMITTED: a version above the read timestamp that the transaction has locked and seen
  bool is_entry = false;  // Batch::PutEntry; for the client's write buffer, and not sent
  std::vector<storage::Departure> departures{};  // rows that the transaction has moved away from this key (T34)
  uint8_t unless_marked = 0;                     // not 0: ConditionFailedError if the newest value begins with this
  Timestamp locked_at{};                         // as in GetRequest
  KeySpan Keys() const { return {key}; }
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, value);
    v(3, key_columns);
    v(4, seen);
    v(5, departures);
    v(6, locked_at);
    v(16, unless_marked);
  }
};
inline LockStrength IntentOf(const PutRequest& put) { return IntentOf(put.key_columns); }

// Writes only if the current value is `expected` (absent: if there is none), and otherwise fails with
// ConditionFailedError. The current value is what the transaction sees; under READ COMMITTED, the newest committed one.
struct ConditionalPutRequest {
  static constexpr CommandTraits kTraits = RowWriteTraits(4, "ConditionalPut", Reads::kCondition);
  std::string key;
  std::string value;
  std::optional<std::string> expected;
  uint8_t deletes = 0;  // 1: deletes the key; `value` is empty
  KeyColumns key_columns = KeyColumns::kMayChange;
  bool is_fresh = false;  // InsertedKey::kFresh; for the client's write buffer, and not sent
  Timestamp locked_at{};  // if not zero: it also fails if others have written or locked the key since then (T33)
  std::vector<storage::Departure> departures{};  // as in PutRequest
  KeySpan Keys() const { return {key}; }
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, value);
    v(3, expected);
    v(4, deletes);
    v(5, key_columns);
    v(6, locked_at);
    v(7, departures);
  }
  std::optional<std::string_view> written() const {
    return deletes != 0 ? std::nullopt : std::optional<std::string_view>(value);
  }
};
inline LockStrength IntentOf(const ConditionalPutRequest& put) {
  return put.deletes != 0 ? LockStrength::kIntent : IntentOf(put.key_columns);
}

struct DeleteRequest {
  static constexpr CommandTraits kTraits = RowWriteTraits(5, "Delete", Reads::kNothing);
  std::string key;
  Timestamp seen{};  // this and `is_entry` are as in PutRequest
  bool is_entry = false;
  bool is_move = false;  // Batch::DeleteMoved: the coordinator numbers its one departure; it is not sent
  std::vector<storage::Departure> departures{};  // as in PutRequest
  Timestamp locked_at{};                         // as in GetRequest
  KeySpan Keys() const { return {key}; }
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, seen);
    v(3, departures);
    v(4, locked_at);
  }
};

// The next three commands write a *block*: pairs with strictly ascending keys, under one sequence number. One latch
// covers `span`, from the first key to the last, but only the locks on the block's own keys are in its way. They share
// a wire number, and the presence of the field `kMarkField` tells them apart.

// Inserts each pair. If a key has a value, ConditionFailedError names it.
struct InsertManyRequest {
  static constexpr CommandTraits kTraits = RowWriteTraits(16, "InsertMany", Reads::kCondition);
  Span span;
  KvBlock rows;
  KeySpan Keys() const { return ViewOf(span); }
  template <class V>
  void Visit(V& v) {
    v(1, span);
    v(2, rows);
  }
};

// Inserts pairs that were computed from a snapshot. Keys that have a value or a later version are skipped (T38). From
// cluster version 18 on.
struct BackfillRequest {
  static constexpr CommandTraits kTraits = RowWriteTraits(16, "Backfill", Reads::kCondition);
  static constexpr uint32_t kMarkField = 13;
  Span span;
  KvBlock rows;
  Timestamp snapshot;  // not zero
  KeySpan Keys() const { return ViewOf(span); }
  template <class V>
  void Visit(V& v) {
    v(1, span);
    v(2, rows);
    v(kMarkField, snapshot);
  }
};

// Each pair acts as a PutRequest or DeleteRequest of a transaction; change_block.h has the encoding.
struct ChangeManyRequest {
  static constexpr CommandTraits kTraits = RowWriteTraits(16, "ChangeMany", Reads::kNothing);
  static constexpr uint32_t kMarkField = 14;
  Span span;
  KvBlock rows;
  KeySpan Keys() const { return ViewOf(span); }
  template <class V>
  void Visit(V& v) {
    bool is_marked = true;
    v(1, span);
    v(2, rows);
    v(kMarkField, is_marked);
  }
};

// From the first key of a block to what follows its last. Precondition: it is not empty.
Span SpanOfBlock(const KvBlock& rows);

}  // namespace orrery::kv
