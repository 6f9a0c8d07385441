// OutcomeLog assigns a node's transaction IDs, and records and reports the outcomes of the transactions that have one
// (T36; docs/design/transactions.md, "Transaction IDs"). Thread-safe.
//
// An ID has one record, and its first writer decides the outcome: the transaction inserts "committed" atomically with
// its other writes, and a session that finds no record and no running transaction inserts "aborted".
//
// For snapshots (T44), each ID is first stored in one of its node's slots, atomically with the increment of the
// cluster's counter. Until that exists, IDs are *timed*: derived from the clock, and stored before their own time.
// Invariant: a slot is overwritten only after its previous transaction has ended.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/id_counter.h"
#include "orrery/sql/types/transaction_ids.h"

namespace orrery::sql {

class OutcomeLog;
struct SqlServices;
struct IdOrigin;

// The transaction counts as in progress for the lifetime of this object, which the log must outlive.
class AssignedId {
 public:
  enum class Recording : uint8_t { kOff, kOn };
  AssignedId(OutcomeLog& log, kv::Database& database, uint64_t value, Recording record)
      : log_(log), database_(database), value_(value), recording_(record) {}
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
  const Recording recording_;
  mutable bool is_in_doubt_ = false;  // it may still commit
};

class OutcomeLog {
 public:
  explicit OutcomeLog(const SqlServices& services, kv::PlantedBug planted = {})
      : services_(services), planted_(planted) {}

  StatusOr<std::unique_ptr<AssignedId>> Assign(const runtime::Context& context);
  enum class Ending : uint8_t { kCertain, kInDoubt };
  void Release(uint64_t id, Ending ending);
  bool IsRunningHere(uint64_t id);
  // For an ID of any node. kCommitted and kAborted are final.
  StatusOr<TransactionOutcome> Find(const runtime::Context& context, uint64_t id, Duration lock_timeout = 1s);
  // A read at `at` sees the writes of all committed IDs that the result counts as ended.
  StatusOr<TransactionSnapshot> SnapshotAt(const runtime::Context& context, Timestamp at);
  // Erases the records that are older than a day, every hour until the context ends.
  Status Run(const runtime::Context& context);

 private:
  struct Applicant;
  using Applicants = std::vector<std::shared_ptr<Applicant>>;

  bool MayCount() const;
  // Creates the counter if there is none. Only its constant fields are up to date.
  StatusOr<IdCounter> OpenCounter(const runtime::Context& context);
  StatusOr<uint64_t> AnnounceCounted(const runtime::Context& context, uint64_t slot);
  StatusOr<uint64_t> Increment(const runtime::Context& context, Applicants& applicants);
  StatusOr<uint64_t> BoundAt(const runtime::Context& context, Timestamp at, const std::optional<IdCounter>& stored);
  StatusOr<TransactionOutcome> Decide(const runtime::Context& context, const IdOrigin& origin, Duration lock_timeout);
  bool IsActive(kv::Feature feature) const;
  uint64_t NextId(uint64_t tick_min, bool is_recorded);
  StatusOr<uint64_t> TakeSlot(const runtime::Context& context);
  StatusOr<uint64_t> AnnounceTimed(const runtime::Context& context, uint64_t slot);
  Status LoadHorizon(const runtime::Context& context);
  bool IsRunning(const runtime::Context& context, const IdOrigin& origin);
  Status EraseExpired(const runtime::Context& context);

  const SqlServices& services_;
  const kv::PlantedBug planted_;
  runtime::Mutex mutex_{"outcome_log"};
  bool knows_horizon_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t last_tick_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, std::optional<uint64_t>> running_ ABSL_GUARDED_BY(mutex_);  // IDs and their slots
  std::vector<uint64_t> free_slots_ ABSL_GUARDED_BY(mutex_);
  std::deque<uint64_t> slots_in_doubt_ ABSL_GUARDED_BY(mutex_);
  uint64_t next_slot_ ABSL_GUARDED_BY(mutex_) = 0;  // an earlier incarnation may have used it
  std::optional<IdCounter> counter_ ABSL_GUARDED_BY(mutex_);
  runtime::CondVar incremented_;
  bool is_incrementing_ ABSL_GUARDED_BY(mutex_) = false;
  Applicants applicants_ ABSL_GUARDED_BY(mutex_);  // for the next increment
  // The IDs from here on may already be in this node's slots, although they are not in `running_` yet.
  uint64_t announced_from_ ABSL_GUARDED_BY(mutex_) = UINT64_MAX;
};

}  // namespace orrery::sql
