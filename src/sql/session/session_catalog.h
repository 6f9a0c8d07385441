// SessionCatalog provides the catalog as the current statement sees it: in the session's transaction and database, with
// its search path and effective role. It belongs to one session; the objects passed to the constructor must outlive it.
// Not thread-safe.
#pragma once

#include <cstdint>

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/table_locks.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionNames;
class SessionRoles;
struct SessionState;

class SessionCatalog final : public LockOwner {
 public:
  SessionCatalog(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionNames& names)
      : state_(state), transaction_(transaction), roles_(roles), names_(names) {}

  // The catalog transaction, started if necessary. Valid until the transaction ends or ReleaseCatalog is called.
  CatalogTxn& Get();
  // Releases descriptors that were looked up outside a transaction, so that DDL does not wait for them.
  void ReleaseCatalog();
  // The built-in functions and those of the database's extensions.
  const FunctionCatalog& Functions() const;
  // The database's extensions as last seen. Never waits, so that statements without tables can run while the cluster is
  // unavailable.
  uint32_t ExtensionBits() const;

  uint32_t pid() const override;
  Status WatchForDeadlock(const runtime::Context& context, Wait wait) override;

 private:
  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionNames& names_;
  mutable const FunctionCatalog* built_in_ = nullptr;
  mutable std::shared_ptr<const FunctionCatalog> with_routines_;  // extends built_in_
};

}  // namespace orrery::sql
