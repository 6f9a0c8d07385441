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
constexpr uint64_t kHorizonId = 0;
constexpr std::string_view kCommittedRecord = "c";
constexpr std::string_view kAbortedRecord = "a";
constexpr Duration kOutcomeRetention = 24h;
constexpr Duration kOutcomeSweepInterval = 1h;
constexpr Duration kGatewayTimeout = 2s;
constexpr Duration kOutcomeLockTimeout = 1s;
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

StatusOr<std::optional<std::string>> ReadOutcomeRecord(const runtime::Context& context, kv::Txn& txn, uint64_t id) {
  kv::Batch batch;
  if (id != kHorizonId) batch.lock_timeout = kOutcomeLockTimeout;
  batch.Get(OutcomeKey(id));
  RETURN_IF_ERROR(txn.Run(context, batch));
  const auto* found = std::get_if<kv::GetResponse>(&batch.responses[0]);
  if (found == nullptr) return InternalError("unexpected response to a read of a transaction outcome");
  return found->value;
}

Status WriteOutcomeRecord(const runtime::Context& context, kv::Txn& txn, uint64_t id, std::string_view value) {
  kv::Batch batch;
  if (id != kHorizonId) batch.lock_timeout = kOutcomeLockTimeout;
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

AssignedId::~AssignedId() { log_.Release(value_); }

Status AssignedId::Record(const runtime::Context& context, kv::Txn& txn) const {
  if ((value_ & kRecordedFlag) == 0) return OkStatus();
  kv::Batch batch;
  batch.Insert(OutcomeKey(value_), kCommittedRecord, kv::InsertedKey::kFresh);
  const Status status = txn.Run(context, batch);
  if (!kv::GetError<kv::ConditionFailedError>(status)) return ToSqlError(status);
  return {Code::kAborted, "40001", "the transaction was reported as aborted while its node was unreachable"};
}

Status AssignedId::Commit(const runtime::Context& context, kv::Txn& txn) const {
  if (txn.has_writes()) {
    RETURN_IF_ERROR(Record(context, txn));
    return ToSqlError(txn.Commit(context));
  }
  // A write could make a read-only transaction fail to serialize, and a historical one cannot write at all.
  RETURN_IF_ERROR(ToSqlError(txn.Commit(context)));
  return OutcomeError(database_.RunTxn(context, "outcome", [&](kv::Txn& own) { return Record(context, own); }));
}

bool OutcomeLog::IsEnabled() const {
  return services_.version == nullptr || services_.version->IsActive(kv::Feature::kTransactionOutcomes);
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

StatusOr<std::unique_ptr<AssignedId>> OutcomeLog::Assign(const runtime::Context& context) {
  const bool is_recorded = IsEnabled();
  if (is_recorded) RETURN_IF_ERROR(LoadHorizon(context));
  const uint64_t now = TickAt(services_.database.Now());
  const runtime::MutexLock lock(mutex_);
  last_tick_ = std::max(last_tick_ + 1, now);
  const uint64_t gateway = services_.node.value() & kGatewayMask;
  const uint64_t id = last_tick_ << kTickShift | (is_recorded ? kRecordedFlag : 0) | gateway;
  running_.insert(id);
  return std::make_unique<AssignedId>(*this, services_.database, id);
}

void OutcomeLog::Release(uint64_t id) {
  const runtime::MutexLock lock(mutex_);
  running_.erase(id);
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

StatusOr<TransactionOutcome> OutcomeLog::Find(const runtime::Context& context, uint64_t id) {
  if (id == 1 || id == 2) return TransactionOutcome::kCommitted;  // PostgreSQL's bootstrap and frozen IDs
  if (IsRunningHere(id)) return TransactionOutcome::kInProgress;
  const uint64_t tick = id >> kTickShift;
  if (tick > TickAt(services_.database.Now(), kFutureMargin)) {
    return Status(Code::kInvalidArgument, "22023", "transaction ID " + std::to_string(id) + " is in the future");
  }
  if ((id & kRecordedFlag) == 0) return TransactionOutcome::kForgotten;
  TransactionOutcome outcome = TransactionOutcome::kForgotten;
  const Status status = services_.database.RunTxn(context, "outcome", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(const std::optional<std::string> record, ReadOutcomeRecord(context, txn, id));
    outcome = record == kCommittedRecord ? TransactionOutcome::kCommitted : TransactionOutcome::kAborted;
    if (record) return OkStatus();
    ASSIGN_OR_RETURN(const uint64_t horizon, ReadHorizon(context, txn));
    if (horizon == 0 || tick <= horizon) outcome = TransactionOutcome::kForgotten;
    if (horizon != 0 && IsRunning(context, id)) outcome = TransactionOutcome::kInProgress;
    if (outcome != TransactionOutcome::kAborted) return OkStatus();
    return WriteOutcomeRecord(context, txn, id, kAbortedRecord);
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
