#include "sql/catalog/lease_manager.h"

#include "orrery/base/hash.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/errors.h"
#include "sql/catalog/catalog_impl.h"

namespace orrery::sql {

namespace {
// A refused or unreachable holder is asked again after this long.
constexpr Duration kRetryPause = 50ms;
constexpr int kTakeHoldAttemptsMax = 10;
constexpr Duration kReleaseWait = 2s;  // of one request, after which the holder's lease is checked again

TableLockMode ModeOfRelease(const ReleaseRequest& request) {
  return request.mode == 0 ? TableLockMode::kAccessExclusive : TableLockMode(request.mode);
}

const std::optional<std::string>& ValueOf(const kv::Batch& batch, size_t i) {
  return std::get<kv::GetResponse>(batch.responses[i]).value;
}
}  // namespace

LeaseManager::LeaseManager(runtime::Runtime& runtime, kv::Database& db, const CatalogOptions& options)
    : runtime_(runtime), db_(db), options_(options) {}

Timestamp LeaseManager::expiration() const { return {expiration_wall_ns_.load(std::memory_order_acquire), 0}; }

bool LeaseManager::wants_renewal() const {
  return expiration().wall_ns - db_.Now().wall_ns < options_.lease_duration.count() / 2;
}

void LeaseManager::RetireLocked(Held& held) {
  if (!held.current) return;
  held.current->ended = true;
  const TableDescriptor& table = held.current->table->descriptor;
  const auto named = by_name_.find(Name(table.schema.value(), table.name));
  if (named != by_name_.end() && named->second == held.current) by_name_.erase(named);
  held.current.reset();
  generation_.fetch_add(1, std::memory_order_release);
}

void LeaseManager::EndAll() {
  runtime::MutexLock lock(mutex_);
  for (auto& [id, held] : by_id_) {  // the order has no effect
    held.state->lapse_wall_ns = expiration().wall_ns;
    RetireLocked(held);
  }
  by_id_.clear();
  epoch_ = 0;
}

Status LeaseManager::EnsureNodeLease(const runtime::Context& context) {
  if (db_.Now() < expiration()) return OkStatus();
  return Renew(context);
}

Status LeaseManager::Renew(const runtime::Context& context) {
  {
    runtime::MutexLock lock(mutex_);
    RETURN_IF_ERROR(runtime::WaitUntil(context, mutex_, renewed_, [&] { return !renewing_; }));
    if (!wants_renewal()) return OkStatus();
    renewing_ = true;
  }
  const Timestamp old_expiration = expiration();
  bool lapsed = false;
  uint64_t epoch = 0;
  Timestamp until;
  Status status = db_.RunTxn(context, "renew descriptor lease", [&](kv::Txn& txn) {
    // Each attempt decides again, because none could prolong a lease that has ended during an earlier one.
    if (!lapsed && old_expiration <= db_.Now()) {
      lapsed = true;
      EndAll();
    }
    kv::Batch read;
    read.Get(NodeLeaseKey(options_.node), kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, read));
    NodeLeaseRecord record;
    if (ValueOf(read, 0)) RETURN_IF_ERROR(wire::Decode(*ValueOf(read, 0), record));
    // An unbroken lease is prolonged before its end or not at all: others may act on its end.
    if (lapsed) ++record.epoch;
    else txn.LimitCommit(old_expiration);
    const Timestamp now = db_.Now();
    record.expiration = {now.wall_ns + options_.lease_duration.count(), 0};
    epoch = record.epoch;
    until = record.expiration;
    kv::Batch write;
    write.Put(NodeLeaseKey(options_.node), wire::Encode(record));
    return txn.Run(context, write);
  });
  runtime::MutexLock lock(mutex_);
  renewing_ = false;
  renewed_.NotifyAll();
  if (!status.ok()) return status.Annotate("renewing the node's descriptor lease");
  epoch_ = epoch;
  expiration_wall_ns_.store(until.wall_ns, std::memory_order_release);
  return OkStatus();
}

TableLeasePtr LeaseManager::FindPinned(TableUser& user, const Wanted& wanted) {
  if (!is_live()) return nullptr;
  runtime::MutexLock lock(mutex_);
  const auto it = by_name_.find(Name(wanted.schema.value(), wanted.name));
  if (it == by_name_.end()) return nullptr;
  if (it->second->table->schema_name == wanted.schema_name)
    return user.TryPin(it->second, wanted.mode) ? it->second : nullptr;
  RetireLocked(by_id_[it->second->table->id().value()]);  // the schema was renamed
  return nullptr;
}

TablePtr LeaseManager::Peek(DescriptorId id) {
  runtime::MutexLock lock(mutex_);
  const auto it = by_id_.find(id.value());
  return is_live() && it != by_id_.end() && it->second.current ? it->second.current->table : nullptr;
}

StatusOr<DescriptorId> LeaseManager::Resolve(const runtime::Context& context, const Wanted& wanted) {
  {
    runtime::MutexLock lock(mutex_);
    const auto it = by_name_.find(Name(wanted.schema.value(), wanted.name));
    if (it != by_name_.end()) return it->second->table->id();
  }
  ASSIGN_OR_RETURN(const CommittedValue found, ReadCommitted(context, db_, NamespaceKey(wanted.schema, wanted.name)));
  NamespaceRecord record;
  if (found.value) RETURN_IF_ERROR(wire::Decode(*found.value, record));
  return record.table ? DescriptorId() : record.id;
}

StatusOr<TableLeasePtr> LeaseManager::Acquire(const runtime::Context& context, TableUser& user, const Wanted& wanted) {
  DescriptorId gone;
  for (;;) {  // a round is repeated only because of another transaction's schema change
    RETURN_IF_ERROR(EnsureNodeLease(context));
    if (TableLeasePtr lease = FindPinned(user, wanted)) return lease;
    ASSIGN_OR_RETURN(const DescriptorId id, Resolve(context, wanted));
    if (!id) RETURN_IF_ERROR(refresh_names_(context, wanted.database));
    if (!id || id == gone) return TableLeasePtr();
    ASSIGN_OR_RETURN(const std::optional<TableLeasePtr> lease, TakeHold(context, user, id, wanted));
    if (lease && *lease) return *lease;
    if (lease) gone = id;  // another table may have taken its name
    RETURN_IF_ERROR(context.Check());
  }
}

StatusOr<TableLeasePtr> LeaseManager::AcquireById(const runtime::Context& context, TableUser& user, DescriptorId id,
                                                  Duration margin) {
  for (int attempt = 0; attempt < kTakeHoldAttemptsMax; ++attempt) {
    if (db_.Now().wall_ns + margin.count() < expiration().wall_ns) {
      runtime::MutexLock lock(mutex_);
      const auto it = by_id_.find(id.value());
      if (it != by_id_.end() && it->second.current && user.TryPin(it->second.current, TableLockMode::kAccessShare))
        return it->second.current;
    } else {
      RETURN_IF_ERROR(Renew(context));
      continue;
    }
    // Leases are taken by name, and the name may change meanwhile.
    ASSIGN_OR_RETURN(const CommittedValue stored, ReadCommitted(context, db_, DescriptorKey(id)));
    if (!stored.value) return TableLeasePtr();
    ASSIGN_OR_RETURN(const TableDescriptor descriptor, DecodeDescriptor(*stored.value));
    ASSIGN_OR_RETURN(const std::string schema, name_of_schema_(context, descriptor.schema));
    ASSIGN_OR_RETURN(const TableLeasePtr lease, Acquire(context, user, {descriptor.schema, schema, descriptor.name}));
    if (lease && lease->table->id() == id) return lease;
  }
  return Status(Code::kAborted, "40001", "relation " + ToString(id) + " keeps changing");
}

// Waits for all of `gates` but the version gate. Returns those that were found free.
StatusOr<Gates> LeaseManager::PassGates(const runtime::Context& context, const TableUser& user, DescriptorId id,
                                        TableLockMode mode, Gates gates) {
  using enum TableLockMode;
  std::vector<TableLockKey> keys{{id, TableLockKey::Kind::kVersion}};
  for (const TableLockMode strong : {kShare, kShareRowExclusive, kExclusive, kAccessExclusive})
    if ((gates & GateOf(strong)) != 0) keys.push_back({.table = id, .mode = strong});
  gates |= kVersionGate;
  while (!keys.empty()) {
    ASSIGN_OR_RETURN(const std::optional<TableLockKey> held, FindHeldGate(context, db_, keys));
    if (!held) break;
    std::erase_if(keys, [&](const TableLockKey& key) { return key.kind == held->kind && key.mode == held->mode; });
    if (held->kind == TableLockKey::Kind::kVersion) {
      gates &= ~kVersionGate;
      continue;
    }
    RETURN_IF_ERROR(user.Wait(context, {id, TableLockKey::Kind::kWanted, mode}, kv::LockStrength::kNone,
                              [&](const runtime::Context& c) { return AwaitGate(c, db_, *held, user.pid()); }));
  }
  return gates;
}

StatusOr<LeaseManager::Checked> LeaseManager::ReadDescriptor(const runtime::Context& context, const TableUser& user,
                                                             DescriptorId id, TableLockMode mode, Gates open) {
  Checked out{.open = open};
  ASSIGN_OR_RETURN(CommittedValue stored, ReadCommitted(context, db_, DescriptorKey(id)));
  if (!stored.value) return out;
  ASSIGN_OR_RETURN(out.descriptor, DecodeDescriptor(*stored.value));
  const bool is_new_user = (open & GateOf(TableLockMode::kAccessExclusive)) != 0;
  if (is_new_user && !(has_lock_modes() && HasGates(*out.descriptor))) {  // the descriptor itself is the gate
    RETURN_IF_ERROR(RunTxnOfSession(context, db_, "wait for schema change", user.pid(), [&](kv::Txn& txn) {
      kv::Batch read;
      read.Get(DescriptorKey(id), kv::LockStrength::kShared);
      RETURN_IF_ERROR(user.RunLock(context, txn, id, mode, read));
      out.is_void = ValueOf(read, 0) != stored.value;
      return OkStatus();
    }));
  } else if (is_new_user && stored.is_changing && (open & kVersionGate) != 0) {
    // The writer holds no gate: it has only just begun, or an older release has prepared it.
    out.is_void = true;
    RETURN_IF_ERROR(runtime_.scheduler().SleepFor(context, kRetryPause));
  }
  out.fingerprint = Hash64(*stored.value);
  return out;
}

StatusOr<std::optional<TableLeasePtr>> LeaseManager::TakeHold(const runtime::Context& context, TableUser& user,
                                                              DescriptorId id, const Wanted& wanted) {
  const std::optional<TableLeasePtr> again;
  Held before;
  uint64_t epoch = 0;
  {
    runtime::MutexLock lock(mutex_);
    before = by_id_[id.value()];
    epoch = epoch_;
  }
  if (epoch == 0) return again;
  if (before.epoch != epoch) {
    RETURN_IF_ERROR(db_.RunTxn(context, "take hold of table", [&](kv::Txn& txn) {
      kv::Batch read, write;
      read.Get(HoldKey(id, options_.node), kv::LockStrength::kExclusive);
      RETURN_IF_ERROR(txn.Run(context, read));
      HoldRecord hold;
      if (ValueOf(read, 0)) RETURN_IF_ERROR(wire::Decode(*ValueOf(read, 0), hold));
      if (hold.epoch >= epoch) return OkStatus();
      write.Put(HoldKey(id, options_.node), wire::Encode(HoldRecord{.node = options_.node, .epoch = epoch}));
      return txn.Run(context, write);
    }));
  }
  const Gates closed = user.GatesTo(id, wanted.mode) & before.state->closed.load();
  ASSIGN_OR_RETURN(const Gates open, PassGates(context, user, id, wanted.mode, closed));
  ASSIGN_OR_RETURN(Checked checked, ReadDescriptor(context, user, id, wanted.mode, open));
  if ((closed & ~kVersionGate) != 0) RETURN_IF_ERROR(refresh_names_(context, wanted.database));
  const std::optional<TableDescriptor>& found = checked.descriptor;
  TableLeasePtr lease = before.current;
  if (!found || found->state == DescriptorState::kDropped || found->name != wanted.name ||
      found->schema != wanted.schema) {
    lease = nullptr;
  } else if (!lease || lease->fingerprint != checked.fingerprint) {
    lease = std::make_shared<TableLease>(MakeTable(*found, std::string(wanted.schema_name)), before.state,
                                         checked.fingerprint);
  }
  runtime::MutexLock lock(mutex_);
  Held& held = by_id_[id.value()];
  if (held.state != before.state || epoch_ != epoch) return again;
  held.epoch = epoch;
  if (checked.is_void || held.events != before.events || held.current != before.current) return again;
  if (lease != held.current) {
    RetireLocked(held);
    ++held.events;
  }
  if (!lease) return std::optional(lease);
  held.current = by_name_[Name(wanted.schema.value(), wanted.name)] = lease;
  held.state->fingerprint = lease->fingerprint;
  held.state->closed &= ~open;
  // The version may be replaced without another message, so nothing that is derived from it may be cached.
  if ((held.state->closed & kVersionGate) != 0) generation_.fetch_add(1, std::memory_order_release);
  return user.TryPin(lease, wanted.mode, kVersionGate) ? std::optional(lease) : again;
}

StatusOr<Timestamp> LeaseManager::Release(const runtime::Context& context, const ReleaseRequest& request,
                                          const TableUser* except) {
  if (request.mode > uint8_t(TableLockMode::kAccessExclusive)) return InvalidArgumentError("unknown table lock mode");
  const runtime::Context limited = context.WithTimeout(Duration(request.wait_ns));
  const TableLockMode mode = ModeOfRelease(request);
  {
    runtime::MutexLock lock(mutex_);
    Held& held = by_id_[request.table.value()];
    ++held.events;
    held.state->closed |= request.version != 0 ? kVersionGate : GateOf(mode);
    generation_.fetch_add(1, std::memory_order_release);
    if (request.version == 0 && mode == TableLockMode::kAccessExclusive && held.current) {
      held.released = held.current->table;
      RetireLocked(held);
    }
  }
  RETURN_IF_ERROR(
      users_.Await(limited, {request.table, mode, request.version != 0 ? request.version : UINT64_MAX, except}));
  TablePtr released;
  {
    runtime::MutexLock lock(mutex_);
    released.swap(by_id_[request.table.value()].released);
  }
  if (released && on_released_) on_released_(limited, *released);
  return db_.Now();
}

StatusOr<bool> LeaseManager::ReleaseHolder(const runtime::Context& context, const TableUser& user,
                                           const ReleaseRequest& request, const HoldRecord& hold, Timestamp& released) {
  const Timestamp now = db_.Now();  // before the read, which prevents a renewal below it
  kv::Batch read;
  read.Get(NodeLeaseKey(hold.node));
  RETURN_IF_ERROR(db_.Read(context, read));
  NodeLeaseRecord lease;
  if (ValueOf(read, 0)) RETURN_IF_ERROR(wire::Decode(*ValueOf(read, 0), lease));
  if (lease.epoch != hold.epoch || lease.expiration <= now) {
    released.Forward(db_.Now());
    return true;
  }
  if (hold.node == options_.node) {
    auto ended = Release(context, request, &user);
    if (ended.ok()) released.Forward(*ended);
    return ended.ok();
  }
  ReleaseResponse response;
  const Status status = runtime::CallMessage(runtime_.transport(), context.WithTimeout(2 * kReleaseWait), hold.node,
                                             runtime::Method::kDescriptorLease, request, response);
  if (status.ok()) released.Forward(response.released);
  return status.ok();
}

StatusOr<Timestamp> LeaseManager::Drain(const runtime::Context& context, const TableUser& user,
                                        ReleaseRequest request) {
  request.wait_ns = kReleaseWait.count();
  Timestamp released;
  kv::Batch read;
  read.Scan(HoldsOf(request.table));
  RETURN_IF_ERROR(db_.Read(context, read));
  const auto drain = [&](const runtime::Context& watched) -> Status {
    for (auto cursor = std::get<kv::ScanResponse>(read.responses[0]).rows.Begin(); cursor.Next();) {
      HoldRecord hold;
      RETURN_IF_ERROR(wire::Decode(cursor.value(), hold));
      while (true) {
        ASSIGN_OR_RETURN(const bool done, ReleaseHolder(watched, user, request, hold, released));
        if (done) break;
        RETURN_IF_ERROR(runtime_.scheduler().SleepFor(watched, kRetryPause));
      }
    }
    return OkStatus();
  };
  RETURN_IF_ERROR(
      user.Wait(context, {request.table, TableLockKey::Kind::kUsers}, ReportedStrength(ModeOfRelease(request)), drain));
  return released;
}

}  // namespace orrery::sql
