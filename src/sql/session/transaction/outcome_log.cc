#include "sql/session/transaction/outcome_log.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/errors.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/catalog/advisory_keys.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/session/session_manager.h"
#include "orrery/sql/types/row_codec.h"

namespace orrery::sql {

struct IdOrigin {
  uint64_t id = 0;
  NodeId gateway;  // none if the transaction is known to have ended
  bool is_counted = false;
  bool may_be_foreign = false;  // if so, the lack of a record proves nothing
};

namespace {

// A timed ID consists of a tick, one flag and a node ID. Its magnitude is microseconds times 4096.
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
constexpr Duration kGatewayTimeout = 4s;  // a call on a link that has gone silent fails after 2.5 s
constexpr Duration kSnapshotLockTimeout = 200ms;
constexpr Duration kFutureMargin = 10s;  // the gateway's clock may be ahead

// The next counted ID at some time.
struct CounterMark {
  uint64_t tick = 0;
  uint64_t id = 0;
  template <class V>
  void Visit(V& v) {
    v(1, tick);
    v(2, id);
  }
};

// The log is complete for timed IDs with a later tick, and for counted IDs from `counted` on.
struct OutcomeHorizon {
  uint64_t tick = 0;
  uint64_t counted = 0;
  std::vector<CounterMark> marks = {};  // the future values of `counted`, oldest first
  template <class V>
  void Visit(V& v) {
    v(1, tick);
    v(2, counted);
    v(3, marks);
  }
};

uint64_t IdAfter(uint64_t id) { return uint32_t(id + 1) == 0 ? id + 1 + kFirstNormalXid : id + 1; }

uint64_t TickAt(Timestamp now, Duration offset = {}) {
  return uint64_t(std::max<int64_t>(1, FromUnixUs((now.wall_ns + offset.count()) / 1000) / kTickMicroseconds));
}

std::string OutcomeKey(uint64_t id) {
  std::string key(kv::kTableDataStart);
  AppendIndexPrefix(key, kSessionTableId.value(), kOutcomeIndex);
  ordered::AppendUint(key, id);
  return key;
}

kv::Span AllIdSlots() { return {IdCounterKey(), IdSlotKey(NodeId(UINT32_MAX), 0)}; }

std::string IdSlotValue(uint64_t id) {
  std::string value;
  ordered::AppendUint(value, id);
  return value;
}

struct IdSlots {
  IdOrigin OriginOf(uint64_t id) const {
    if (!counter || id < counter->first)
      return {id, NodeId(id & kGatewayMask), false, counter && id > counter->last_timed};
    if (const auto found = gateways.find(id); found != gateways.end()) return {id, found->second, true};
    return {id, NodeId(), true, id < counter->resumed};
  }

  std::optional<IdCounter> counter;
  std::map<uint64_t, NodeId> gateways;  // by ID
};

StatusOr<IdSlots> ReadIdSlots(const runtime::Context& context, kv::Txn& txn, const kv::Span& span) {
  kv::Batch batch;
  batch.Scan(span);
  RETURN_IF_ERROR(txn.Run(context, batch));
  std::string prefix(kv::kTableDataStart);
  AppendIndexPrefix(prefix, kSessionTableId.value(), kIdSlotIndex);
  IdSlots slots;
  for (auto row = std::get<kv::ScanResponse>(batch.responses[0]).rows.Begin(); row.Next();) {
    std::string_view key = row.key().substr(prefix.size());
    std::string_view value = row.value();
    uint64_t node = 0;
    uint64_t id = 0;
    if (!ordered::ReadUint(key, node)) return DataLossError("a slot has no node ID");
    if (node == 0) RETURN_IF_ERROR(wire::Decode(value, slots.counter.emplace()));
    else if (ordered::ReadUint(value, id)) slots.gateways[id] = NodeId(node);
    else return DataLossError("a slot has no transaction ID");
  }
  return slots;
}

// In a separate transaction, because these keys change too often for a writer to depend on them.
StatusOr<IdSlots> ReadCurrentIdSlots(const runtime::Context& context, kv::Database& database, const kv::Span& span) {
  IdSlots slots;
  RETURN_IF_ERROR(database.RunTxn(context, "ID slot", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(slots, ReadIdSlots(context, txn, span));
    return OkStatus();
  }));
  return slots;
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

// The tick is 0 if the cluster has never assigned an ID.
StatusOr<OutcomeHorizon> ReadHorizon(const runtime::Context& context, kv::Txn& txn) {
  ASSIGN_OR_RETURN(const std::optional<std::string> bytes, ReadOutcomeRecord(context, txn, kHorizonId));
  OutcomeHorizon horizon;
  if (bytes) RETURN_IF_ERROR(wire::Decode(*bytes, horizon));
  return horizon;
}

// Drops the payload, so that the error of an internal transaction does not restart the client's.
Status OutcomeError(const Status& status) { return ToSqlError(status).WithPayload(nullptr); }

// A transaction can commit at a timestamp below that of its ID's assignment, so `then` may see its rows although the
// counter had not reached the ID. Raises xmax above such IDs, and counts the others up to there as in progress.
Status AddEarlyCommits(const runtime::Context& context, kv::Txn& then, TransactionSnapshot& snapshot) {
  constexpr uint64_t kLaterIdsMax = 100'000;
  const uint64_t end = snapshot.xmax + kLaterIdsMax;
  kv::Batch batch;
  batch.lock_timeout = kSnapshotLockTimeout;
  batch.Scan({OutcomeKey(snapshot.xmax), OutcomeKey(end)});
  Status status = then.Run(context, batch);
  if (kv::GetError<kv::LockConflictError>(status)) {  // a committing or prepared transaction must not hide the others
    batch.Clear();
    batch.wait = kv::WaitPolicy::kSkip;
    batch.Scan({OutcomeKey(snapshot.xmax), OutcomeKey(end)});
    status = then.Run(context, batch);
  }
  RETURN_IF_ERROR(status);
  for (auto row = std::get<kv::ScanResponse>(batch.responses[0]).rows.Begin(); row.Next();) {
    for (; OutcomeKey(snapshot.xmax) < row.key(); snapshot.xmax = IdAfter(snapshot.xmax))
      snapshot.in_progress.push_back(snapshot.xmax);
    snapshot.xmax = IdAfter(snapshot.xmax);
  }
  return OkStatus();
}

}  // namespace

AssignedId::~AssignedId() {
  log_.Release(value_, is_in_doubt_ ? OutcomeLog::Ending::kInDoubt : OutcomeLog::Ending::kCertain);
}

Status AssignedId::Record(const runtime::Context& context, kv::Txn& txn) const {
  if (recording_ == Recording::kOff) return OkStatus();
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
    ASSIGN_OR_RETURN(const OutcomeHorizon stored, ReadHorizon(context, txn));
    horizon = stored.tick;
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
      ASSIGN_OR_RETURN(const IdSlots slots, ReadIdSlots(context, txn, span));
      ASSIGN_OR_RETURN(outcome, slots.gateways.empty() ? outcome : Find(context, slots.gateways.begin()->first, 1ms));
      return OkStatus();
    });
    if (status.ok() && outcome != TransactionOutcome::kInProgress) return slot;
    const runtime::MutexLock lock(mutex_);
    slots_in_doubt_.push_back(slot);
    RETURN_IF_ERROR(OutcomeError(status));
  }
}

// A snapshot that reads the slot first pushes the write past its deadline. The next attempt then takes a later ID.
StatusOr<uint64_t> OutcomeLog::AnnounceTimed(const runtime::Context& context, uint64_t slot) {
  constexpr int kAttemptsMax = 16;
  constexpr Duration kTick = std::chrono::microseconds(kTickMicroseconds);
  for (int attempt = 0;; ++attempt) {
    const std::unique_ptr<kv::Txn> txn =
        services_.database.Begin({.isolation = kv::IsolationLevel::kSerializable, .name = "ID slot"});
    const Timestamp deadline{services_.database.Now().wall_ns + (kTick * (8 << attempt)).count(), 0};
    const auto counter = ReadIdCounter(context, *txn);  // another node may have learnt of the upgrade first
    if (counter.ok() && counter->has_value()) return AnnounceCounted(context, slot);
    const uint64_t id = NextId(TickAt(deadline, kTick), true);
    kv::Batch batch;
    batch.Put(IdSlotKey(services_.node, slot), IdSlotValue(id));
    txn->LimitCommit(deadline);
    Status status = counter.ok() ? txn->Run(context, batch) : counter.status();
    if (status.ok()) status = txn->Commit(context);
    if (status.ok()) return id;
    IgnoreError(txn->Rollback(context), "an abandoned transaction expires");
    Release(id, Ending::kCertain);
    if (attempt == kAttemptsMax || !context.Check().ok()) return OutcomeError(status);
  }
}

// A standby begins to count when it is promoted, so that it continues above the IDs of its primary.
bool OutcomeLog::MayCount() const { return IsActive(kv::Feature::kOrderedCounters) && !services_.catalog.is_standby(); }

StatusOr<IdCounter> OutcomeLog::OpenCounter(const runtime::Context& context) {
  {
    const runtime::MutexLock lock(mutex_);
    if (counter_) return *counter_;
  }
  IdCounter counter;
  RETURN_IF_ERROR(OutcomeError(services_.database.RunTxn(context, "ID counter", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(const IdSlots slots, ReadIdSlots(context, txn, AllIdSlots()));
    counter = slots.counter.value_or(IdCounter());
    if (slots.counter) return OkStatus();
    const Timestamp deadline{services_.database.Now().wall_ns + kFutureMargin.count(), 0};
    txn.LimitCommit(deadline);
    counter.last_timed = slots.gateways.empty() ? 0 : slots.gateways.rbegin()->first;
    counter.first = counter.next = std::max(IdAfter(counter.last_timed), FirstIdAt(services_.database.Now()));
    kv::Batch batch;
    batch.Put(IdCounterKey(), wire::Encode(counter));
    return txn.Run(context, batch);
  })));
  const runtime::MutexLock lock(mutex_);
  return counter_.emplace(counter);
}

struct OutcomeLog::Applicant {
  uint64_t slot = 0;
  uint64_t id = 0;
  bool has_left = false;
};

// Concurrent callers share an increment, which one of them runs.
StatusOr<uint64_t> OutcomeLog::AnnounceCounted(const runtime::Context& context, uint64_t slot) {
  RETURN_IF_ERROR(OpenCounter(context).status());
  const auto own = std::make_shared<Applicant>(Applicant{.slot = slot});
  Applicants served;
  {
    const runtime::MutexLock lock(mutex_);
    applicants_.push_back(own);
    Status waited;
    while (waited.ok() && is_incrementing_ && own->id == 0) waited = incremented_.Wait(context, mutex_);
    if (own->id != 0) return own->id;
    own->has_left = !waited.ok();
    RETURN_IF_ERROR(OutcomeError(waited));
    is_incrementing_ = true;
    std::erase_if(applicants_, [](const auto& applicant) { return applicant->has_left; });
  }
  StatusOr<uint64_t> id = Increment(context, served);
  // IDs that were stored but never handed out count as aborted.
  while (id.status().code() == Code::kAmbiguous && context.Check().ok()) id = Increment(context, served);
  const runtime::MutexLock lock(mutex_);
  is_incrementing_ = false;
  announced_from_ = UINT64_MAX;
  incremented_.NotifyAll();
  if (!id.ok()) {
    own->has_left = true;
    applicants_.insert(applicants_.begin(), served.begin(), served.end());
    return OutcomeError(id.status());
  }
  for (const auto& applicant : served) {
    applicant->id = std::exchange(*id, IdAfter(*id));
    if (!applicant->has_left) running_.try_emplace(applicant->id);
  }
  return own->id;
}

// Adds to `applicants` all that have arrived by the time it has the lock, and returns the ID of the first.
StatusOr<uint64_t> OutcomeLog::Increment(const runtime::Context& context, Applicants& applicants) {
  uint64_t first = 0;
  RETURN_IF_ERROR(services_.database.RunTxn(context, "ID counter", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(std::optional<IdCounter> counter, ReadIdCounter(context, txn, kv::LockStrength::kExclusive));
    if (!counter) return DataLossError("the counter of transaction IDs is missing");
    first = counter->next;
    {
      const runtime::MutexLock lock(mutex_);
      announced_from_ = first;
      for (auto& applicant : std::exchange(applicants_, {})) applicants.push_back(std::move(applicant));
      std::erase_if(applicants, [](const auto& applicant) { return applicant->has_left; });
    }
    kv::Batch batch;
    for (const auto& applicant : applicants) {  // the counter's lock covers the slots, so that one round commits all
      batch.PutEntry(IdSlotKey(services_.node, applicant->slot), IdSlotValue(counter->next));
      counter->next = IdAfter(counter->next);
    }
    batch.Put(IdCounterKey(), wire::Encode(*counter));
    return txn.Run(context, batch);
  }));
  return first;
}

StatusOr<std::unique_ptr<AssignedId>> OutcomeLog::Assign(const runtime::Context& context) {
  kv::Database& database = services_.database;
  const bool is_recorded = IsActive(kv::Feature::kTransactionOutcomes);
  const auto recording = is_recorded ? AssignedId::Recording::kOn : AssignedId::Recording::kOff;
  if (is_recorded) RETURN_IF_ERROR(LoadHorizon(context));
  if (!IsActive(kv::Feature::kSnapshots))
    return std::make_unique<AssignedId>(*this, database, NextId(TickAt(database.Now()), is_recorded), recording);
  ASSIGN_OR_RETURN(const uint64_t slot, TakeSlot(context));
  const StatusOr<uint64_t> id = MayCount() ? AnnounceCounted(context, slot) : AnnounceTimed(context, slot);
  const runtime::MutexLock lock(mutex_);
  if (!id.ok()) {
    slots_in_doubt_.push_back(slot);
    return id.status();
  }
  running_[*id] = slot;
  return std::make_unique<AssignedId>(*this, database, *id, recording);
}

void OutcomeLog::Release(uint64_t id, Ending ending) {
  const runtime::MutexLock lock(mutex_);
  const std::optional<uint64_t> slot = running_.extract(id).mapped();
  if (slot) ending == Ending::kCertain ? free_slots_.push_back(*slot) : slots_in_doubt_.push_back(*slot);
}

// No ID below the result is announced after `at`. `stored` is the counter at that time.
StatusOr<uint64_t> OutcomeLog::BoundAt(const runtime::Context& context, Timestamp at,
                                       const std::optional<IdCounter>& stored) {
  if (stored) return stored->next;
  const uint64_t timed = (TickAt(at) + 1) << kTickShift | kFirstNormalXid;
  if (!MayCount()) return timed;
  ASSIGN_OR_RETURN(const IdCounter counter, OpenCounter(context));
  return counter.last_timed < timed ? counter.first : timed;
}

StatusOr<TransactionSnapshot> OutcomeLog::SnapshotAt(const runtime::Context& context, Timestamp at) {
  const std::unique_ptr<kv::Txn> then = services_.database.Begin({.name = "snapshot", .read_at = at});
  const StatusOr<IdSlots> slots = ReadIdSlots(context, *then, AllIdSlots());
  RETURN_IF_ERROR(OutcomeError(slots.status()));
  TransactionSnapshot snapshot;
  ASSIGN_OR_RETURN(snapshot.xmax, BoundAt(context, at, slots->counter));
  kv::Batch records;
  records.wait = kv::WaitPolicy::kSkip;
  for (const auto& [id, gateway] : slots->gateways) records.Get(OutcomeKey(id));
  if (!records.requests.empty()) RETURN_IF_ERROR(OutcomeError(then->Run(context, records)));
  auto response = records.responses.begin();
  for (const auto& [id, gateway] : slots->gateways) {
    if (std::get<kv::GetResponse>(*response++).value || id >= snapshot.xmax) continue;
    ASSIGN_OR_RETURN(TransactionOutcome outcome, Decide(context, slots->OriginOf(id), kSnapshotLockTimeout));
    if (outcome == TransactionOutcome::kCommitted) {  // either after `at`, or its record was skipped as an intent
      const auto record = ReadOutcomeRecord(context, *then, id, 1min);
      RETURN_IF_ERROR(OutcomeError(record.status()));
      if (!record->has_value() && planted_ != kv::PlantedBug::kEndsIdsEarly) outcome = TransactionOutcome::kInProgress;
    }
    if (outcome == TransactionOutcome::kInProgress) snapshot.in_progress.push_back(id);
  }
  if (slots->counter) RETURN_IF_ERROR(OutcomeError(AddEarlyCommits(context, *then, snapshot)));
  // As in PostgreSQL, xmax follows the latest ID that has ended.
  for (auto& running = snapshot.in_progress; !running.empty() && IdAfter(running.back()) == snapshot.xmax;
       running.pop_back())
    snapshot.xmax = running.back();
  snapshot.xmin = snapshot.in_progress.empty() ? snapshot.xmax : snapshot.in_progress.front();
  return snapshot;
}

bool OutcomeLog::IsRunningHere(uint64_t id) {
  const runtime::MutexLock lock(mutex_);
  return running_.contains(id) || id >= announced_from_;
}

// False if the gateway does not respond. That is safe, because the record "aborted" then prevents the commit.
bool OutcomeLog::IsRunning(const runtime::Context& context, const IdOrigin& origin) {
  const NodeId gateway = origin.gateway;
  if (gateway == services_.node) return IsRunningHere(origin.id);
  if (!gateway || !services_.signal_elsewhere) return false;
  const runtime::Context limited = context.WithTimeout(kGatewayTimeout);
  do {  // a node that has just restarted serves clients before all others have reconnected
    const StatusOr<bool> found =
        services_.signal_elsewhere(limited, gateway, {.kind = SessionSignal::Kind::kLook, .transaction = origin.id});
    if (found.ok()) return *found;
  } while (context.runtime().scheduler().SleepFor(limited, 100ms).ok());
  return false;
}

StatusOr<TransactionOutcome> OutcomeLog::Find(const runtime::Context& context, uint64_t id, Duration lock_timeout) {
  if (id == 1 || id == 2) return TransactionOutcome::kCommitted;  // PostgreSQL's bootstrap and frozen IDs
  const StatusOr<IdSlots> slots = ReadCurrentIdSlots(context, services_.database, AllIdSlots());
  RETURN_IF_ERROR(OutcomeError(slots.status()));
  if (slots->counter ? id >= slots->counter->next
                     : id >> kTickShift > TickAt(services_.database.Now(), kFutureMargin)) {
    return Status(Code::kInvalidArgument, "22023", "transaction ID " + std::to_string(id) + " is in the future");
  }
  return Decide(context, slots->OriginOf(id), lock_timeout);
}

StatusOr<TransactionOutcome> OutcomeLog::Decide(const runtime::Context& context, const IdOrigin& origin,
                                                Duration lock_timeout) {
  const uint64_t id = origin.id;
  {
    const runtime::MutexLock lock(mutex_);
    if (running_.contains(id)) return TransactionOutcome::kInProgress;
  }
  if (!origin.is_counted && (id & kRecordedFlag) == 0) return TransactionOutcome::kForgotten;
  TransactionOutcome outcome = TransactionOutcome::kForgotten;
  const Status status = services_.database.RunTxn(context, "outcome", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(const std::optional<std::string> record, ReadOutcomeRecord(context, txn, id, lock_timeout));
    outcome = record == kCommittedRecord ? TransactionOutcome::kCommitted : TransactionOutcome::kAborted;
    if (record) return OkStatus();
    ASSIGN_OR_RETURN(const OutcomeHorizon horizon, ReadHorizon(context, txn));
    const bool is_expired = origin.is_counted ? id < horizon.counted : id >> kTickShift <= horizon.tick;
    if (horizon.tick == 0 || is_expired || origin.may_be_foreign) outcome = TransactionOutcome::kForgotten;
    if (horizon.tick != 0 && IsRunning(context, origin)) outcome = TransactionOutcome::kInProgress;
    if (outcome != TransactionOutcome::kAborted) return OkStatus();
    return WriteOutcomeRecord(context, txn, id, kAbortedRecord, lock_timeout);
  });
  if (kv::GetError<kv::LockConflictError>(status)) return TransactionOutcome::kInProgress;  // committing or prepared
  RETURN_IF_ERROR(OutcomeError(status));
  return outcome;
}

// Erases only up to the previous horizon, so that a concurrent Find cannot mistake an erased record for a missing one.
Status OutcomeLog::EraseExpired(const runtime::Context& context) {
  ASSIGN_OR_RETURN(const IdSlots slots, ReadCurrentIdSlots(context, services_.database, AllIdSlots()));
  const Timestamp now = services_.database.Now();
  const uint64_t expired = TickAt(now, -kOutcomeRetention);
  uint64_t end = 0;
  RETURN_IF_ERROR(services_.database.RunTxn(context, "outcome horizon", [&](kv::Txn& txn) -> Status {
    end = 0;
    ASSIGN_OR_RETURN(OutcomeHorizon horizon, ReadHorizon(context, txn));
    std::vector<CounterMark>& marks = horizon.marks;
    const bool adds_mark =
        slots.counter && (marks.empty() || marks.back().tick < TickAt(now, -kOutcomeSweepInterval / 2));
    const bool advances = horizon.tick < TickAt(now, -kOutcomeRetention - kOutcomeSweepInterval / 2);
    if (horizon.tick == 0 || (!adds_mark && !advances)) return OkStatus();
    if (adds_mark) marks.push_back({TickAt(now), slots.counter->next});
    if (advances) {
      end = std::max(horizon.counted,
                     std::min(horizon.tick << kTickShift, slots.counter ? slots.counter->first : UINT64_MAX));
      horizon.tick = expired;
      for (; !marks.empty() && marks.front().tick <= expired; marks.erase(marks.begin()))
        horizon.counted = marks.front().id;
    }
    return WriteOutcomeRecord(context, txn, kHorizonId, wire::Encode(horizon));
  }));
  if (end == 0) return OkStatus();
  return services_.database.ClearSpan(context, {OutcomeKey(kHorizonId + 1), OutcomeKey(end)});
}

Status OutcomeLog::Run(const runtime::Context& context) {
  for (;;) {
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kOutcomeSweepInterval));
    IgnoreError(EraseExpired(context.WithTimeout(1min)), "the next sweep covers a failed one");
  }
}

}  // namespace orrery::sql
