// CatalogTxnBase: what a transaction knows of the catalog and has done to it, and who acts in it: what CatalogTxnImpl
// looks things up with, and changes them. One task at a time.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/catalog/catalog_impl.h"

namespace orrery::sql {

class CatalogTxnBase : public CatalogTxn {
 public:
  explicit CatalogTxnBase(CatalogImpl& catalog) : catalog_(catalog) {}

  std::vector<TablePtr> VirtualTables() const override { return catalog_.virtual_tables(); }
  DescriptorId FindSchema(std::string_view name) const override;
  DescriptorId database() const override { return database_; }
  const TemporarySchema* temporary() const override { return temporary_; }
  void SetTemporary(TemporarySchema* schema) override { temporary_ = schema; }
  std::vector<std::string> SearchPath() const override;
  StatusOr<AccessPtr> FindAccess(const runtime::Context& context) override;
  void SetTxn(kv::Txn* txn) override { txn_ = txn; }
  void SetSearchPath(const std::vector<std::string>& schemas) override {
    if (search_path_ != schemas) search_path_ = schemas;  // it comes with each statement
  }
  void SetLockTimeout(Duration timeout) override { lock_timeout_ = timeout; }
  void SetRole(RoleId role) override { role_ = role; }
  void SetDatabase(DescriptorId database) override { database_ = database; }
  void SetAccess(const AccessPtr& access) override {
    if (names_ != access) names_ = access;
  }

 protected:
  struct Change {
    TablePtr before;  // null: created
    TablePtr after;   // null: dropped
    bool starts_empty = false;  // `after` has a storage of its own without rows yet
    AccessPtr access = nullptr;  // roles and rights from this change on, which is of no table then
    bool MakesStorage() const {
      return after && (!before || before->descriptor.storage != after->descriptor.storage);
    }
  };
  // Databases and schemas as this statement sees them, its transaction's own changes included.
  const Access& Names() const;
  DescriptorId SchemaIdOf(std::string_view name) const { return FindSchema(name); }
  std::string SchemaNameOf(DescriptorId id) const;
  bool IsOfDatabase(const TableDescriptor& relation) const;
  bool IsTemporary(std::string_view schema) const;  // ddl_temporary.cc

  void KnowOwnTypes(const Access& before, const Access& after);  // ddl_type.cc
  // privilege_checks.cc: 42501 unless the acting role may. `kind` and `name`: of what is shown in the relation's place.
  Status CheckOwner(const runtime::Context& context, const Table& relation, std::string_view kind = "",
                    std::string_view name = "");
  Status CheckMayDrop(const runtime::Context& context, const Table& relation, std::string_view kind = "",
                      std::string_view name = "");
  Status CheckTable(const runtime::Context& context, const Table& table, Privileges needed,
                    const std::vector<uint32_t>& columns = {});
  Status CheckSchema(const runtime::Context& context, DescriptorId schema, Privileges needed);
  Status CheckMayUseType(const runtime::Context& context, uint32_t type);  // USAGE
  // The same of the columns that `after` has more than `before`, or has with another type.
  Status CheckMayUseTypes(const runtime::Context& context, const TableDescriptor* before,
                          const TableDescriptor& after);
  StatusOr<bool> MayUseSchema(const runtime::Context& context, std::string_view schema);
  Status GiveOwner(const runtime::Context& context, RoleId owner, TableDescriptor& relation);
  // What the owner's default privileges make the grants of a new object in the schema; absent: nothing else.
  static StatusOr<std::optional<Grants>> FirstGrants(const Access& access, RoleId owner, ObjectKind object,
                                                     DescriptorId schema);
  // own_access.cc
  // What the transaction has made of roles and rights; null if it has changed neither.
  AccessPtr OwnAccess() const;
  // Roles and rights, which from then on nobody else changes before the transaction's end. 55000 while older nodes run.
  StatusOr<AccessPtr> FindAccessForChange(const runtime::Context& context);
  // Changes what is no role's: rights on schemas, default privileges.
  Status ChangeAccess(const runtime::Context& context, const std::function<void(AccessDescriptor&)>& change);
  // Writes what differs from `before`, which FindAccessForChange has given; the transaction sees it from then on.
  Status PublishAccess(const runtime::Context& context, const Access& before, AccessDescriptor descriptor,
                       std::vector<RoleDescriptor> roles, std::vector<TypeDescriptor> types);

  // 55000 while older nodes run, which know nothing of what users name.
  Status CheckHasNames() const;
  // The first of several in a row.
  StatusOr<DescriptorId> NewId(const runtime::Context& context, uint64_t count = 4);
  Timestamp DrainedAt(DescriptorId id) const;
  TablePtr FindLocked(DescriptorId schema, std::string_view name) const;
  Status CheckFresh(Timestamp drained);
  bool SnapshotIsOlder(const Table& table) const;  // than rows written beside the transaction that filled it
  // older_snapshot.cc: the table as a transaction may use it that began before.
  StatusOr<TableUse> AsOfSnapshot(const runtime::Context& context, TableUse use);

  // The newest of this transaction's own changes with a say on that name.
  const Change* OwnChange(DescriptorId schema, std::string_view name, TablePtr& table) const;
  void Unpin();
  // Runs what may have to wait for other transactions.
  template <class Wait>
  Status WaitForLocks(const runtime::Context& context, const Wait& wait) const {
    if (lock_timeout_ == Duration::zero()) return wait(context);
    Status status = wait(context.WithTimeout(lock_timeout_));
    if (status.code() != Code::kDeadlineExceeded || !context.Check().ok()) return status;
    return {Code::kAborted, "55P03", "canceling statement due to lock timeout"};
  }

  CatalogImpl& catalog_;
  kv::Txn* txn_ = nullptr;
  DescriptorId database_ = kDatabaseId;
  TemporarySchema* temporary_ = nullptr;
  bool used_temporary_ = false;  // no rollback to a savepoint clears it, as in PostgreSQL
  mutable AccessPtr names_;  // what was last known, but for own changes; null: not looked yet
  std::vector<std::string> search_path_{"public"};
  Duration lock_timeout_{0};
  RoleId role_ = kRoleOid;
  absl::InlinedVector<std::shared_ptr<TableLease>, 4> pins_;
  std::vector<Change> changes_;
  std::vector<std::pair<DescriptorId, Timestamp>> drained_;  // tables this transaction has for itself
  std::set<DescriptorId> kept_storages_;  // that are not cleared when what names them is rolled back
  std::vector<DescriptorId> own_types_;  // that this transaction has made
  std::vector<TablePtr> locked_;  // of them, those that are as they were then
  std::vector<TablePtr> loaded_;  // whose descriptors LoadById has locked
  struct Listed {
    RelationsPtr found;
    Timestamp at;  // read timestamp of the transaction
    size_t change_count = 0;
  } relations_;  // what FindRelations has read in the transaction
};

}  // namespace orrery::sql
