// OnlineDdl has the catalog operations of which the steps of an online schema change are made. It belongs to a
// CatalogTxn, whose KV transaction must be set. Not thread-safe.
#pragma once

#include <memory>

#include "absl/functional/function_ref.h"
#include "orrery/sql/catalog/catalog.h"

namespace orrery::sql {

class CatalogTxnImpl;
class RegionalDdl;  // regional_ddl.h
class TablePins;

class OnlineDdl {
 public:
  OnlineDdl(CatalogTxnImpl& catalog, TablePins& pins) : catalog_(catalog), pins_(pins) {}

  // Locks the table in `mode`, without waiting for its job, and publishes the version that `edit` makes.
  StatusOr<TablePtr> Change(const runtime::Context& context, DescriptorId table, TableLockMode mode,
                            absl::FunctionRef<Status(const Table& before, TableDescriptor& after)> edit);
  // A new ID for an index or a storage.
  StatusOr<DescriptorId> NewId(const runtime::Context& context);
  // The latest committed version, without any lock; null if there is none.
  StatusOr<TablePtr> Peek(const runtime::Context& context, DescriptorId table);
  // The same by name. 42501 unless the current role owns it.
  StatusOr<TablePtr> PeekOwned(const runtime::Context& context, const TableName& name);
  // T37. Waits, under the lock timeout, for the users of older versions whose locks conflict with `mode`. It blocks no
  // new users. Afterwards the node's clock is above their commits.
  Status AwaitOlderUsers(const runtime::Context& context, const Table& table, TableLockMode mode);
  // Shows the session in pg_locks as running the table's job, until the result is destroyed. That may be after the
  // transaction has ended.
  std::shared_ptr<void> ShowJob(DescriptorId table);
  RegionalDdl Regional(const runtime::Context& context, DdlResult& result);

 private:
  CatalogTxnImpl& catalog_;
  TablePins& pins_;
};

}  // namespace orrery::sql
