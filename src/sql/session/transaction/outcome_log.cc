#include "sql/session/transaction/outcome_log.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/errors.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/catalog/advisory_keys.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/session/session_manager.h"
#include "orrery/sql/types/row_codec.h"

namespace orrery::sql {
namespace {

// An ID consists of a tick, one flag and a node ID. Its magnitude is that of earlier releases: microseconds times 4096.
constexpr int kTickShift = 15;
constexpr int64_t kTickMicroseconds = 8;
constexpr uint64_t kRecordedFlag = 1 << 14;  // clear if the ID was assigned during an upgrade
constexpr uint64_t kGatewayMask = kRecordedFlag - 1;

constexpr uint64_t kOutcomeIndex = 5;
constexpr uint64_t kSlotIndex = 6;
constexpr uint64_t kHorizonId = 0;
constexpr std::string_view kCommittedRecord = "c";
constexpr std::string_view kAbortedRecord = "a";
constexpr Duration kOutcomeRetention = 24h;
constexpr Duration kOutcomeSweepInterval = 1h;
constexpr Duration kGatewayTimeout = 2s;
constexpr Duration kSnapshotLockTimeout = 200ms;
constexpr Duration kFutureMargin = 10s;  // the gateway's clock may be ahead

// The log is complete for IDs with a later tick.
struct OutcomeHorizon {
  uint64_t tick = 0;
  template <class V>
  void Visit(V& v) {
    v(1, tick);
  }
};

uint64_t TickAt(Timestamp now, Duration offset = {}) {
  return uint64_t(std::max<int64_t>(1, FromUnixUs((now.wall_ns + offset.count()) / 1000) / kTickMicroseconds));
}

std::string OutcomeKey(uint64_t id) {
  std::string key(kv::kTableDataStart);
  AppendIndexPrefix(key, kSessionTableId.value(), kOutcomeIndex);
  ordered::AppendUint(key, id);
  return key;
}

std::string IdSlotKey(NodeId node, uint64_t slot) {
  std::string key(kv::kTableDataStart);
  AppendIndexPrefix(key, kSessionTableId.value(), kSlotIndex);
  ordered::AppendUint(key, node.value());
  ordered::AppendUint(key, slot);
  return key;
}

StatusOr<std::vector<uint64_t>> ReadIdSlots(const runtime::Context& context, kv::Txn& txn, const kv::Span& span) {
  kv::Batch batch;
  batch.Scan(span);
  RETURN_IF_ERROR(txn.Run(context, batch));
  std::vector<uint64_t> ids;
  for (auto row = std::get<kv::ScanResponse>(batch.responses[0]).rows.Begin(); row.Next();) {
    std::string_view value = row.value();
    if (!ordered::ReadUint(value, ids.emplace_back())) return DataLossError("a slot has no transaction ID");
  }
  return ids;
}

StatusOr<std::optional<std::string>> ReadOutcomeRecord(const runtime::Context& context, kv::Txn& txn, uint64_t id,
                                                       Duration lock_timeout = {}) {
  kv::Batch batch;
  if (id != kHorizonId) batch.lock_timeout = lock_timeout;
  batch.Get(OutcomeKey(id));
  RETURN_IF_ERROR(txn.Run(context, batch));
  const auto* found = std::get_if<kv::GetResponse>(&batch.responses[0]);
  if (found == nullptr) return InternalError("unexpected response to a read of a transaction outcome");
  return found->value;
}

Status WriteOutcomeRecord(const runtime::Context& context, kv::Txn& txn, uint64_t id, std::string_view value,
                          Duration lock_timeout = {}) {
  kv::Batch batch;
  if (id != kHorizonId) batch.lock_timeout = lock_timeout;
  batch.Put(OutcomeKey(id), value);
  return txn.Run(context, batch);
}

// 0 if the cluster has never assigned an ID.
StatusOr<uint64_t> ReadHorizon(const runtime::Context& context, kv::Txn& txn) {
  ASSIGN_OR_RETURN(const std::optional<std::string> bytes, ReadOutcomeRecord(context, txn, kHorizonId));
  OutcomeHorizon horizon;
  if (bytes) RETURN_IF_ERROR(wire::Decode(*bytes, horizon));
  return horizon.tick;
}

// Drops the payload, so that the error of an internal transaction does not restart the client's.
Status OutcomeError(const Status& status) { return ToSqlError(status).WithPayload(nullptr); }

}  // namespace

AssignedId::~AssignedId() {
  log_.Release(value_, is_in_doubt_ ? OutcomeLog::Ending::kInDoubt : OutcomeLog::Ending::kCertain);
}

Status AssignedId::Record(const runtime::Context& context, kv::Txn& txn) const {
  if ((value_ & kRecordedFlag) == 0) return OkStatus();
  kv::Batch batch;
  is_in_doubt_ = true;
  batch.Insert(OutcomeKey(value_), kCommittedRecord, kv::InsertedKey::kFresh);
  const Status status = txn.Run(context, batch);
  if (!kv::GetError<kv::ConditionFailedError>(status)) return ToSqlError(status);
  return {Code::kAborted, "40001", "the transaction was reported as aborted while its node was unreachable"};
}

Status AssignedId::Commit(const runtime::Context& context, kv::Txn& txn) const {
  // A write could make a read-only transaction fail to serialize, and a historical one cannot write at all.
  const bool has_writes = txn.has_writes();
  if (has_writes) RETURN_IF_ERROR(Record(context, txn));
  RETURN_IF_ERROR(ToSqlError(txn.Commit(context)));
  if (!has_writes)
    RETURN_IF_ERROR(
        OutcomeError(database_.RunTxn(context, "outcome", [&](kv::Txn& own) { return Record(context, own); })));
  is_in_doubt_ = false;
  return OkStatus();
}

bool OutcomeLog::IsActive(kv::Feature feature) const {
  return services_.version == nullptr || services_.version->IsActive(feature);
}

Status OutcomeLog::LoadHorizon(const runtime::Context& context) {
  {
    const runtime::MutexLock lock(mutex_);
    if (knows_horizon_) return OkStatus();
  }
  uint64_t horizon = 0;
  RETURN_IF_ERROR(OutcomeError(services_.database.RunTxn(context, "outcome horizon", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(horizon, ReadHorizon(context, txn));
    if (horizon != 0) return OkStatus();
    horizon = TickAt(services_.database.Now());
    return WriteOutcomeRecord(context, txn, kHorizonId, wire::Encode(OutcomeHorizon{horizon}));
  })));
  const runtime::MutexLock lock(mutex_);
  knows_horizon_ = true;
  last_tick_ = std::max(last_tick_, horizon);
  return OkStatus();
}

uint64_t OutcomeLog::NextId(uint64_t tick_min, bool is_recorded) {
  const runtime::MutexLock lock(mutex_);
  last_tick_ = std::max(last_tick_ + 1, tick_min);
  const uint64_t gateway = services_.node.value() & kGatewayMask;
  const uint64_t id = last_tick_ << kTickShift | (is_recorded ? kRecordedFlag : 0) | gateway;
  running_.try_emplace(id);
  return id;
}

StatusOr<uint64_t> OutcomeLog::TakeSlot(const runtime::Context& context) {
  for (bool is_first = true;; is_first = false) {
    uint64_t slot = 0;
    {
      const runtime::MutexLock lock(mutex_);
      if (!free_slots_.empty()) {
        slot = free_slots_.back();
        free_slots_.pop_back();
        return slot;
      }
      if (!is_first || slots_in_doubt_.empty()) slots_in_doubt_.push_front(next_slot_++);
      slot = slots_in_doubt_.front();
      slots_in_doubt_.pop_front();
    }
    auto outcome = TransactionOutcome::kForgotten;
    const Status status = services_.database.RunTxn(context, "ID slot", [&](kv::Txn& txn) -> Status {
      const kv::Span span{IdSlotKey(services_.node, slot), IdSlotKey(services_.node, slot + 1)};
      ASSIGN_OR_RETURN(const std::vector<uint64_t> ids, ReadIdSlots(context, txn, span));
      ASSIGN_OR_RETURN(outcome, ids.empty() ? outcome : Find(context, ids[0], 1ms));
      return OkStatus();
    });
    if (status.ok() && outcome != TransactionOutcome::kInProgress) return slot;
    const runtime::MutexLock lock(mutex_);
    slots_in_doubt_.push_back(slot);
    RETURN_IF_ERROR(OutcomeError(status));
  }
}

// A snapshot that reads the slot first pushes the write past its deadline. The next attempt then takes a later ID.
StatusOr<uint64_t> OutcomeLog::Announce(const runtime::Context& context, uint64_t slot) {
  constexpr int kAttemptsMax = 16;
  constexpr Duration kTick = std::chrono::microseconds(kTickMicroseconds);
  for (int attempt = 0;; ++attempt) {
    const std::unique_ptr<kv::Txn> txn = services_.database.Begin({.name = "ID slot"});
    const Timestamp deadline{services_.database.Now().wall_ns + (kTick * (8 << attempt)).count(), 0};
    const uint64_t id = NextId(TickAt(deadline, kTick), true);
    std::string value;
    ordered::AppendUint(value, id);
    kv::Batch batch;
    batch.Put(IdSlotKey(services_.node, slot), value);
    txn->LimitCommit(deadline);
    Status status = txn->Run(context, batch);
    if (status.ok()) status = txn->Commit(context);
    if (status.ok()) return id;
    (void)txn->Rollback(context);
    Release(id, Ending::kCertain);
    if (attempt == kAttemptsMax || !context.Check().ok()) return OutcomeError(status);
  }
}

StatusOr<std::unique_ptr<AssignedId>> OutcomeLog::Assign(const runtime::Context& context) {
  kv::Database& database = services_.database;
  const bool is_recorded = IsActive(kv::Feature::kTransactionOutcomes);
  if (is_recorded) RETURN_IF_ERROR(LoadHorizon(context));
  if (!IsActive(kv::Feature::kSnapshots))
    return std::make_unique<AssignedId>(*this, database, NextId(TickAt(database.Now()), is_recorded));
  ASSIGN_OR_RETURN(const uint64_t slot, TakeSlot(context));
  const StatusOr<uint64_t> id = Announce(context, slot);
  const runtime::MutexLock lock(mutex_);
  if (!id.ok()) {
    slots_in_doubt_.push_back(slot);
    return id.status();
  }
  running_[*id] = slot;
  return std::make_unique<AssignedId>(*this, database, *id);
}

void OutcomeLog::Release(uint64_t id, Ending ending) {
  const runtime::MutexLock lock(mutex_);
  const std::optional<uint64_t> slot = running_.extract(id).mapped();
  if (slot) ending == Ending::kCertain ? free_slots_.push_back(*slot) : slots_in_doubt_.push_back(*slot);
}

StatusOr<TransactionSnapshot> OutcomeLog::SnapshotAt(const runtime::Context& context, Timestamp at) {
  // Programs cast the bounds to xid, of which 0 is invalid.
  TransactionSnapshot snapshot{.xmax = (TickAt(at) + 1) << kTickShift | 3};
  const std::unique_ptr<kv::Txn> then = services_.database.Begin({.name = "snapshot", .read_at = at});
  auto ids = ReadIdSlots(context, *then, {IdSlotKey(NodeId(0), 0), IdSlotKey(NodeId(UINT32_MAX), 0)});
  RETURN_IF_ERROR(OutcomeError(ids.status()));
  std::ranges::sort(*ids);
  kv::Batch records;
  records.wait = kv::WaitPolicy::kSkip;
  for (const uint64_t id : *ids) records.Get(OutcomeKey(id));
  if (!ids->empty()) RETURN_IF_ERROR(OutcomeError(then->Run(context, records)));
  for (size_t i = 0; i < ids->size() && (*ids)[i] < snapshot.xmax; ++i) {
    const uint64_t id = (*ids)[i];
    if (std::get<kv::GetResponse>(records.responses[i]).value) continue;
    ASSIGN_OR_RETURN(TransactionOutcome outcome, Find(context, id, kSnapshotLockTimeout));
    if (outcome == TransactionOutcome::kCommitted) {  // either after `at`, or its record was skipped as an intent
      const auto record = ReadOutcomeRecord(context, *then, id, 1min);
      RETURN_IF_ERROR(OutcomeError(record.status()));
      if (!record->has_value() && planted_ != kv::PlantedBug::kEndsIdsEarly) outcome = TransactionOutcome::kInProgress;
    }
    if (outcome == TransactionOutcome::kInProgress) snapshot.in_progress.push_back(id);
  }
  snapshot.xmin = snapshot.in_progress.empty() ? snapshot.xmax : snapshot.in_progress.front();
  return snapshot;
}

bool OutcomeLog::IsRunningHere(uint64_t id) {
  const runtime::MutexLock lock(mutex_);
  return running_.contains(id);
}

// False if the gateway does not respond. That is safe, because the record "aborted" then prevents the commit.
bool OutcomeLog::IsRunning(const runtime::Context& context, uint64_t id) {
  if (IsRunningHere(id)) return true;
  const NodeId gateway(id & kGatewayMask);
  if (!gateway || gateway == services_.node || !services_.signal_elsewhere) return false;
  const runtime::Context limited = context.WithTimeout(kGatewayTimeout);
  do {  // a node that has just restarted serves clients before all others have reconnected
    const StatusOr<bool> found =
        services_.signal_elsewhere(limited, gateway, {.kind = SessionSignal::Kind::kLook, .transaction = id});
    if (found.ok()) return *found;
  } while (context.runtime().scheduler().SleepFor(limited, 100ms).ok());
  return false;
}

StatusOr<TransactionOutcome> OutcomeLog::Find(const runtime::Context& context, uint64_t id, Duration lock_timeout) {
  if (id == 1 || id == 2) return TransactionOutcome::kCommitted;  // PostgreSQL's bootstrap and frozen IDs
  if (IsRunningHere(id)) return TransactionOutcome::kInProgress;
  const uint64_t tick = id >> kTickShift;
  if (tick > TickAt(services_.database.Now(), kFutureMargin)) {
    return Status(Code::kInvalidArgument, "22023", "transaction ID " + std::to_string(id) + " is in the future");
  }
  if ((id & kRecordedFlag) == 0) return TransactionOutcome::kForgotten;
  TransactionOutcome outcome = TransactionOutcome::kForgotten;
  const Status status = services_.database.RunTxn(context, "outcome", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(const std::optional<std::string> record, ReadOutcomeRecord(context, txn, id, lock_timeout));
    outcome = record == kCommittedRecord ? TransactionOutcome::kCommitted : TransactionOutcome::kAborted;
    if (record) return OkStatus();
    ASSIGN_OR_RETURN(const uint64_t horizon, ReadHorizon(context, txn));
    if (horizon == 0 || tick <= horizon) outcome = TransactionOutcome::kForgotten;
    if (horizon != 0 && IsRunning(context, id)) outcome = TransactionOutcome::kInProgress;
    if (outcome != TransactionOutcome::kAborted) return OkStatus();
    return WriteOutcomeRecord(context, txn, id, kAbortedRecord, lock_timeout);
  });
  if (kv::GetError<kv::LockConflictError>(status)) return TransactionOutcome::kInProgress;  // committing or prepared
  RETURN_IF_ERROR(OutcomeError(status));
  return outcome;
}

// Erases only up to the previous horizon, so that a concurrent Find cannot mistake an erased record for a missing one.
Status OutcomeLog::EraseExpired(const runtime::Context& context) {
  const uint64_t next = TickAt(services_.database.Now(), -kOutcomeRetention);
  const uint64_t due = TickAt(services_.database.Now(), -kOutcomeRetention - kOutcomeSweepInterval / 2);
  uint64_t previous = 0;
  RETURN_IF_ERROR(services_.database.RunTxn(context, "outcome horizon", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(previous, ReadHorizon(context, txn));
    if (previous == 0 || previous >= due) return OkStatus();
    return WriteOutcomeRecord(context, txn, kHorizonId, wire::Encode(OutcomeHorizon{next}));
  }));
  if (previous == 0 || previous >= due) return OkStatus();
  return services_.database.ClearSpan(context, {OutcomeKey(kHorizonId + 1), OutcomeKey(previous << kTickShift)});
}

Status OutcomeLog::Run(const runtime::Context& context) {
  for (;;) {
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kOutcomeSweepInterval));
    (void)EraseExpired(context.WithTimeout(1min)).ok();  // the next sweep covers a failed one
  }
}

}  // namespace orrery::sql
