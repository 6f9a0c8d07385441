// The table locks of DescriptorChanges: SHARE UPDATE EXCLUSIVE and stronger.
#include <algorithm>

#include "orrery/kv/api/errors.h"
#include "sql/catalog/txn/basis_checks.h"
#include "sql/catalog/txn/descriptor_changes.h"

namespace orrery::sql {

bool DescriptorChanges::Holds(DescriptorId table, TableLockMode mode) const {
  return std::ranges::any_of(locks_, [&](const StrongLock& lock) {
    return lock.table == table && (lock.mode == mode || lock.mode > std::max(mode, TableLockMode::kShare));
  });
}

std::vector<TableLockMode> DescriptorChanges::TakeDoubtful(DescriptorId table) {
  std::vector<TableLockMode> modes;
  for (const StrongLock& lock : doubtful_)
    if (lock.table == table && std::ranges::count(modes, lock.mode) == 0) modes.push_back(lock.mode);
  std::erase_if(doubtful_, [&](const StrongLock& lock) { return lock.table == table; });
  return modes;
}

Status DescriptorChanges::CheckFresh(const runtime::Context& context, DescriptorId id, Fresh extent) {
  kv::Txn& txn = *scope_.txn();
  if (txn.isolation() == kv::IsolationLevel::kReadCommitted) {
    txn.BeginStatement();
    return OkStatus();
  }
  for (const StrongLock& lock : locks_) {
    if (lock.table != id || lock.drained < txn.read_timestamp()) continue;
    std::optional<kv::Span> rows;
    if (lock.storage && extent == Fresh::kOwnRows)
      rows = {kv::TablePrefix(lock.storage), kv::TablePrefix(lock.storage.Next())};
    ASSIGN_OR_RETURN(const bool is_fresh, txn.CatchUp(context, rows));
    if (is_fresh) continue;
    kv::KvError error;
    error.detail = kv::TxnRetryError{.reason = kv::RetryReason::kSerializable,
                                     .txn_id = txn.id(),
                                     .retry_ts = scope_.catalog().db().Now(),
                                     .detail = "the table was in use since the transaction began"};
    return kv::ToStatus(error);
  }
  return OkStatus();
}

Status DescriptorChanges::LockDescriptor(const runtime::Context& context, const Table& table,
                                         kv::LockStrength strength) {
  kv::Batch lock;
  lock.Get(DescriptorKey(table.id()), strength, kv::LockDurability::kReplicated);
  RETURN_IF_ERROR(scope_.txn()->Run(context, lock));
  if (FindOwn(table.id())) return OkStatus();
  if (const auto& stored = std::get<kv::GetResponse>(lock.responses[0]).value) {
    ASSIGN_OR_RETURN(const TableDescriptor latest, DecodeDescriptor(*stored));
    if (latest.version == table.descriptor.version) return OkStatus();
  }
  kv::KvError error;
  error.detail = kv::TxnRetryError{.reason = kv::RetryReason::kWriteTooOld,
                                   .txn_id = scope_.txn()->id(),
                                   .retry_ts = scope_.catalog().db().Now(),
                                   .detail = "The table was changed concurrently."};
  return kv::ToStatus(error);
}

// Strong modes exclude each other by their locks on the descriptor, and weak modes by their gates.
Status DescriptorChanges::Lock(const runtime::Context& context, const Table& table, TableLockMode mode) {
  using enum TableLockMode;
  if (table.descriptor.change && scope_.locking().waits_for_jobs) {
    return {Code::kFailedPrecondition, "55006",
            "table \"" + table.name() + "\" is being changed by job " + std::to_string(table.descriptor.change->job)};
  }
  if (!HasGates(table.descriptor) || !scope_.catalog().leases().has_lock_modes()) mode = kAccessExclusive;
  if (scope_.locking().is_trial || Holds(table.id(), mode)) return OkStatus();
  const std::optional<TablePtr> own = FindOwn(table.id());
  const auto shown = pins_.ShowWait(table.id(), mode);
  StrongLock lock{table.id(), mode};
  if (table.descriptor.children.empty()) lock.storage = table.descriptor.storage;
  RETURN_IF_ERROR(scope_.WaitForLocks(context, [&](const runtime::Context& limited) -> Status {
    if (table.is_sequence() && !table.descriptor.temporary) {
      // It has no gate, and the write below may be buffered. Only a replicated lock can be confirmed by nextval.
      kv::Batch durable;
      durable.Get(DescriptorKey(table.id()), kv::LockStrength::kExclusive, kv::LockDurability::kReplicated);
      RETURN_IF_ERROR(scope_.txn()->Run(limited, durable));
    }
    if (mode == kAccessExclusive) {
      TableDescriptor next = own && *own ? (*own)->descriptor : table.descriptor;
      ++next.version;
      RETURN_IF_ERROR(WriteDescriptor(limited, next));
    } else {
      RETURN_IF_ERROR(
          LockDescriptor(limited, table, mode == kShare ? kv::LockStrength::kShared : kv::LockStrength::kExclusive));
    }
    doubtful_.push_back(lock);  // if the rest fails, a retry of the statement finds the gate still locked
    if (HasGates(table.descriptor)) RETURN_IF_ERROR(pins_.CloseGate(limited, table.id(), mode));
    if (mode == kShareUpdateExclusive) return OkStatus();
    ASSIGN_OR_RETURN(lock.drained, pins_.AwaitUsers(limited, table.descriptor, mode));
    return OkStatus();
  }));
  doubtful_.pop_back();
  locks_.push_back(lock);
  if (own) return OkStatus();
  locked_.push_back(std::make_shared<const Table>(table));
  return CheckSchema(context, scope_, *this, table.descriptor.schema);
}

Status DescriptorChanges::AnnounceVersion(const runtime::Context& context, const Table& table) {
  const DescriptorId id = table.id();
  if (scope_.locking().is_trial) return OkStatus();
  if (!HasGates(table.descriptor) || !scope_.catalog().leases().has_lock_modes()) return OkStatus();
  if (Holds(id, TableLockMode::kAccessExclusive) || std::ranges::count(announced_, id) > 0) return OkStatus();
  RETURN_IF_ERROR(scope_.WaitForLocks(context, [&](const runtime::Context& limited) -> Status {
    RETURN_IF_ERROR(LockDescriptor(limited, table, kv::LockStrength::kExclusive));
    kv::Batch gate;
    HoldGate({id, TableLockKey::Kind::kVersion}, gate);
    RETURN_IF_ERROR(scope_.txn()->Run(limited, gate));
    // No weak mode conflicts with this one, so the nodes answer immediately.
    return pins_.AwaitUsers(limited, table.descriptor, TableLockMode::kShareUpdateExclusive, table.descriptor.version)
        .status();
  }));
  announced_.push_back(id);
  return OkStatus();
}

}  // namespace orrery::sql
