#include "sql/catalog/locks/table_users.h"

#include <algorithm>

#include "orrery/kv/api/txn_owner.h"
#include "orrery/runtime/activity.h"

namespace orrery::sql {

Status TableUsers::Await(const runtime::Context& context, const Selection& selection) {
  const auto is_used = [&](const Shard& shard) {
    runtime::MutexLock lock(shard.mutex);
    return std::ranges::any_of(shard.users, [&](TableUser* user) { return user->IsAwaited(selection); });
  };
  runtime::MutexLock lock(mutex_);
  return runtime::WaitUntil(context, mutex_, unpinned_, [&] { return std::ranges::none_of(shards_, is_used); });
}

void TableUsers::WakeWaiters() {
  runtime::MutexLock lock(mutex_);
  unpinned_.NotifyAll();
}

std::shared_ptr<void> TableUsers::Report(kv::LockReport report) {
  runtime::MutexLock lock(mutex_);
  const auto added = reports_.insert(reports_.end(), std::move(report));
  return {this, [this, added](void*) {
            runtime::MutexLock erasing(mutex_);
            reports_.erase(added);
          }};
}

std::vector<kv::LockReport> TableUsers::Reports() const {
  runtime::MutexLock lock(mutex_);
  std::vector<kv::LockReport> reports(reports_.begin(), reports_.end());
  for (const Shard& shard : shards_) {
    runtime::MutexLock shard_lock(shard.mutex);
    for (const TableUser* user : shard.users) {
      for (const TableUser::Pin& pin : user->pins()) {
        for (const TableLeasePtr& lease : pin.leases()) {
          const TableLockKey key{lease->table->id(), TableLockKey::Kind::kUsers};
          reports.emplace_back(user->ReportOf(key, ReportedStrength(pin.mode))).granted = 1;
        }
      }
    }
  }
  return reports;
}

void TableUser::SetOwner(LockOwner* owner) {
  owner_ = owner;
  pid_ = owner != nullptr ? owner->pid() : 0;
}

bool TableUser::Has(const TableLeasePtr& lease) const {
  return std::ranges::any_of(pins_, [&](const Pin& pin) { return std::ranges::count(pin.leases(), lease) > 0; });
}

Gates TableUser::GatesTo(DescriptorId table, TableLockMode mode) const {
  Gates gates = GatesBefore(mode) | kVersionGate;
  for (const Pin& pin : pins_)
    for (const TableLeasePtr& lease : pin.leases())
      if (lease->table->id() == table) gates &= ~GatesBefore(pin.mode);
  return gates;
}

bool TableUser::TryPin(const TableLeasePtr& lease, TableLockMode mode, Gates passed) {
  const TableState& state = *lease->state;
  // In this order: a gate opens only after the fingerprint is up to date.
  const auto is_open = [&](Gates gates) {
    return (state.closed.load() & gates & ~passed) == 0 && state.fingerprint.load() == lease->fingerprint;
  };
  const auto known = std::ranges::find_if(pins_, [&](const Pin& pin) { return pin.lease == lease && !pin.group; });
  if (known != pins_.end() && known->mode >= mode) return is_open(kVersionGate);
  const Gates gates = GatesTo(lease->table->id(), mode);
  TableUsers::Shard& shard = all_.ShardOf(pid_);
  runtime::MutexLock lock(shard.mutex);
  if (!is_open(gates)) return false;
  if (known != pins_.end()) {
    known->mode = mode;
    return true;
  }
  if (lease->ended.load() && !Has(lease)) return false;
  AddPinLocked(shard, {lease, mode});
  return true;
}

bool TableUser::TryPinGroup(const std::shared_ptr<LeaseGroup>& group, TableLockMode mode,
                            const std::atomic<uint64_t>& generation) {
  const auto is_open = [gates = GatesBefore(mode) | kVersionGate](const TableLeasePtr& lease) {
    return (lease->state->closed & gates) == 0 && lease->state->fingerprint == lease->fingerprint && !lease->ended;
  };
  TableUsers::Shard& shard = all_.ShardOf(pid_);
  runtime::MutexLock lock(shard.mutex);
  if (const uint64_t now = generation.load(); group->open_at != now) {
    if (!std::ranges::all_of(group->leases, is_open)) return false;
    group->open_at = now;
  }
  if (std::ranges::count(pins_, group, &Pin::group) == 0) AddPinLocked(shard, {group->leases[0], mode, group});
  return true;
}

void TableUser::AddPinLocked(TableUsers::Shard& shard, Pin pin) {
  if (pins_.empty()) {
    position_ = shard.users.size();
    shard.users.push_back(this);
  }
  pins_.push_back(std::move(pin));
}

void TableUser::UnpinFrom(size_t count) {
  if (pins_.size() <= count) return;
  bool was_awaited = false;
  {
    TableUsers::Shard& shard = all_.ShardOf(pid_);
    runtime::MutexLock lock(shard.mutex);
    pins_.erase(pins_.begin() + ptrdiff_t(count), pins_.end());
    was_awaited = std::exchange(is_awaited_, false);
    if (count == 0) {
      shard.users[position_] = shard.users.back();
      shard.users[position_]->position_ = position_;
      shard.users.pop_back();
    }
  }
  if (was_awaited) all_.WakeWaiters();
}

bool TableUser::IsAwaited(const TableUsers::Selection& selection) {
  const auto is_selected = [&](const TableLeasePtr& lease) {
    return lease->table->id() == selection.table && lease->table->descriptor.version < selection.version;
  };
  const auto is_in_way = [&](const Pin& pin) {
    return ModesConflict(pin.mode, selection.mode) && std::ranges::any_of(pin.leases(), is_selected);
  };
  const bool conflicts = this != selection.except && std::ranges::any_of(pins_, is_in_way);
  is_awaited_ = is_awaited_ || conflicts;
  return conflicts;
}

kv::LockReport TableUser::ReportOf(const TableLockKey& key, kv::LockStrength strength) const {
  kv::LockReport report{.key = key.Encode(), .txn = {}, .strength = strength};
  report.txn.id.assign(storage::kTxnIdBytes, '\0');
  for (size_t i = 0; i < kv::kTxnOwnerBytes; ++i) report.txn.id[i] = char(pid_ >> (8 * (kv::kTxnOwnerBytes - 1 - i)));
  return report;
}

Status TableUser::Wait(const runtime::Context& context, const TableLockKey& key, kv::LockStrength strength,
                       LockOwner::Wait wait) const {
  const auto shown = all_.Report(ReportOf(key, strength));
  const runtime::ScopedWait waiting(context, runtime::WaitEvent::kLock);
  return owner_ != nullptr ? owner_->WatchForDeadlock(context, wait) : wait(context);
}

// The strength tells DeadlockWatch that this session can give way, although it waits for the key of a descriptor.
Status TableUser::RunLock(const runtime::Context& context, kv::Txn& txn, DescriptorId id, TableLockMode mode,
                          kv::Batch& lock) const {
  return Wait(context, {id, TableLockKey::Kind::kWanted, mode}, kv::LockStrength::kShared,
              [&](const runtime::Context& watched) { return txn.Run(watched, lock); });
}

}  // namespace orrery::sql
