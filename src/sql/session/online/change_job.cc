#include "sql/session/online/change_job.h"

#include <algorithm>

#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/kv/client/range_checks.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "sql/session/online/checkpoint_store.h"
#include "sql/session/online/regional_change.h"
#include "sql/session/online/shared_backfill.h"
#include "sql/session/runner/restricted_operation.h"

namespace orrery::sql {
namespace {

constexpr Duration kStepRetryPause = 500ms;
// How long statements queue behind one attempt to switch to the table's copy. Between distant regions a lock takes
// longer even without a conflict, so an attempt gets as long as the last change of the descriptor took.
constexpr Duration kSwitchPatience = 750ms;
constexpr Duration kSwitchPatienceMax = 5s;
constexpr TableLockMode kWriters = TableLockMode::kShare;  // the modes that conflict with them
constexpr TableLockMode kAllUsers = TableLockMode::kAccessExclusive;

bool IsTransient(const Status& status) {
  return IsRetryable(status) || status.code() == Code::kUnavailable || status.code() == Code::kAmbiguous ||
         status.code() == Code::kDeadlineExceeded || status.sqlstate() == "72000";
}

std::string PhaseOf(const ChangeCheckpoint& checkpoint) {
  using enum ChangeCheckpoint::Step;
  if (checkpoint.step == kDone) return "";
  if (checkpoint.outcome != jobs::State::kDone) return "rolling back";
  if (checkpoint.step == kBackfill) return "backfilling";
  return checkpoint.step == kValidate ? "validating" : "waiting for older transactions";
}

bool HasCopy(const Table& table) {
  return table.target && table.target->descriptor.storage != table.descriptor.storage;
}

// Privileges are all that may have changed since the target was made.
TableDescriptor TargetWithGrants(const Table& table) {
  TableDescriptor target = table.target->descriptor;
  target.grants = table.descriptor.grants;
  target.system_columns = table.descriptor.system_columns;
  for (ColumnDescriptor& column : target.columns)
    if (const int ordinal = table.OrdinalOfId(column.id); ordinal >= 0) column.grants = table.columns()[ordinal].grants;
  return target;
}

// What the ascending spans leave of `all`.
std::vector<kv::Span> GapsOf(kv::Span all, const std::vector<kv::Span>& spans) {
  std::vector<kv::Span> gaps;
  for (const kv::Span& span : spans) {
    if (all.start < span.start) gaps.push_back({all.start, span.start});
    all.start = std::max(all.start, span.end);
  }
  if (all.start < all.end) gaps.push_back(std::move(all));
  return gaps;
}

// Joins neighbours, so that the job's record stays small.
void AddFinished(std::vector<kv::Span>& finished, std::vector<kv::Span> spans) {
  spans.insert(spans.end(), finished.begin(), finished.end());
  std::ranges::sort(spans, {}, &kv::Span::start);
  finished.clear();
  for (kv::Span& span : spans) {
    if (finished.empty() || finished.back().end < span.start) finished.push_back(std::move(span));
    else finished.back().end = std::max(finished.back().end, span.end);
  }
}

}  // namespace

Status ChangeJob::Run(Duration patience) {
  RETURN_IF_ERROR(wire::Decode(job_.record().payload, payload_));
  runtime::Context& context = parts_.state.context;
  const runtime::Context outer = std::exchange(context, job_.context());
  Status status = RunSteps();
  if (!status.ok() && !job_.is_lost() && !parts_.state.slot->stopping()) {
    if (job_.is_cancelled())
      status = Status(Code::kAborted, "57014", "canceling statement because its job was cancelled");
    failure_ = status;
    context = (outer.Check().ok() ? outer : outer.Detached()).WithTimeout(patience);
    IgnoreError(RunSteps(), "the first failure is reported, and the job is resumed later");
    if (checkpoint_.outcome == jobs::State::kDone && checkpoint_.step == Step::kDone) status = OkStatus();
  }
  context = outer;
  parts_.state.slot->activity().SetIndexProgress(std::nullopt);
  if (status.ok() || checkpoint_.outcome != jobs::State::kDone) return status;
  if (job_.is_lost() || checkpoint_.step <= Step::kPublish)
    status = Status(Code::kAmbiguous, "40003", "statement completion unknown");
  return status.WithDetail("Job " + std::to_string(job_.record().id) + " continues in the background.");
}

Status ChangeJob::RunSteps() {
  const runtime::Context context = parts_.state.context;
  while (!is_finished_) {
    Status status = Reload();
    if (status.ok()) status = RunStep();
    if (status.ok()) continue;
    if (!IsTransient(status)) return status;
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kStepRetryPause));
  }
  return OkStatus();
}

Status ChangeJob::Reload() {
  RETURN_IF_ERROR(job_.Reload(parts_.state.context));
  ASSIGN_OR_RETURN(checkpoint_,
                   LoadChangeCheckpoint(parts_.state.context, parts_.state.shared.services.database, job_));
  job_.SetProgress({.phase = PhaseOf(checkpoint_),
                    .bytes_done = checkpoint_.position.bytes,
                    .rows_done = checkpoint_.position.rows});
  return failure_.ok() ? job_.Pace() : OkStatus();
}

Status ChangeJob::RunStep() {
  if (!failure_.ok() && checkpoint_.step <= Step::kPublish) {
    return Advance(Step::kStopWrites, [&](OnlineDdl&, const TablePtr& table, ChangeCheckpoint& next) {
      next.outcome = job_.context().Check().ok() ? jobs::State::kFailed : jobs::State::kCancelled;
      // R17: a message may quote a value, and all regions store the job's record.
      next.error = kv::ResidenceOf(table->descriptor.storage)
                       ? "SQLSTATE " + std::string(failure_.sqlstate()) + " on a strict table"
                       : std::string(failure_.message());
      return OkStatus();
    });
  }
  const bool skips_state = parts_.state.shared.services.jobs->options().planted == kv::PlantedBug::kSkipsIndexState;
  switch (checkpoint_.step) {
    case Step::kStartWrites:
      if (!skips_state) RETURN_IF_ERROR(AwaitUsers(kWriters));
      return MoveTo(IndexState::kWriteOnly, skips_state ? Step::kBackfill : Step::kAwaitWriters);
    case Step::kAwaitWriters:
      RETURN_IF_ERROR(AwaitUsers(kWriters));
      return Advance(Step::kBackfill, [](OnlineDdl&, const TablePtr& table, ChangeCheckpoint& next) {
        if (table->target && !HasCopy(*table)) next.step = Step::kValidate;
        return OkStatus();
      });
    case Step::kBackfill:
    case Step::kValidate:
      if (checkpoint_.step == Step::kBackfill && may_share_) return ShareBackfill();
      return Advance(checkpoint_.step, [&](OnlineDdl&, const TablePtr& table, ChangeCheckpoint& next) {
        return ProcessRows(table, next);
      });
    case Step::kPublish: return Publish();
    case Step::kStopWrites:
      // What was never published has no readers.
      if (checkpoint_.outcome == jobs::State::kDone) RETURN_IF_ERROR(AwaitUsers(kAllUsers));
      return MoveTo(IndexState::kDeleteOnly, Step::kStopDeletes);
    case Step::kStopDeletes: RETURN_IF_ERROR(AwaitUsers(kWriters)); return MoveTo(IndexState::kUnused, Step::kRemove);
    case Step::kRemove:
      RETURN_IF_ERROR(AwaitUsers(kWriters));
      return Advance(Step::kDone, [&](OnlineDdl& ddl, const TablePtr&, ChangeCheckpoint&) {
        return Edit(ddl, TableLockMode::kShareUpdateExclusive, [](const Table&, TableDescriptor& table) {
          std::erase_if(table.indexes, [](const IndexDescriptor& index) { return index.is_pending(); });
          table.change.reset();
        });
      });
    case Step::kDone: break;
  }
  RETURN_IF_ERROR(job_.Finish(parts_.state.context, {.state = checkpoint_.outcome, .error = checkpoint_.error}));
  is_finished_ = true;
  return OkStatus();
}

Status ChangeJob::Advance(Step next, absl::FunctionRef<Status(OnlineDdl&, const TablePtr&, ChangeCheckpoint&)> body) {
  return parts_.InTransaction([&](OnlineDdl& ddl, kv::Txn& txn) -> Status {
    if (!shown_) shown_ = ddl.ShowJob(payload_.table);
    ASSIGN_OR_RETURN(const TablePtr table, ddl.Peek(parts_.state.context, payload_.table));
    ChangeCheckpoint checkpoint = checkpoint_;
    checkpoint.step = next;
    if (table && table->descriptor.change.value_or(PendingChange()).job == job_.record().id)
      RETURN_IF_ERROR(body(ddl, table, checkpoint));
    else  // Save fails if the cause is another owner
      checkpoint = {.step = Step::kDone, .outcome = jobs::State::kFailed, .error = "the table has no pending change"};
    return SaveChangeCheckpoint(parts_.state.context, txn, job_, checkpoint);
  });
}

Status ChangeJob::AwaitUsers(TableLockMode mode) {
  return parts_.InTransaction([&](OnlineDdl& ddl, kv::Txn&) -> Status {
    if (!shown_) shown_ = ddl.ShowJob(payload_.table);
    ASSIGN_OR_RETURN(const TablePtr table, ddl.Peek(parts_.state.context, payload_.table));
    return table ? ddl.AwaitOlderUsers(parts_.state.context, *table, mode) : OkStatus();
  });
}

Status ChangeJob::Edit(OnlineDdl& ddl, TableLockMode mode,
                       absl::FunctionRef<void(const Table&, TableDescriptor&)> edit) {
  const auto checked = [&](const Table& before, TableDescriptor& after) {
    if (!after.change || after.change->job != job_.record().id)
      return UnavailableError("the job has advanced meanwhile");
    edit(before, after);
    return OkStatus();
  };
  return ddl.Change(parts_.state.context, payload_.table, mode, checked).status();
}

Status ChangeJob::MoveTo(IndexState state, Step next) {
  const MonoTime start = parts_.state.context.runtime().clock().MonoNow();
  Status status = Advance(next, [&](OnlineDdl& ddl, const TablePtr&, ChangeCheckpoint&) {
    return Edit(ddl, TableLockMode::kShareUpdateExclusive, [&](const Table&, TableDescriptor& table) {
      if (table.change) table.change->state = state;
      for (IndexDescriptor& index : table.indexes)
        if (index.is_pending()) index.state = state;
    });
  });
  last_move_ = parts_.state.context.runtime().clock().MonoNow() - start;
  return status;
}

void ChangeJob::ShowIndexProgress(const Table& table, uint64_t rows) const {
  parts_.state.slot->activity().SetIndexProgress(
      IndexProgressRow{.table = table.id().value(),
                       .index = table.indexes.back().descriptor.id.value(),
                       .command = payload_.replaced.empty() ? "CREATE INDEX CONCURRENTLY" : "REINDEX CONCURRENTLY",
                       .rows_done = rows});
}

Status ChangeJob::ShareBackfill() {
  const SqlServices& node = parts_.state.shared.services;
  may_share_ = jobs::SpanCoordinator(node.database, &node.jobs->workers()).has_helpers();
  if (!may_share_) return OkStatus();
  TablePtr table;
  RETURN_IF_ERROR(Advance(Step::kBackfill, [&](OnlineDdl&, const TablePtr& found, ChangeCheckpoint&) {
    table = found;
    return OkStatus();
  }));
  if (!table) return OkStatus();  // the job has ended
  const BackfillPosition before = checkpoint_.position;
  const kv::Span rows{std::max(table->key_prefix(), before.next_key), ordered::PrefixEnd(table->key_prefix())};
  SharedBackfill backfill{.database = payload_.database,
                          .table = *table,
                          .rest = GapsOf(rows, checkpoint_.finished),
                          .is_first = before.rows == 0,
                          .checkpoint_rows = payload_.checkpoint_rows,
                          .memory_bytes = parts_.state.frames.statement_bytes_max(),
                          .limit = [this] { return job_.lease_end(); }};
  runtime::Channel<bool> turn(1);  // a mutex could not be held across the transaction
  backfill.save = [&](const runtime::Context& c, const std::vector<kv::Span>& spans, const BackfillPosition& added) {
    RETURN_IF_ERROR(turn.Send(c, true));
    AddFinished(checkpoint_.finished, spans);
    checkpoint_.position.rows += added.rows;
    checkpoint_.position.bytes += added.bytes;
    Status status = node.database.RunTxn(c, "backfill checkpoint",
                                         [&](kv::Txn& txn) { return SaveChangeCheckpoint(c, txn, job_, checkpoint_); });
    if (status.ok()) status = job_.Reload(c);
    RETURN_IF_ERROR(turn.Receive(c).status());
    return status;
  };
  backfill.observe = [&](jobs::SpanProgress done) {
    job_.SetProgress({"backfilling", before.bytes + done.bytes, 0, before.rows + done.rows});
    ShowIndexProgress(*table, before.rows + done.rows);
    IgnoreError(job_.Pace(), "the work notices a cancellation itself");
  };
  const StatusOr<bool> is_shared =
      BackfillOnAllNodes(parts_.state.context, node.jobs->workers(),
                         {node.database, node.catalog, node.functions, node.time_zones, node.memory}, backfill);
  if (!is_shared.ok()) return ToSqlError(is_shared.status());
  may_share_ = *is_shared;
  if (!may_share_ && !backfill.rest.empty()) return OkStatus();
  checkpoint_.finished.clear();
  return Advance(Step::kValidate, [](OnlineDdl&, const TablePtr&, ChangeCheckpoint&) { return OkStatus(); });
}

Status ChangeJob::ProcessRows(const TablePtr& table, ChangeCheckpoint& next) {
  SessionState& state = parts_.state;
  using enum RestrictedOperation::Path;
  const RestrictedOperation as_owner(state, parts_.transaction, *parts_.roles.known(), OwnerOf(table->descriptor),
                                     table->target ? kGuarded : kMaintenance);
  ASSIGN_OR_RETURN(const BoundStatement bound,
                   parts_.compiler.NewBinder(BindAs::kServer).BindJob(state.context, {.from = table, .to = table}));
  ASSIGN_OR_RETURN(const PhysicalPlanPtr plan, Optimize(bound, {.functions = parts_.catalog.Functions()}));
  MemoryAccount memory = state.NewStatementMemory();
  ExecEnv exec = parts_.runner.MakeEnv({}, parts_.transaction.txn.get(), memory);
  const BackfillEnv env{exec, *plan, [&] { return job_.Pace(); }, [&] { return job_.lease_end(); }};
  if (!table->target) ShowIndexProgress(*table, next.position.rows);
  if (next.step == Step::kValidate) {
    const std::string rows = table->key_prefix();
    RETURN_IF_ERROR(ToSqlError(kv::CheckCounts(state.context, exec.database, {{rows, ordered::PrefixEnd(rows)}})));
    next.step = Step::kPublish;
    return ValidatePendingChange(state.context, env);
  }
  RETURN_IF_ERROR(BackfillRows(state.context, env, payload_.checkpoint_rows, next.position));
  if (next.position.next_key.empty()) next.step = Step::kValidate;
  return OkStatus();
}

// A rebuilt index keeps its OID and takes the new entries. The pending one gets the old entries, and is then dropped.
void ChangeJob::PublishIndexes(TableDescriptor& table) const {
  auto replaced = payload_.replaced.begin();
  for (IndexDescriptor& index : table.indexes) {
    if (!index.is_pending()) continue;
    if (replaced == payload_.replaced.end()) {
      index.state = IndexState::kPublic;
      continue;
    }
    IndexDescriptor& old = *std::ranges::find(table.indexes, *replaced++, &IndexDescriptor::id);
    std::swap(index.number, old.number);
    std::swap(index.centroids, old.centroids);
  }
  if (payload_.replaced.empty()) table.change.reset();
}

Status ChangeJob::Publish() {
  bool switches = false;
  const Duration patience = std::clamp(last_move_, kSwitchPatience, kSwitchPatienceMax);
  const auto publish = [&](OnlineDdl& ddl, const TablePtr& table, ChangeCheckpoint&) {
    switches = HasCopy(*table);
    if (switches) parts_.catalog.Get().SetLockTimeout(patience);
    if (switches && table->target->descriptor.is_partitioned()) {
      RETURN_IF_ERROR(LockRegionalSwitch(parts_, ddl, *table, patience, lock_order_));
      RETURN_IF_ERROR(Edit(ddl, kAllUsers, [](const Table&, TableDescriptor& after) { after.change.reset(); }));
      return PublishRegionalCopy(parts_, table, payload_.home);
    }
    return Edit(ddl, switches ? kAllUsers : TableLockMode::kShareUpdateExclusive,
                [&](const Table& before, TableDescriptor& after) {
                  if (before.target) after = TargetWithGrants(before);
                  else PublishIndexes(after);
                  if (switches || !before.target) after.rows_since = parts_.transaction.txn->read_timestamp();
                });
  };
  const Status status = Advance(payload_.replaced.empty() ? Step::kDone : Step::kStopWrites, publish);
  // A regional table locks its relatives too, which can deadlock.
  if (!switches || (status.sqlstate() != "55P03" && status.sqlstate() != "40P01")) return status;
  // A new version tells the transactions that were in the way from later ones, which the wait does not block.
  RETURN_IF_ERROR(MoveTo(IndexState::kWriteOnly, Step::kPublish));
  RETURN_IF_ERROR(AwaitUsers(kAllUsers));
  return parts_.state.Sleep(kSwitchPatience);
}

}  // namespace orrery::sql
