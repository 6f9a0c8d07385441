// RestoreChange: a schema change and its transaction, as a session runs them. What is not committed is rolled back in
// the end, and the storages that it has made are cleared. Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "orrery/backup/service.h"

namespace orrery::backup {

class RestoreChange {
 public:
  // Both must outlive it.
  RestoreChange(const runtime::Context& context, const ServiceDeps& deps);
  ~RestoreChange();
  RestoreChange(const RestoreChange&) = delete;
  RestoreChange& operator=(const RestoreChange&) = delete;

  // One statement, which runs again after a conflict. After an error nothing else may be run.
  Status Run(const std::function<Status()>& body);
  // The same where a failure of the statement is no reason to give up: then nothing of it is left.
  Status Try(const std::function<Status()>& body, Status& failure);
  // Once, as the last.
  Status Commit();

  // From now on somebody else looks after the storages that it has made: a rollback does not clear them.
  void KeepStorages() { keeps_storages_ = true; }

  sql::CatalogTxn& catalog() { return *catalog_; }
  kv::Txn& txn() { return *txn_; }  // before Commit

 private:
  Status RunUntilDone(kv::SavepointUse use, uint32_t savepoint, const std::function<Status()>& body);

  const runtime::Context& context_;
  std::unique_ptr<kv::Txn> txn_;  // null: committed, or nobody knows
  std::unique_ptr<sql::CatalogTxn> catalog_;
  bool keeps_storages_ = false;
};

}  // namespace orrery::backup
