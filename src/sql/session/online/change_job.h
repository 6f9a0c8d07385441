// ChangeJob takes an online schema change through its states (docs/design/schema_changes.md), one transaction for each
// step. It runs in the client's session, or after an adoption in one of the node's own. Not thread-safe.
#pragma once

#include <string>
#include <vector>

#include "orrery/jobs/job.h"
#include "orrery/kv/api/residence.h"
#include "orrery/sql/exec/backfill.h"
#include "sql/session/online/online_parts.h"

namespace orrery::sql {

inline constexpr std::string_view kSchemaChangeJobs = "schema change";  // jobs::Record::kind

// The job's payload. What is being built is in the table's descriptor.
struct ChangePayload {
  DescriptorId database;
  DescriptorId table;
  std::vector<DescriptorId> replaced;  // REINDEX: for each pending index, in order, the one that it rebuilds
  uint64_t checkpoint_rows = 0;
  std::string home;  // of a table that becomes regional: the region of rows that have none
  template <class V>
  void Visit(V& v) {
    v(1, database);
    v(2, table);
    v(3, replaced);
    v(4, checkpoint_rows);
    v(5, home);
  }
};

struct ChangeCheckpoint {
  // What to do next. A build begins at the top; DROP INDEX begins at kStopWrites.
  enum class Step : uint8_t {
    kStartWrites = 0,  // from delete-only to write-only
    kAwaitWriters = 1,
    kBackfill = 2,
    kValidate = 3,
    kPublish = 4,
    kStopWrites = 5,  // from write-only to delete-only
    kStopDeletes = 6,
    kRemove = 7,
    kDone = 8,
  };
  Step step = Step::kStartWrites;
  BackfillPosition position;
  jobs::State outcome = jobs::State::kDone;  // anything else: the change is being undone
  std::string error;
  std::vector<kv::Span> finished;  // after `position`, by a backfill on all nodes; ascending
  kv::ResidenceId keys_in;         // has the keys of `position` and `finished` (checkpoint_store.h)
  template <class V>
  void Visit(V& v) {
    v(1, step);
    v(2, position);
    v(3, outcome);
    v(4, error);
    v(5, finished);
    v(6, keys_in);
  }
};

class ChangeJob {
 public:
  // Both must outlive it.
  ChangeJob(const OnlineParts& parts, jobs::Job& job) : parts_(parts), job_(job) {}

  // Runs the job to its end. If it fails or is cancelled before it has published anything, it is undone and the error
  // is returned. It is left unfinished if the node stops, or if `patience` for undoing it runs out.
  Status Run(Duration patience);
  bool is_finished() const { return is_finished_; }

 private:
  using Step = ChangeCheckpoint::Step;

  Status RunSteps();
  Status Reload();
  Status RunStep();
  // Commits the work of `body` together with the checkpoint, which `body` may change.
  Status Advance(Step next, absl::FunctionRef<Status(OnlineDdl&, const TablePtr&, ChangeCheckpoint&)> body);
  // Waits for the users of older versions whose locks conflict with `mode`, in a transaction that holds nothing.
  Status AwaitUsers(TableLockMode mode);
  Status Edit(OnlineDdl& ddl, TableLockMode mode, absl::FunctionRef<void(const Table&, TableDescriptor&)> edit);
  Status MoveTo(IndexState state, Step next);
  void ShowIndexProgress(const Table& table, uint64_t rows) const;
  // Completes the backfill with the help of other nodes, or clears `may_share_`.
  Status ShareBackfill();
  Status ProcessRows(const TablePtr& table, ChangeCheckpoint& next);
  Status Publish();
  void PublishIndexes(TableDescriptor& table) const;

  const OnlineParts& parts_;
  jobs::Job& job_;
  ChangePayload payload_;
  ChangeCheckpoint checkpoint_;
  Status failure_;
  std::shared_ptr<void> shown_;
  std::vector<DescriptorId> lock_order_;  // for RegionalDdl::LockForSwitch
  Duration last_move_{0};                 // how long MoveTo took
  bool is_finished_ = false;
  bool may_share_ = true;
};

}  // namespace orrery::sql
