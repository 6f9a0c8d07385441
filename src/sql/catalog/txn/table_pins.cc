#include "sql/catalog/txn/table_pins.h"

#include <algorithm>

#include "orrery/kv/client/database.h"
#include "sql/catalog/records.h"

namespace orrery::sql {

Timestamp TablePins::CommitDeadline() const {
  if (user_.pins().empty()) return Timestamp::Max();
  Timestamp deadline = scope_.catalog().leases().expiration();
  for (const auto& pin : user_.pins())
    deadline.wall_ns = std::min(deadline.wall_ns, pin.lease->state->lapse_wall_ns.load());
  return deadline;
}

std::shared_ptr<void> TablePins::ShowWait(DescriptorId table, TableLockMode mode) {
  return scope_.catalog().leases().users().Report(
      user_.ReportOf({table, TableLockKey::Kind::kWanted, mode}, kv::LockStrength::kNone));
}

// It queues behind the sessions that wait at the gate, and so can be the victim of a deadlock.
Status TablePins::CloseGate(const runtime::Context& context, DescriptorId table, TableLockMode mode) {
  kv::Batch gate;
  HoldGate({.table = table, .mode = mode}, gate);
  return user_.RunLock(context, *scope_.txn(), table, mode, gate);
}

std::shared_ptr<void> TablePins::ShowJob(DescriptorId table) {
  kv::LockReport report = user_.ReportOf({table, TableLockKey::Kind::kJob}, kv::LockStrength::kExclusive);
  report.granted = 1;
  return scope_.catalog().leases().users().Report(std::move(report));
}

StatusOr<Timestamp> TablePins::AwaitUsers(const runtime::Context& context, const TableDescriptor& table,
                                          TableLockMode mode, uint64_t version) {
  using enum TableLockMode;
  constexpr Duration kTurn = 200ms;
  kv::Database& db = scope_.catalog().db();
  ASSIGN_OR_RETURN(
      Timestamp ended,
      scope_.catalog().leases().Drain(context, user_, {.table = table.id, .mode = uint8_t(mode), .version = version}));
  // A transaction that is prepared locks these keys before it releases its pins.
  std::vector<TableLockKey> keys;
  for (const TableLockMode weak : {kAccessShare, kRowShare, kRowExclusive})
    if (HasGates(table) && ModesConflict(weak, mode)) keys.push_back({.table = table.id, .mode = weak});
  while (!keys.empty()) {
    ASSIGN_OR_RETURN(const std::optional<TableLockKey> held, FindHeldGate(context, db, keys));
    if (!held) break;
    // The wait is interrupted because other transactions cannot be prepared during it.
    if (AwaitGate(context.WithTimeout(kTurn), db, *held, 0).ok())
      std::erase_if(keys, [&](const TableLockKey& key) { return key.mode == held->mode; });
    else RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kTurn));
    ended.Forward(db.Now());
  }
  return ended;
}

Status TablePins::AwaitJob(const runtime::Context& context, DescriptorId table) {
  constexpr Duration kPoll = 100ms;
  const auto wait = [&](const runtime::Context& watched) -> Status {
    for (;;) {
      ASSIGN_OR_RETURN(const CommittedValue stored,
                       ReadCommitted(watched, scope_.catalog().db(), DescriptorKey(table)));
      if (!stored.value) return OkStatus();
      ASSIGN_OR_RETURN(const TableDescriptor descriptor, DecodeDescriptor(*stored.value));
      if (!descriptor.change) return OkStatus();
      RETURN_IF_ERROR(watched.runtime().scheduler().SleepFor(watched, kPoll));
    }
  };
  return user_.Wait(context, {table, TableLockKey::Kind::kJob}, kv::LockStrength::kShared, wait);
}

// A lease ends with its node, but a replicated lock survives it.
Status TablePins::HoldTablesForGood(const runtime::Context& context) {
  if (scope_.used_temporary())
    return {Code::kUnimplemented, "0A000", "cannot PREPARE a transaction that has operated on temporary objects"};
  kv::Batch hold;
  for (const auto& pin : user_.pins()) {
    const DescriptorId id = pin.lease->table->id();
    for (const TableLeasePtr& lease : pin.leases()) HoldGate({.table = lease->table->id(), .mode = pin.mode}, hold);
    if (!scope_.catalog().leases().has_lock_modes())
      hold.Get(DescriptorKey(id), kv::LockStrength::kShared, kv::LockDurability::kReplicated);
  }
  if (hold.requests.empty()) return OkStatus();
  return scope_.WaitForLocks(context,
                             [&](const runtime::Context& limited) { return scope_.txn()->Run(limited, hold); });
}

}  // namespace orrery::sql
