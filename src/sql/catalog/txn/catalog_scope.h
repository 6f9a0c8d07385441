// CatalogScope holds the settings under which a transaction uses the catalog: the KV transaction, the database, the
// search path, the current role, the temporary schema and the lock timeout. It belongs to one transaction and is not
// thread-safe. The arguments of its constructor must outlive it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/base/time.h"
#include "orrery/base/timestamp.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/catalog_impl.h"

namespace orrery::sql {

class CatalogScope {
 public:
  explicit CatalogScope(CatalogImpl& catalog) : catalog_(catalog) {}

  CatalogImpl& catalog() const { return catalog_; }
  kv::Txn* txn() const { return txn_; }  // null until the SQL transaction opens one
  DescriptorId database() const { return database_; }
  RoleId role() const { return role_; }
  const std::vector<std::string>& search_path() const { return search_path_; }
  TemporarySchema* temporary() const { return temporary_; }  // null if the session cannot have one
  bool used_temporary() const { return used_temporary_; }

  void SetTxn(kv::Txn* txn) { txn_ = txn; }
  void SetDatabase(DescriptorId database) {
    if (std::exchange(database_, database) != database) names_ = nullptr;
  }
  void SetRole(RoleId role) { role_ = role; }
  void SetTemporary(TemporarySchema* schema) { temporary_ = schema; }
  void SetLockTimeout(Duration timeout) { lock_timeout_ = timeout; }
  const DdlLocking& locking() const { return locking_; }
  DdlLocking ExchangeLocking(DdlLocking locking) { return std::exchange(locking_, locking); }
  ChangeBasis* basis() const { return basis_; }  // null outside a schema change that can be repeated
  ChangeBasis* ExchangeBasis(ChangeBasis* basis) { return std::exchange(basis_, basis); }
  // Every statement calls these two, so they copy only what has changed.
  void SetSearchPath(const std::vector<std::string>& schemas) {
    if (search_path_ != schemas) search_path_ = schemas;
  }
  void SetAccess(const AccessPtr& access) {
    if (names_ != access) names_ = access;
  }

  // The databases and schemas as last known, without the transaction's own changes.
  const Access& CommittedNames() const;

  // 55000 while nodes of a release without user-defined schemas and types are running.
  Status CheckHasNames() const;
  // Allocates `count` consecutive ids and returns the first. A table uses four.
  StatusOr<DescriptorId> NewId(const runtime::Context& context, uint64_t count = 4);
  // Scans catalog records for a system view, in the transaction if there is one (ScanCatalog).
  StatusOr<KvBlock> ScanForView(const runtime::Context& context, const kv::Span& span) const;
  // Whether the name refers to the session's temporary schema, which need not exist yet.
  bool IsTemporary(std::string_view schema) const;
  void NoteTemporaryUse(const Table& table);

  // Calls `wait`, which may wait for other transactions, under the lock timeout. 55P03 when that expires.
  template <class Wait>
  Status WaitForLocks(const runtime::Context& context, const Wait& wait) const {
    if (lock_timeout_ == Duration::zero()) return wait(context);
    Status status = wait(context.WithTimeout(lock_timeout_));
    if (status.code() != Code::kDeadlineExceeded || !context.Check().ok()) return status;
    return {Code::kAborted, "55P03", "canceling statement due to lock timeout"};
  }

 private:
  CatalogImpl& catalog_;
  kv::Txn* txn_ = nullptr;
  DescriptorId database_ = kDatabaseId;
  RoleId role_ = kRoleOid;
  std::vector<std::string> search_path_{"public"};
  TemporarySchema* temporary_ = nullptr;
  bool used_temporary_ = false;  // as in PostgreSQL, a rollback to a savepoint does not clear it
  Duration lock_timeout_{0};
  DdlLocking locking_;
  ChangeBasis* basis_ = nullptr;
  mutable AccessPtr names_;  // null until it is set or first needed
};

}  // namespace orrery::sql
