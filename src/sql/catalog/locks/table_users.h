// TableUsers records which transactions of this node use which versions of tables, and in which weak lock modes. Such a
// record is a pin. Thread-safe; it must outlive each TableUser.
#pragma once

#include <array>
#include <atomic>
#include <list>
#include <memory>
#include <span>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/catalog.h"
#include "sql/catalog/locks/gates.h"

namespace orrery::sql {

// What a node knows of a table during one epoch of its lease, shared by all versions. LeaseManager changes it.
struct TableState {
  std::atomic<Gates> closed{kAllGates};           // gates that must be checked in KV before they are passed
  std::atomic<uint64_t> fingerprint{0};           // of the latest descriptor that was read
  std::atomic<int64_t> lapse_wall_ns{INT64_MAX};  // when the node's lease lapsed: later commits are void
};

// One version of a table.
class TableLease {
 public:
  TableLease(TablePtr t, std::shared_ptr<TableState> s, uint64_t f)
      : table(std::move(t)), state(std::move(s)), fingerprint(f) {}
  const TablePtr table;
  const std::shared_ptr<TableState> state;
  const uint64_t fingerprint;
  std::atomic<bool> ended{false};  // it takes no new users
};
using TableLeasePtr = std::shared_ptr<TableLease>;

class TableUser;

class TableUsers {
 public:
  // The pins that conflict with `mode`, on versions before `version`.
  struct Selection {
    DescriptorId table;
    TableLockMode mode = TableLockMode::kAccessExclusive;
    uint64_t version = UINT64_MAX;
    const TableUser* except = nullptr;
  };
  // Waits until there are none. The caller has closed the gate that new ones would have to pass.
  Status Await(const runtime::Context& context, const Selection& selection);

  // Adds a lock or a wait to Reports() until the result is destroyed.
  std::shared_ptr<void> Report(kv::LockReport report);
  std::vector<kv::LockReport> Reports() const;

  // For TableUser. Sessions are spread over shards so that they seldom share a mutex.
  struct alignas(64) Shard {
    mutable runtime::Mutex mutex{"table_users.shard"};  // after mutex_
    std::vector<TableUser*> users ABSL_GUARDED_BY(mutex);
  };
  Shard& ShardOf(uint32_t pid) { return shards_[pid % shards_.size()]; }
  void WakeWaiters();

 private:
  std::array<Shard, 64> shards_;
  mutable runtime::Mutex mutex_{"table_users"};
  runtime::CondVar unpinned_;
  std::list<kv::LockReport> reports_ ABSL_GUARDED_BY(mutex_);
};

// The pins of one transaction. Only its own task changes them, under the mutex of its shard.
class TableUser {
 public:
  struct Pin {
    TableLeasePtr lease;
    TableLockMode mode;
    std::shared_ptr<LeaseGroup> group = nullptr;  // all of its leases are pinned; `lease` is the first
    std::span<const TableLeasePtr> leases() const {
      return group ? std::span<const TableLeasePtr>(group->leases) : std::span(&lease, 1);
    }
  };
  explicit TableUser(TableUsers& all, LockOwner* owner = nullptr) : all_(all) { SetOwner(owner); }
  ~TableUser() { UnpinFrom(0); }
  TableUser(const TableUser&) = delete;
  TableUser& operator=(const TableUser&) = delete;

  // Precondition: there are no pins.
  void SetOwner(LockOwner* owner);
  LockOwner* owner() const { return owner_; }
  uint32_t pid() const { return pid_; }
  std::span<const Pin> pins() const { return {pins_.data(), pins_.size()}; }
  bool Has(const TableLeasePtr& lease) const;
  // The gates between the modes that it holds on the table and `mode`. A transaction never waits for a lock request
  // that is itself waiting for the transaction.
  Gates GatesTo(DescriptorId table, TableLockMode mode) const;

  // False if the version may be outdated, or a gate is closed. `passed` are gates that the caller has just checked.
  bool TryPin(const TableLeasePtr& lease, TableLockMode mode, Gates passed = 0);
  // False if any gate is closed or any version outdated. `generation` advances after either happens to any table.
  bool TryPinGroup(const std::shared_ptr<LeaseGroup>& group, TableLockMode mode,
                   const std::atomic<uint64_t>& generation);
  // Releases all pins but the first `count`.
  void UnpinFrom(size_t count);
  // Precondition: the shard's mutex is held. If true, the next release of a pin wakes the waiters.
  bool IsAwaited(const TableUsers::Selection& selection);

  // A report in the owner's name, as a wait.
  kv::LockReport ReportOf(const TableLockKey& key, kv::LockStrength strength) const;
  // Calls `wait`. Meanwhile pg_locks shows the wait for `key`, and deadlock detection may end it.
  Status Wait(const runtime::Context& context, const TableLockKey& key, kv::LockStrength strength,
              LockOwner::Wait wait) const;
  // Runs `lock`, which locks a gate or the descriptor of a relation that has none, as such a wait. Precondition: the
  // ID of `txn` has the session's pid.
  Status RunLock(const runtime::Context& context, kv::Txn& txn, DescriptorId id, TableLockMode mode,
                 kv::Batch& lock) const;

 private:
  void AddPinLocked(TableUsers::Shard& shard, Pin pin) ABSL_EXCLUSIVE_LOCKS_REQUIRED(shard.mutex);

  TableUsers& all_;
  LockOwner* owner_ = nullptr;
  uint32_t pid_ = 0;
  absl::InlinedVector<Pin, 4> pins_;
  size_t position_ = 0;  // in the shard, while there are pins
  bool is_awaited_ = false;
};

}  // namespace orrery::sql
