// DescriptorChanges holds a transaction's uncommitted descriptor changes and the tables that it has locked. At commit
// or rollback it releases the pins, notifies the caches and schedules the removal of data that is no longer reachable.
// DescriptorWriter and AccessWriter validate and write the changes that are recorded here. It belongs to one
// transaction and is not thread-safe. The arguments of its constructor must outlive it.
#pragma once

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/table_pins.h"

namespace orrery::sql {

class DescriptorChanges {
 public:
  DescriptorChanges(CatalogScope& scope, TablePins& pins) : scope_(scope), pins_(pins) {}

  struct Change {
    TablePtr before;             // null if the relation is created
    TablePtr after;              // null if it is dropped
    bool starts_empty = false;   // `after` has a new storage ID and no rows yet
    AccessPtr access = nullptr;  // set instead of the relations if roles, schemas or types change
    std::shared_ptr<const CatalogSet> catalogs = nullptr;  // with `access`: all that the transaction has changed so far
    bool MakesStorage() const { return after && (!before || before->descriptor.storage != after->descriptor.storage); }
  };
  bool empty() const { return changes_.empty(); }
  size_t size() const { return changes_.size(); }
  // While this stays the same, changes are only added.
  uint64_t removals() const { return removals_; }
  void Record(Change change) { changes_.push_back(std::move(change)); }
  std::vector<CatalogTxn::RelationChange> Since(size_t count) const {
    std::vector<CatalogTxn::RelationChange> out;
    for (size_t i = count; i < changes_.size(); ++i)
      if (changes_[i].before || changes_[i].after) out.push_back({changes_[i].before, changes_[i].after});
    return out;
  }
  std::vector<TablePtr> ShowEarlier(std::vector<TablePtr> tables) { return std::exchange(earlier_, std::move(tables)); }
  // Marks a new relation as locked out, since no other transaction can be using it.
  void NoteCreated(DescriptorId relation) { locks_.push_back({.table = relation}); }
  void NoteCreatedType(DescriptorId type) { created_types_.push_back(type); }
  bool IsCreatedType(DescriptorId type) const { return std::ranges::count(created_types_, type) > 0; }
  // Exempts the rows under this storage ID from removal at rollback.
  void KeepStorage(DescriptorId storage) { kept_storages_.insert(storage); }

  // The relations whose descriptors are locked, but which other transactions may still be using.
  const std::vector<TablePtr>& loaded() const { return loaded_; }
  void NoteLoaded(const TablePtr& table) { loaded_.push_back(table); }
  // Returns whether the relation was among them.
  bool ForgetLoaded(DescriptorId id);
  // The version that the transaction has changed or locked out: null if it was dropped, absent if there is none.
  std::optional<TablePtr> FindOwn(DescriptorId id) const;
  // Encodes a descriptor in the form that the cluster version allows.
  std::string Encode(TableDescriptor descriptor) const;

  // Null unless the transaction has changed roles, schemas or types.
  AccessPtr OwnAccess() const;
  // The catalogs that it has changed, and whose locks it therefore holds. Those of dropped databases are null.
  const CatalogSet& OwnCatalogs() const;
  // Updates and returns OwnAccess, with those halves of `committed` that the transaction has not changed.
  AccessPtr Rebase(const Access& committed);
  // Databases and schemas, with the transaction's own changes.
  const Access& Names() const;
  // The latest change that affects this name, or null. `table` receives what the name refers to after it.
  const Change* OwnChange(DescriptorId schema, std::string_view name, TablePtr& table) const;
  void OnCommitted();
  void RollBackChanges(size_t change_count);
  bool IsNewStorage(const Table& table, size_t change_count) const;
  Status NoteRowsBeside(const runtime::Context& context, const Table& table);
  void OnRolledBack(CatalogTxn::End end);
  TablePtr FindLocked(DescriptorId schema, std::string_view name) const;
  // Locks the table in a strong mode, by default that of the statement, and waits for conflicting users. From then on
  // lookups return this version. 55006 if a job is changing it, which LoadById would have waited for.
  Status LockOut(const runtime::Context& context, const Table& table) {
    return Lock(context, table, scope_.locking().mode);
  }
  Status Lock(const runtime::Context& context, const Table& table, TableLockMode mode);
  // Call before writing the descriptor of a locked table. The users that remain will check it for each statement.
  Status AnnounceVersion(const runtime::Context& context, const Table& table);
  bool Holds(DescriptorId table, TableLockMode mode) const;
  // Removes and returns the modes in which the table was locked before a rollback to a savepoint.
  std::vector<TableLockMode> TakeDoubtful(DescriptorId table);
  // Ensures that reads see all that the last users of a locked table have committed, in its own rows or anywhere, or
  // requests a retry of the transaction.
  enum class Fresh : uint8_t { kOwnRows, kAllRows };
  Status CheckFresh(const runtime::Context& context, DescriptorId id, Fresh extent = Fresh::kOwnRows);
  bool HasTemporary(std::string_view relation) const;
  StatusOr<std::string> DescribeChanges() const;
  void LeaveChanges();
  Status TakeChanges(std::string_view described);

 private:
  // Resets the state at the end of the transaction and returns its changes.
  std::vector<Change> Finish();
  const TablePtr& Shown(const TablePtr& table) const;
  void ClearIndexes(const Table& from, const Table& to);
  void Announce(const std::vector<Change>& changes);
  void GiveUp(const Table& table);
  Status WriteDescriptor(const runtime::Context& context, const TableDescriptor& descriptor);
  void AdoptTemporary();
  Status LockDescriptor(const runtime::Context& context, const Table& table, kv::LockStrength strength);

  CatalogScope& scope_;
  TablePins& pins_;
  std::vector<Change> changes_;
  uint64_t removals_ = 0;
  std::vector<AccessPtr> rebased_;  // a running command may still refer to them
  struct StrongLock {
    DescriptorId table;
    TableLockMode mode = TableLockMode::kAccessExclusive;
    Timestamp drained{};     // when the last conflicting user left
    DescriptorId storage{};  // of all its rows at that time; none if it has children
  };
  std::vector<StrongLock> locks_;
  std::vector<StrongLock> doubtful_;  // only KV knows which of them were taken before the savepoint
  std::vector<DescriptorId> announced_;
  std::vector<TablePtr> locked_;
  std::vector<TablePtr> loaded_;
  std::vector<TablePtr> earlier_;  // CatalogTxn::ShowEarlier
  std::set<DescriptorId> kept_storages_;
  std::vector<DescriptorId> created_types_;
};

}  // namespace orrery::sql
