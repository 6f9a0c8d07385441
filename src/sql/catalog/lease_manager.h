// LeaseManager: the node's right to use table descriptors that it has read, and to grant weak locks (T28, T29).
//
// One lease a node, renewed while it is used (NodeLeaseRecord), covers all tables the node holds (HoldRecord). A node
// writes its hold and then checks the table's gates; a schema change locks a gate and then notifies the holders. So
// one of them always sees the other. A notified node checks that gate in KV for each statement until it finds it free,
// and nothing needs to be sent after the commit. A holder that does not answer is waited for until its lease has
// expired. Thread-safe.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/runtime.h"
#include "sql/catalog/locks/table_users.h"
#include "sql/catalog/records.h"

namespace orrery::sql {

class LeaseManager {
 public:
  // All must outlive the manager.
  LeaseManager(runtime::Runtime& runtime, kv::Database& db, const CatalogOptions& options);

  struct Wanted {
    DescriptorId schema;
    std::string_view schema_name;
    std::string_view name;
    TableLockMode mode = TableLockMode::kAccessShare;
    DescriptorId database = kAllDatabases;  // in which `schema_name` was looked up, if it was
  };
  // Pins the current version of the table for `user`, after waiting for conflicting locks. Null: there is no such table.
  StatusOr<TableLeasePtr> Acquire(const runtime::Context& context, TableUser& user, const Wanted& wanted);
  // The same if that needs no KV request; otherwise null.
  TableLeasePtr FindPinned(TableUser& user, const Wanted& wanted);
  // The version that this node holds, without a pin, or null.
  TablePtr Peek(DescriptorId id);
  // As Acquire by id, for the work of a moment: the node's lease lasts at least `margin` longer.
  StatusOr<TableLeasePtr> AcquireById(const runtime::Context& context, TableUser& user, DescriptorId id,
                                      Duration margin);
  // Pins a lease got earlier; false if it has to be acquired again.
  bool PinGroup(TableUser& user, const TableUse& first) {
    return is_live() && user.TryPinGroup(first.group, first.mode, generation_);
  }
  bool Pin(TableUser& user, const TableLeasePtr& lease, TableLockMode mode) {
    return (user.Has(lease) || is_live()) && user.TryPin(lease, mode);
  }

  // Called for a table that this node has let go of, while the schema change still waits. Set before the first use.
  void set_on_released(std::function<void(const runtime::Context&, const Table&)> hook) { on_released_ = std::move(hook); }
  // Tells a schema's present name. Set before the first use.
  using NameOfSchema = std::function<StatusOr<std::string>(const runtime::Context&, DescriptorId)>;
  void set_name_of_schema(NameOfSchema name) { name_of_schema_ = std::move(name); }
  // Reads a database's catalog again. A transaction releases its table locks before it announces that it has renamed
  // a schema, so this is called before a gate is opened or a table reported missing. Set before the first use.
  using RefreshNames = std::function<Status(const runtime::Context&, DescriptorId)>;
  void set_refresh_names(RefreshNames refresh) { refresh_names_ = std::move(refresh); }

  // Sends the request to every node that holds the table, this one too, until each has answered or lost its lease.
  // The pins of `user` do not count. Returns a timestamp by which the awaited transactions had ended.
  StatusOr<Timestamp> Drain(const runtime::Context& context, const TableUser& user, ReleaseRequest request);
  // Serves a peer's request (and Drain's own).
  StatusOr<Timestamp> Release(const runtime::Context& context, const ReleaseRequest& request, const TableUser* except);

  TableUsers& users() { return users_; }
  const TableUsers& users() const { return users_; }
  // False while older nodes are running: they know only ACCESS EXCLUSIVE, and lock the descriptor for it.
  bool has_lock_modes() const {
    return options_.version == nullptr || options_.version->IsActive(kv::Feature::kOnlineChanges);
  }
  // End of the node's lease: transactions that used a table commit below it.
  Timestamp expiration() const;
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }
  // True when the lease should be renewed by the background task.
  bool wants_renewal() const;
  // Whether there is a lease to renew; it is looked after this often.
  bool is_live() const { return db_.Now() < expiration(); }
  Duration look_interval() const { return options_.lease_duration / 4; }
  Status Renew(const runtime::Context& context);

 private:
  using Name = std::pair<uint64_t, std::string>;
  struct Held {
    std::shared_ptr<TableState> state = std::make_shared<TableState>();
    TableLeasePtr current;
    TablePtr released;    // until on_released_ has been called
    uint64_t epoch = 0;   // of the HoldRecord; 0: none is written
    uint64_t events = 0;  // gates closed and versions installed: either voids a check that is in progress
  };
  // The result of checking a table's gates and reading its descriptor.
  struct Checked {
    Gates open = 0;
    std::optional<TableDescriptor> descriptor;
    uint64_t fingerprint = 0;
    bool is_void = false;
  };

  Status EnsureNodeLease(const runtime::Context& context);
  StatusOr<DescriptorId> Resolve(const runtime::Context& context, const Wanted& wanted);
  // Null: the table does not have that name. Absent: something changed meanwhile.
  StatusOr<std::optional<TableLeasePtr>> TakeHold(const runtime::Context& context, TableUser& user, DescriptorId id,
                                                  const Wanted& wanted);
  StatusOr<Gates> PassGates(const runtime::Context& context, const TableUser& user, DescriptorId id, TableLockMode mode,
                            Gates gates);
  StatusOr<Checked> ReadDescriptor(const runtime::Context& context, const TableUser& user, DescriptorId id,
                                   TableLockMode mode, Gates open);
  void RetireLocked(Held& held) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void EndAll();
  StatusOr<bool> ReleaseHolder(const runtime::Context& context, const TableUser& user, const ReleaseRequest& request,
                               const HoldRecord& hold, Timestamp& released);

  runtime::Runtime& runtime_;
  kv::Database& db_;
  const CatalogOptions options_;
  std::function<void(const runtime::Context&, const Table&)> on_released_;
  NameOfSchema name_of_schema_;
  RefreshNames refresh_names_;
  std::atomic<uint64_t> generation_{1};
  std::atomic<int64_t> expiration_wall_ns_{0};
  TableUsers users_;

  mutable runtime::Mutex mutex_{"catalog_leases"};  // before those of users_
  runtime::CondVar renewed_;
  absl::flat_hash_map<Name, TableLeasePtr> by_name_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<uint64_t, Held> by_id_ ABSL_GUARDED_BY(mutex_);
  uint64_t epoch_ ABSL_GUARDED_BY(mutex_) = 0;
  bool renewing_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace orrery::sql
