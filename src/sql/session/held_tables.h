// Reads outside of transactions have no commit that would fail if the node's hold on their tables had run out (T28). So
// they look afterwards: who stood still for that long may have read what a schema change has left behind.
#pragma once

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/catalog.h"

namespace orrery::sql {

// A commit can wait, for a lock or for a leaseholder, until the node has renewed its descriptor lease several times.
inline void LimitCommitToTables(kv::Txn& txn, const CatalogTxn& catalog) {
  txn.LimitCommitToLease([&catalog] { return catalog.CommitDeadline(); });
}

// `catalog`: of the statement that has read; null: it used no table.
inline Status CheckStillHeld(const CatalogTxn* catalog, kv::Database& database) {
  if (catalog == nullptr) return OkStatus();
  const Timestamp deadline = catalog->CommitDeadline();
  if (deadline == Timestamp::Max() || database.Now() < deadline) return OkStatus();
  return {Code::kAborted, "40001", "could not read the table: this node stood still, and it may have changed since"};
}

}  // namespace orrery::sql
