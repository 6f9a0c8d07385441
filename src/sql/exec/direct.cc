// The direct path: statements on one row by its key, and INSERT … VALUES. From parameters to KV keys, one
// or two KV batches, and the row straight out of the KV value into the sink.
#include "absl/cleanup/cleanup.h"
#include "absl/container/inlined_vector.h"
#include "orrery/kv/api/seen_rows.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/exec/change_journal.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/exec/key_reads.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/row_hooks.h"
#include "orrery/sql/types/advisory_locks.h"
#include "orrery/sql/types/transaction_ids.h"
#include "sql/exec/dml/conflict_resolver.h"
#include "sql/exec/dml/moved_rows.h"
#include "sql/exec/executable_plan.h"
#include "sql/exec/key_space.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

using Row = absl::InlinedVector<Datum, 12>;

std::span<Datum> Cells(Row& row) { return {row.data(), row.size()}; }

}  // namespace

ExecutablePlan::ExecutablePlan(PhysicalPlanPtr p) : plan(std::move(p)) {
  if (plan->direct) {
    CompilePoint(*plan->root);
    return;
  }
  CompileLeaves(*plan->root);
  for (const PhysicalSubplan& subplan : plan->subplans) CompileLeaves(*subplan.root);
}

void ExecutablePlan::CompileLeaves(const PhysicalNode& node) {
  if (node.kind == PhysicalKind::kScan || node.kind == PhysicalKind::kKeyLookup) {
    const auto& leaf = node.As<PhysicalTableLeaf>();
    accesses_.try_emplace(&node, *leaf.table, leaf.index, leaf.index_only, leaf.ordinals, leaf.filter);
  }
  if (node.kind == PhysicalKind::kLockRows) CompileLeaves(*node.As<PhysicalLockRows>().again.root);
  for (const PhysicalNodePtr& input : node.inputs) CompileLeaves(*input);
}

const IndexAccess* ExecutablePlan::AccessOf(const PhysicalNode& leaf) const {
  const auto it = accesses_.find(&leaf);
  return it == accesses_.end() ? nullptr : &it->second;
}

void ExecutablePlan::CompilePoint(const PhysicalNode& root) {
  switch (root.kind) {
    case PhysicalKind::kPointGet: {
      const auto& node = root.As<PhysicalPointGet>();
      std::vector<bool> wanted(node.table->columns().size(), false);
      for (const ExprPtr& expr : node.exprs) NoteSlots(*expr, wanted);
      if (node.filter) NoteSlots(*node.filter, wanted);
      reader.emplace(RowReader::Partial(*node.table, wanted));
      return;
    }
    case PhysicalKind::kPointUpdate: {
      const auto& node = root.As<PhysicalPointUpdate>();
      update_lock = UpdateLock(*node.table, node.set);
      reader.emplace(RowReader::Full(*node.table));
      writer.emplace(*node.table, node.rules);
      return;
    }
    case PhysicalKind::kPointDelete: {
      const auto& node = root.As<PhysicalPointDelete>();
      reader.emplace(RowReader::Full(*node.table));
      writer.emplace(*node.table, node.rules);
      return;
    }
    case PhysicalKind::kPointInsert: {
      const auto& node = root.As<PhysicalPointInsert>();
      writer.emplace(
          *node.table, node.rules,
          node.on_conflict ? std::span<const uint32_t>(node.on_conflict->arbiters) : std::span<const uint32_t>());
      return;
    }
    default: return;  // RunDirect answers with an error
  }
}

ExecutablePlanPtr CompilePlan(PhysicalPlanPtr plan) { return std::make_shared<ExecutablePlan>(std::move(plan)); }
const PhysicalPlan& PlanOf(const ExecutablePlan& plan) { return *plan.plan; }

namespace {

class DirectRun {
 public:
  DirectRun(const runtime::Context& context, const ExecutablePlan& plan, ExecEnv& env, LastWrite last_write,
            RowSink& sink, RunResult& result)
      : context_(context),
        plan_(plan),
        env_(env),
        last_write_(last_write),
        sink_(sink),
        result_(result),
        expr_{
            {.eval = env.eval, .parameters = env.parameters}, env.foreign_keys, env.key_moves, env.hooks, env.journal} {
    expr_.centroids = CentroidSource(context, env.database, env.workspace);
  }

  Status Get(const PhysicalPointGet& node);
  // Get for each of several sets of parameters, with one batch.
  Status GetMany(const PhysicalPointGet& node, size_t count, std::vector<bool>& found);
  Status Update(const PhysicalPointUpdate& node);
  Status Delete(const PhysicalPointDelete& node);
  Status Insert(const PhysicalPointInsert& node);

 private:
  Status Give(const PhysicalPointGet& node, Row& row);

  // The row's key; `possible` is false if a part of it is NULL.
  Status ComputeKey(const PhysicalPoint& node, std::string& key, bool& possible) {
    Row values(node.key.size());
    for (size_t i = 0; i < values.size(); ++i) {
      RETURN_IF_ERROR(Evaluate(*node.key[i], expr_, {}, &values[i]));
    }
    possible = AppendRowKey(*node.table, Cells(values), key);
    return CheckSpaceForKey(key.size());
  }

  // Reads the row at the key into `row`, locking as asked; `found` tells whether it is there and passes the
  // filter. `batch` keeps the bytes that the row borrows.
  Status Read(const PhysicalPoint& node, kv::LockStrength strength, kv::LockDurability durability, kv::Batch& batch,
              Row& row, bool& found) {
    found = false;
    std::string key;
    bool possible = false;
    RETURN_IF_ERROR(ComputeKey(node, key, possible));
    if (!possible) return OkStatus();
    batch.Get(key, strength, durability);
    if (strength != kv::LockStrength::kNone && env_.txn->isolation() == kv::IsolationLevel::kReadCommitted)
      std::get<kv::GetRequest>(batch.requests.back()).mode = kv::GetMode::kSeenRowOnly;
    RETURN_IF_ERROR(SendKv(context_, env_, batch, node.table.get()));
    const auto* get = std::get_if<kv::GetResponse>(&batch.responses[0]);
    if (get != nullptr && get->left) {  // it qualifies only if it has come back to this key
      RETURN_IF_ERROR(FollowMovedRows(context_, env_, *node.table, batch).status());
      if (std::get<kv::GetRequest>(batch.requests[0]).key != key) return OkStatus();
    }
    return Decode(node, batch, 0, row, found);
  }

  // Reads and locks the row. A row that fails the filter must be neither waited for nor left locked, and the strength of
  // an update's lock may depend on the row; in these cases the row is first read without a lock.
  Status Lock(const PhysicalPoint& node, kv::LockStrength strength, kv::LockDurability durability, kv::Batch& batch,
              Row& row, bool& found) {
    const UpdateLock& update = plan_.update_lock;
    const bool filters = node.filter && last_write_ != LastWrite::kCommit &&
                         env_.txn->isolation() == kv::IsolationLevel::kReadCommitted;
    const bool reads_first = (filters || update.depends_on_row()) && (!node.filter || IsRepeatable(*node.filter));
    kv::Batch unlocked;
    if (reads_first) {
      RETURN_IF_ERROR(Read(node, kv::LockStrength::kNone, kv::LockDurability::kUnreplicated, unlocked, row, found));
      if (!found) return OkStatus();
    }
    if (node.kind == PhysicalKind::kPointUpdate && (reads_first || !update.depends_on_row())) {
      strength = update.For(expr_, Cells(row));
    }
    return Read(node, strength, durability, batch, row, found);
  }

  // What a Get has found, if it passes the filter.
  Status Decode(const PhysicalPoint& node, const kv::Batch& batch, size_t place, Row& row, bool& found) {
    found = false;
    const auto* get = std::get_if<kv::GetResponse>(&batch.responses[place]);
    if (get == nullptr || !get->value) return OkStatus();
    row.resize(node.table->columns().size());
    const std::string& stored_key = std::get<kv::GetRequest>(batch.requests[place]).key;
    RETURN_IF_ERROR(plan_.reader->Read(stored_key, *get->value, Cells(row)));
    found = true;
    if (node.filter) {
      ASSIGN_OR_RETURN(found, IsTrue(*node.filter, expr_, Cells(row)));
    }
    return OkStatus();
  }

  // Whether nothing is left to do once the write stands: no foreign key has to be looked after.
  StatusOr<bool> MayCommit() {
    if (last_write_ != LastWrite::kCommit || (env_.keeps_open != nullptr && *env_.keeps_open)) return false;
    if (env_.output_failure != nullptr) RETURN_IF_ERROR(*env_.output_failure);
    const TransactionIds* const ids = TransactionIdsOf(env_.eval);
    if (ids != nullptr && ids->assigned_transaction_id() != 0) return false;  // T36: the commit records its outcome
    if (env_.journal != nullptr && env_.journal->is_needed()) return false;
    VolatileSource* const session = env_.eval.volatile_source;
    const AdvisoryLocks* const locks = session != nullptr ? session->advisory_locks() : nullptr;
    if (locks != nullptr && locks->HoldsAny()) return false;  // T35: the session confirms them first
    if (env_.foreign_keys == nullptr || env_.foreign_keys->empty()) return true;
    return FindParentsAhead(context_, env_);
  }

  // A routine that is declared stable may call a volatile one, whose changes of a row must follow the statement's.
  kv::Batch& BeginWrites() {
    if (env_.hooks == nullptr) return writes_;
    env_.hooks->AddWriter(plan_.writer->table(), [this] {
      Status status = writes_.requests.empty() ? OkStatus() : Send(writes_);
      writes_.Clear();
      return status;
    });
    return writes_;
  }

  Status Send(kv::Batch& batch) {
    const Status status = SendKv(context_, env_, batch, &plan_.writer->table());
    return status.ok() ? status : plan_.writer->ConvertError(status, batch, env_);
  }

  // Empties the batch: the receiver of the result may call a routine, which must not send it again.
  Status Write(kv::Batch& batch) {
    if (batch.requests.empty()) return OkStatus();
    const absl::Cleanup clear = [&batch] { batch.Clear(); };
    ASSIGN_OR_RETURN(const bool may_commit, MayCommit());
    if (may_commit) {
      RETURN_IF_ERROR(CheckSpaceToSend(batch));
      batch.lock_timeout = env_.lock_timeout;
      if (env_.held_tables != nullptr) env_.txn->LimitCommit(env_.held_tables->CommitDeadline());
      Status status = env_.txn->RunAndCommit(context_, batch);
      result_.committed = status.ok();
      return status.ok() ? status : plan_.writer->ConvertError(status, batch, env_);
    }
    return Send(batch);
  }

  // The writes before the fault may have one too, which only sending them shows.
  Status FirstFault(kv::Batch& batch, const Status& fault) {
    if (batch.requests.empty() || !IsFaultOfRow(fault)) return fault;
    RETURN_IF_ERROR(Send(batch));
    return fault;
  }

  Status MakeRow(const std::vector<ExprPtr>& exprs, std::vector<Datum>& row) {
    for (size_t i = 0; i < exprs.size(); ++i) RETURN_IF_ERROR(Evaluate(*exprs[i], expr_, {}, &row[i]));
    return plan_.writer->Complete(env_, expr_, row);
  }

  // RETURNING's, before the write: that may commit, and nothing may fail then.
  Status EvaluateAll(const std::vector<ExprPtr>& exprs, std::span<const Datum> row, Row& values) {
    values.resize(exprs.size());
    for (size_t i = 0; i < exprs.size(); ++i) RETURN_IF_ERROR(Evaluate(*exprs[i], expr_, row, &values[i]));
    return OkStatus();
  }

  const runtime::Context& context_;
  const ExecutablePlan& plan_;
  ExecEnv& env_;
  const LastWrite last_write_;
  RowSink& sink_;
  RunResult& result_;
  ExprEnv expr_;
  kv::Batch writes_;
};

Status DirectRun::Get(const PhysicalPointGet& node) {
  kv::Batch batch;
  batch.wait = KvWait(node.lock.wait);
  Row row;
  bool found = false;
  const kv::LockStrength lock = KvStrength(node.lock.strength);
  constexpr kv::LockDurability kDurability = kv::LockDurability::kReplicated;
  RETURN_IF_ERROR(lock == kv::LockStrength::kNone ? Read(node, lock, kDurability, batch, row, found)
                                                  : Lock(node, lock, kDurability, batch, row, found));
  return found ? Give(node, row) : OkStatus();
}

Status DirectRun::Give(const PhysicalPointGet& node, Row& row) {
  result_.row_count = 1;
  Row values(node.exprs.size());
  for (size_t i = 0; i < values.size(); ++i) RETURN_IF_ERROR(Evaluate(*node.exprs[i], expr_, Cells(row), &values[i]));
  return sink_.Row(Cells(values));
}

Status DirectRun::GetMany(const PhysicalPointGet& node, size_t count, std::vector<bool>& found) {
  const size_t width = env_.parameters.size() / count;
  const auto select = [&](size_t i) {
    expr_.parameters = env_.parameters.subspan(i * width, width);
    expr_.lists.reset();  // they were computed from other parameters
  };
  kv::Batch batch;
  batch.requests.reserve(count);
  found.assign(count, false);
  std::string key;
  for (size_t i = 0; i < count; ++i) {
    select(i);
    bool possible = false;
    key.clear();
    RETURN_IF_ERROR(ComputeKey(node, key, possible));
    if (possible)
      std::get<kv::GetRequest>(batch.requests.emplace_back(std::in_place_type<kv::GetRequest>)).key.swap(key);
    found[i] = possible;
  }
  if (batch.requests.empty()) return OkStatus();
  if (batch.requests.size() > 1) batch.max_bytes = kKeyReadBytesMax;
  RETURN_IF_ERROR(SendKv(context_, env_, batch, node.table.get()));
  uint64_t page_bytes = 0;  // until `env_.memory` ends
  RETURN_IF_ERROR(env_.memory.Resize(page_bytes, BytesOfPage(batch)));
  const bool is_slice = SelectsConsecutiveColumns(node);
  for (size_t i = 0, place = 0; i < count; ++i) {
    if (!found[i]) continue;
    select(i);
    Row row;
    bool is_there = false;
    RETURN_IF_ERROR(Decode(node, batch, place++, row, is_there));
    found[i] = is_there;
    if (!is_there) continue;
    RETURN_IF_ERROR(is_slice ? sink_.Row(Cells(row).subspan(node.exprs[0]->index, node.exprs.size()))
                             : Give(node, row));
  }
  return OkStatus();
}

Status DirectRun::Update(const PhysicalPointUpdate& node) {
  kv::Batch read;
  Row row;
  bool found = false;
  RETURN_IF_ERROR(Lock(node, kv::LockStrength::kNoKeyExclusive, kv::LockDurability::kUnreplicated, read, row, found));
  if (!found) return OkStatus();
  Row before = row;
  Row values(node.set.size());
  for (size_t i = 0; i < values.size(); ++i) {
    RETURN_IF_ERROR(Evaluate(*node.set[i].expr, expr_, Cells(row), &values[i]));
  }
  // All values stand before the first column changes: an assignment may read another one.
  for (size_t i = 0; i < values.size(); ++i) row[node.set[i].ordinal] = values[i];
  RETURN_IF_ERROR(plan_.writer->Complete(env_, expr_, Cells(row), CheckKind::kUpdated));
  kv::Batch& write = BeginWrites();
  const std::string& key = std::get<kv::GetRequest>(read.requests[0]).key;
  Status fault = plan_.writer->Update(expr_, key, Cells(before), Cells(row), write);
  Row returned;
  if (fault.ok()) fault = EvaluateAll(node.returning, Cells(row), returned);
  if (!fault.ok()) return FirstFault(write, fault);
  RETURN_IF_ERROR(Write(write));
  result_.row_count = 1;
  return node.returning.empty() ? OkStatus() : sink_.Row(Cells(returned));
}

Status DirectRun::Delete(const PhysicalPointDelete& node) {
  kv::Batch read;
  Row row;
  bool found = false;
  RETURN_IF_ERROR(Lock(node, kv::LockStrength::kExclusive, kv::LockDurability::kUnreplicated, read, row, found));
  if (!found) return OkStatus();
  Row returned;
  RETURN_IF_ERROR(EvaluateAll(node.returning, Cells(row), returned));
  kv::Batch& write = BeginWrites();
  const std::string& key = std::get<kv::GetRequest>(read.requests[0]).key;
  RETURN_IF_ERROR(plan_.writer->Delete(expr_, key, Cells(row), write));
  RETURN_IF_ERROR(Write(write));
  result_.row_count = 1;
  return node.returning.empty() ? OkStatus() : sink_.Row(Cells(returned));
}

Status DirectRun::Insert(const PhysicalPointInsert& node) {
  std::vector<std::vector<Datum>> rows;
  rows.reserve(node.rows.size());
  Status fault;
  for (const std::vector<ExprPtr>& exprs : node.rows) {
    fault = MakeRow(exprs, rows.emplace_back(exprs.size()));
    if (fault.ok()) continue;
    rows.pop_back();
    if (rows.empty() || !IsFaultOfRow(fault)) return fault;
    break;
  }
  kv::Batch& write = BeginWrites();
  std::vector<Row> returned;
  if (node.on_conflict && node.on_conflict->replaces_row && last_write_ == LastWrite::kCommit) {
    // Not in a longer transaction: there the row is locked from the statement on, by looking at it.
    const size_t journaled = env_.journal != nullptr ? env_.journal->size() : 0;
    RETURN_IF_ERROR(ReplaceRows(*plan_.writer, expr_, rows, write));
    // A row that has values apart must be read, so that they can be removed.
    if (!fault.ok() || !node.returning.empty()) write.Clear();
    const bool has_writes = !write.requests.empty();
    if (const Status status = Write(write); has_writes && status.sqlstate() != kRowHasValuesApart) {
      result_.row_count = rows.size();
      return status;
    }
    if (env_.journal != nullptr) env_.journal->RollBackTo(journaled);
  }
  if (node.on_conflict) {
    ConflictResolver resolver(*plan_.writer, *node.on_conflict);
    std::vector<std::vector<Datum>> affected;
    auto send = [&](kv::Batch& batch) { return SendKv(context_, env_, batch, node.table.get()); };
    const Status status = resolver.Resolve(env_, expr_, rows, send, write, affected);
    if (!status.ok()) {  // of a row before the one that has `fault`
      if (!IsFaultOfRow(status)) return status;
      fault = status;
    }
    if (status.ok() && last_write_ != LastWrite::kCommit) RETURN_IF_ERROR(resolver.KeepUnwrittenLocks(send));
    rows = std::move(affected);
  }
  for (const std::vector<Datum>& row : rows) {
    Status status = node.on_conflict ? OkStatus() : plan_.writer->Insert(expr_, row, write);
    if (status.ok() && !node.returning.empty()) status = EvaluateAll(node.returning, row, returned.emplace_back());
    if (status.ok()) continue;
    fault = status;  // it comes before those of the next rows
    break;
  }
  if (!fault.ok()) return FirstFault(write, fault);
  RETURN_IF_ERROR(Write(write));
  result_.row_count = rows.size();
  for (Row& values : returned) RETURN_IF_ERROR(sink_.Row(Cells(values)));
  return OkStatus();
}

}  // namespace

Status RunDirect(const runtime::Context& context, const ExecutablePlan& plan, ExecEnv& env, LastWrite last_write,
                 RowSink& sink, RunResult& result) {
  DirectRun run(context, plan, env, last_write, sink, result);
  const PhysicalNode& root = *plan.plan->root;
  switch (root.kind) {
    case PhysicalKind::kPointGet: return run.Get(root.As<PhysicalPointGet>());
    case PhysicalKind::kPointUpdate: return run.Update(root.As<PhysicalPointUpdate>());
    case PhysicalKind::kPointDelete: return run.Delete(root.As<PhysicalPointDelete>());
    case PhysicalKind::kPointInsert: return run.Insert(root.As<PhysicalPointInsert>());
    default: return InternalError("not a direct plan");
  }
}

bool SelectsConsecutiveColumns(const PhysicalPointGet& node) {
  for (size_t i = 0; i < node.exprs.size(); ++i) {
    const Expr& expr = *node.exprs[i];
    if (expr.kind != Expr::Kind::kSlot || expr.index != node.exprs[0]->index + i) return false;
    if (expr.index >= node.table->columns().size()) return false;
  }
  return !node.exprs.empty();
}

bool ReadsByKey(const PhysicalPlan& plan) {
  return plan.direct && plan.read_only && plan.root->kind == PhysicalKind::kPointGet;
}

Status RunKeyReads(const runtime::Context& context, const ExecutablePlan& plan, ExecEnv& env, size_t count,
                   std::vector<bool>& found, RowSink& sink) {
  const auto& node = plan.plan->root->As<PhysicalPointGet>();
  RunResult result;
  return DirectRun(context, plan, env, LastWrite::kLeaveOpen, sink, result).GetMany(node, count, found);
}

}  // namespace orrery::sql
