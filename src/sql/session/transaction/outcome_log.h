// OutcomeLog assigns a node's transaction IDs, and records and reports the outcomes of the transactions that have one
// (T36; docs/design/transactions.md, "Transaction IDs"). Thread-safe.
//
// An ID has one record, and its first writer decides the outcome: the transaction inserts "committed" atomically with
// its other writes, and a session that finds no record and no running transaction inserts "aborted".
#pragma once

#include <cstdint>
#include <memory>
#include <set>

#include "orrery/kv/client/database.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/types/transaction_ids.h"

namespace orrery::sql {

class OutcomeLog;
struct SqlServices;

// The transaction counts as in progress for the lifetime of this object, which the log must outlive.
class AssignedId {
 public:
  AssignedId(OutcomeLog& log, kv::Database& database, uint64_t value) : log_(log), database_(database), value_(value) {}
  ~AssignedId();
  AssignedId(const AssignedId&) = delete;
  AssignedId& operator=(const AssignedId&) = delete;

  uint64_t value() const { return value_; }
  // Adds the record to a transaction that is about to commit or be prepared. If the ID was reported as aborted, this
  // call or the commit fails with 40001.
  Status Record(const runtime::Context& context, kv::Txn& txn) const;
  // Commits the transaction and the record.
  Status Commit(const runtime::Context& context, kv::Txn& txn) const;

 private:
  OutcomeLog& log_;
  kv::Database& database_;
  const uint64_t value_;
};

class OutcomeLog {
 public:
  explicit OutcomeLog(const SqlServices& services) : services_(services) {}

  StatusOr<std::unique_ptr<AssignedId>> Assign(const runtime::Context& context);
  void Release(uint64_t id);
  bool IsRunningHere(uint64_t id);
  // For an ID of any node. kCommitted and kAborted are final.
  StatusOr<TransactionOutcome> Find(const runtime::Context& context, uint64_t id);
  // Erases the records that are older than a day, every hour until the context ends.
  Status Run(const runtime::Context& context);

 private:
  bool IsEnabled() const;
  Status LoadHorizon(const runtime::Context& context);
  bool IsRunning(const runtime::Context& context, uint64_t id);
  Status EraseExpired(const runtime::Context& context);

  const SqlServices& services_;
  runtime::Mutex mutex_{"outcome_log"};
  bool knows_horizon_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t last_tick_ ABSL_GUARDED_BY(mutex_) = 0;
  std::set<uint64_t> running_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::sql
