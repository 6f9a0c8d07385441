// TablePins holds a transaction's weak table locks, and waits for those of others. It belongs to one transaction and is
// not thread-safe. The arguments of its constructor must outlive it.
#pragma once

#include <vector>

#include "sql/catalog/txn/catalog_scope.h"

namespace orrery::sql {

class TablePins {
 public:
  explicit TablePins(CatalogScope& scope) : scope_(scope), user_(scope.catalog().leases().users()) {}

  TableUser& user() { return user_; }
  Timestamp CommitDeadline() const;
  // Makes the weak locks durable, for PREPARE TRANSACTION.
  Status HoldTablesForGood(const runtime::Context& context);
  // Waits for other transactions, prepared ones included, whose weak locks conflict with `mode`; if `version` is not
  // zero, only for users of older versions. Returns a timestamp by which they had ended.
  StatusOr<Timestamp> AwaitUsers(const runtime::Context& context, const TableDescriptor& table, TableLockMode mode,
                                 uint64_t version = 0);
  // Waits until no job is changing the table.
  Status AwaitJob(const runtime::Context& context, DescriptorId table);
  Status CloseGate(const runtime::Context& context, DescriptorId table, TableLockMode mode);
  // pg_locks shows the wait for `mode` until the result is destroyed.
  std::shared_ptr<void> ShowWait(DescriptorId table, TableLockMode mode);
  std::shared_ptr<void> ShowJob(DescriptorId table);  // OnlineDdl::ShowJob

 private:
  CatalogScope& scope_;
  TableUser user_;
};

}  // namespace orrery::sql
