// INSERT, UPDATE and DELETE: rows from the input become batches of KV writes; RETURNING's rows go on up.
#include <algorithm>
#include <functional>
#include <utility>

#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/exec/loaded_blocks.h"
#include "orrery/sql/exec/row_hooks.h"
#include "orrery/sql/exec/row_store.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/dml/changed_rows.h"
#include "sql/exec/dml/conflict_resolver.h"
#include "sql/exec/dml/family_writer.h"
#include "sql/exec/dml/left_locks.h"
#include "sql/exec/dml/pending_writes.h"
#include "sql/exec/dml/skipped_rows.h"
#include "sql/exec/key_space.h"

namespace orrery::sql {
namespace {

// A scan of this table below a node that writes it would meet the node's own writes (the Halloween
// problem): such an input is read to its end before the first write.
bool Reads(const PhysicalNode& node, const Table& table) {
  const auto is_written = [&](const Table& read) {
    return table.family ? table.family->by_id.contains(read.id()) : read.id() == table.id();
  };
  if (node.kind == PhysicalKind::kScan || node.kind == PhysicalKind::kKeyLookup) {
    if (is_written(*node.As<PhysicalTableLeaf>().table)) return true;
  }
  if (node.kind == PhysicalKind::kLookupJoin && is_written(*node.As<PhysicalLookupJoin>().table)) return true;
  for (const PhysicalNodePtr& input : node.inputs) {
    if (Reads(*input, table)) return true;
  }
  return false;
}
// Null unless the input visits each row of the table once, in the order of an index, and nothing else: writing behind it
// is safe as long as no row moves there.
const PhysicalTableLeaf* SimpleScanOf(const PhysicalNode& node) {
  const PhysicalNode* at = &node;
  const auto passes_rows_on = [](PhysicalKind kind) {
    return kind == PhysicalKind::kFilter || kind == PhysicalKind::kProject || kind == PhysicalKind::kLockRows;
  };
  while (passes_rows_on(at->kind)) at = at->inputs[0].get();
  const bool is_scan = at->kind == PhysicalKind::kScan || at->kind == PhysicalKind::kKeyLookup;
  return is_scan ? &at->As<PhysicalTableLeaf>() : nullptr;
}
bool MovesRows(const PhysicalUpdate& update, uint32_t index_number) {
  const Table::Index& index = update.table->indexes[index_number];
  const auto is_part = [&](const PhysicalAssignment& a) { return index.PositionOf(a.ordinal) >= 0; };
  const auto any_part = [&](const std::vector<PhysicalAssignment>& set) {
    return std::any_of(set.begin(), set.end(), is_part);
  };
  return !index.is_plain() || any_part(update.set) || any_part(update.rules.generated);
}

bool HasExclusions(const PhysicalRowRules& rules) {
  return std::ranges::any_of(rules.unique_keys, [](const ForeignKeyUse& use) { return use.exclusion != nullptr; }) ||
         std::ranges::any_of(rules.members, HasExclusions);
}

enum class Buffering : uint8_t { kNone, kWhole };

// Input rows, streamed or read to the end first.
class ModifyInput {
 public:
  ModifyInput(OperatorPtr input, Buffering buffering) : input_(std::move(input)), buffering_(buffering) {}
  bool buffers() const { return buffering_ == Buffering::kWhole; }

  Status Open(ExecState& state) {
    rows_.reset();
    next_ = 0;
    return input_->Open(state);
  }
  Status Next(ExecState& state, RowBatch& out) {
    const bool streams = buffering_ == Buffering::kNone || (state.own_writes_up_to != 0 && !rows_);
    if (streams) return input_->Next(state, out);
    if (!rows_) {
      rows_ = std::make_unique<RowStore>(state.env.memory, state.env.workspace);
      fault_ = DrainRows(state, *input_, [&](std::span<const Datum> row) {
        width_ = row.size();
        return rows_->Add(row);
      });
      if (!IsFaultOfRow(fault_)) RETURN_IF_ERROR(fault_);
    }
    out.Reset(width_);
    while (next_ < rows_->size() && !out.full()) std::ranges::copy(rows_->At(next_++), out.AddRow().begin());
    RETURN_IF_ERROR(rows_->status());
    return out.empty() ? fault_ : OkStatus();
  }

 private:
  OperatorPtr input_;
  const Buffering buffering_;
  std::unique_ptr<RowStore> rows_;
  uint64_t next_ = 0;
  size_t width_ = 0;
  Status fault_;  // of the row behind the last one
};

// What the three have in common: pull a batch, turn each row into writes, give out RETURNING's rows once
// their writes are done. Subqueries see the table as it was before the statement: where one reads it, no write is sent
// before the input's end. A large change stores the rows of RETURNING, so that its writes can be sent in large blocks.
class ModifyOperator : public RowOperator {
 public:
  ModifyOperator(const PhysicalNode& node, const Table& table, const PhysicalRowRules& rules,
                 const std::vector<ExprPtr>& returning, OperatorPtr input, Buffering buffering,
                 std::span<const uint32_t> arbiters = {})
      : writer_(table, rules, arbiters), node_(node), returning_(returning), input_(std::move(input), buffering) {}

  Status Open(ExecState& state) override {
    const auto reads_table = [&](const PhysicalSubplan& subplan) { return Reads(*subplan.root, writer_.table()); };
    holds_writes_ = state.own_writes_up_to == 0 &&
                    std::any_of(state.plan.subplans.begin(), state.plan.subplans.end(), reads_table);
    takes_turns_ = node_.kind == PhysicalKind::kInsert && !state.plan.calls_volatile &&
                   state.plan.row_by_row.contains(node_.inputs[0].get());
    const bool is_in_order = state.plan.calls_volatile || takes_turns_ || state.plan.row_by_row.contains(&node_);
    // Volatile routines and exclusion constraints must see each row before the next one is computed.
    const bool is_watched = is_in_order || HasExclusions(writer_.rules());
    if (is_watched && state.own_writes_up_to == 0 && (holds_writes_ || (input_.buffers() && is_in_order))) {
      RETURN_IF_ERROR(state.HideOwnWrites());
      holds_writes_ = false;
    }
    is_root_ = &node_ == state.plan.root.get();
    changed_ = state.changed_rows && state.changed_rows->IsShared(writer_.table()) ? state.changed_rows : nullptr;
    may_defer_ = !holds_writes_ && !is_watched && !changed_ && PendingWrites::MayDefer(state.env, writer_);
    returned_.reset();
    streamed_count_ = 0;
    has_ended_ = false;
    StartWrites();
    if (state.env.hooks != nullptr)
      state.env.hooks->AddWriter(writer_.table(), [this, &state] { return FlushForRoutine(state); });
    return input_.Open(state);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    const uint64_t many_rows = SeededLimit(state.env.workspace, SeededChoice::kWriteBlocks, kManyRows);
    const bool stores_rows = holds_writes_ || (may_defer_ && streamed_count_ >= many_rows) ||
                             (is_root_ && streams_rows() && MayLeaveLocks(state));
    if (!returned_ && stores_rows) RETURN_IF_ERROR(RunToEnd(state));
    if (!returned_) {
      const Status status = NextRows(state, out);
      RETURN_IF_ERROR(writes_.Await(*state.context, writer_.table()));
      streamed_count_ += out.count();
      return status;
    }
    out.Reset(returning_.size());
    while (next_returned_ < returned_->size() && !out.full()) out.AddStoredRow(returned_->At(next_returned_++));
    return returned_->status();
  }

 protected:
  virtual Status ModifyBatch(ExecState& state, RowBatch& in, RowBatch& out) = 0;
  virtual size_t BatchRowsMax(const ExecState&) const { return RowBatch::kRowsMax; }
  Status SendWrites(ExecState& state) {
    if (holds_writes_) return writes_.Hold(state);
    return streams_rows() || changed_ ? writes_.Flush(state, writer_) : writes_.FlushRows(state, writer_);
  }

  Status FinishRow(ExecState& state) {
    return writes_.FinishRow(state.env, [&] { return SendWrites(state); });
  }

  // Whether another part of the statement has changed the row: what PostgreSQL's does then is nothing.
  bool IsChanged(std::string_view key) const { return changed_ && changed_->Has(key); }
  Status NoteChanged(ExecState& state, std::string key) {
    return changed_ ? changed_->Add(state.env.memory, std::move(key)) : OkStatus();
  }
  bool notes_changes() const { return changed_ != nullptr; }

  // `row` is what RETURNING is over.
  Status Return(ExecState& state, std::span<const Datum> row, RowBatch& out) {
    if (is_root_) ++state.rows_changed;
    if (returning_.empty()) return OkStatus();
    std::span<Datum> result = out.AddRow();
    for (size_t i = 0; i < returning_.size(); ++i) {
      RETURN_IF_ERROR(Evaluate(*returning_[i], state.expr, row, &result[i]));
      result[i] = result[i].Owned();
    }
    return OkStatus();
  }

  Status FlushForRoutine(ExecState& state) {
    if (holds_writes_ && state.env.own_writes_up_to == 0) {
      ASSIGN_OR_RETURN(state.env.own_writes_up_to, state.env.txn->OwnWritesSoFar(*state.context));
    }
    return writes_.Flush(state, writer_);
  }

  // Fires the row triggers that precede a change. False: there is nothing to write, because a trigger has skipped the
  // row or acted in place of the statement.
  StatusOr<bool> Admit(ExecState& state, std::span<const Datum> before, std::span<Datum> after,
                       std::span<const Datum> returned, RowBatch& out) {
    if (state.expr.hooks == nullptr) return true;
    ASSIGN_OR_RETURN(const Admission admission, writer_.Admit(state.expr, before, after, writes_.batch()));
    if (admission == Admission::kSkipped && !before.empty()) skipped_.Add(writer_, before, after);
    if (admission == Admission::kDeleted) RETURN_IF_ERROR(NoteChanged(state, writer_.Key(before)));
    if (admission != Admission::kGoesOn) return false;
    if (!writer_.table().is_view()) return true;
    RETURN_IF_ERROR(Return(state, returned, out));
    return false;
  }

  const TableWriter writer_;
  PendingWrites writes_;

 private:
  // Invariant: no write is pending while the caller has control, because it may never ask for the remaining rows.
  bool streams_rows() const { return !returning_.empty() && !returned_; }

  void StartWrites() {
    writes_ = PendingWrites({.rows = may_defer_ && node_.kind != PhysicalKind::kInsert && !streams_rows(),
                             .unique_deletions = node_.kind == PhysicalKind::kDelete});
  }

  // Changes all remaining rows, and stores their results.
  Status RunToEnd(ExecState& state) {
    returned_ = std::make_unique<RowStore>(state.env.memory, state.env.workspace);
    next_returned_ = 0;
    StartWrites();
    RowBatch rows;
    Status status;
    do {
      status = NextRows(state, rows);
      for (size_t i = 0; i < rows.count() && status.ok(); ++i) status = returned_->Add(rows.row(i));
    } while (status.ok() && !rows.empty());
    RETURN_IF_ERROR(writes_.Await(*state.context, writer_.table()));
    return status;
  }

  Status NextRows(ExecState& state, RowBatch& out) {
    out.Reset(returning_.size());
    while (!has_ended_) {
      const size_t rows_max =
          SeededLimit(state.env.workspace, SeededChoice::kChangedRows, RowBatch::kRowsMax, state.rows_changed);
      in_.set_rows_wanted(std::min(rows_max, BatchRowsMax(state)));
      Status status = input_.Next(state, in_);
      if (!status.ok()) return FirstFault(state, std::move(status));
      RETURN_IF_ERROR(Checkpoint(*state.context));
      has_ended_ = in_.empty();
      if (has_ended_) return writes_.Flush(state, writer_);
      status = ModifyBatch(state, in_, out);
      if (!status.ok()) return FirstFault(state, std::move(status));
      RETURN_IF_ERROR(skipped_.KeepLocks(state, writer_.table()));
      if (takes_turns_ && !out.full() && !writes_.full(state.env)) continue;  // single rows still share their writes
      if (streams_rows() || writes_.full(state.env)) RETURN_IF_ERROR(SendWrites(state));
      if (!out.empty()) break;
    }
    return OkStatus();
  }

  // Rows are changed one by one, as far as anybody can tell: those before the faulty one may have a fault that only
  // their write shows.
  Status FirstFault(ExecState& state, Status fault) {
    if (!IsFaultOfRow(fault)) return fault;
    RETURN_IF_ERROR(writes_.Flush(state, writer_));
    return fault;
  }

  const PhysicalNode& node_;
  const std::vector<ExprPtr>& returning_;
  ModifyInput input_;
  RowBatch in_;
  SkippedRows skipped_;
  bool is_root_ = false;
  std::shared_ptr<ChangedRows> changed_;  // null: nobody else changes this table
  bool holds_writes_ = false;
  bool takes_turns_ = false;            // the input computes a row only after the previous one is inserted
  bool has_ended_ = false;              // the input has no more rows
  bool may_defer_ = false;              // nothing can observe the order of its writes
  uint64_t streamed_count_ = 0;         // of RETURNING's rows
  std::unique_ptr<RowStore> returned_;  // null before RunToEnd
  uint64_t next_returned_ = 0;
};

class InsertOperator final : public ModifyOperator {
 public:
  InsertOperator(const PhysicalInsert& node, OperatorPtr input)
      : ModifyOperator(
            node, *node.table, node.rules, node.returning, std::move(input),
            Reads(*node.inputs[0], *node.table) ? Buffering::kWhole : Buffering::kNone,
            node.on_conflict ? std::span<const uint32_t>(node.on_conflict->arbiters) : std::span<const uint32_t>()),
        clause_(node.on_conflict) {
    if (clause_ && writer_.family() != nullptr) writer_.family()->SetConflictClause(*clause_);
  }

 protected:
  // Without `on_loaded`, loaded rows stay in memory at least until the batch ends. Defaults and index entries can make
  // them much larger than the input, so the first row goes alone to show their size.
  size_t BatchRowsMax(const ExecState& state) const override {
    if (state.env.hooks != nullptr && state.env.hooks->calls_volatile()) return 1;
    if (state.env.loaded_rows == nullptr || state.env.on_loaded) return RowBatch::kRowsMax;
    return loaded_row_bytes_ == 0 ? 1 : std::max<size_t>(kLoadedBytesMax / loaded_row_bytes_, 1);
  }

  Status ModifyBatch(ExecState& state, RowBatch& in, RowBatch& out) override {
    if (clause_ && UpsertsOneByOne(state)) return UpsertOneByOne(state, in, out);
    if (clause_) {
      // An exclusion constraint is tested against stored rows, so each row is written before the next.
      const size_t step = HasExclusions(writer_.rules()) ? 1 : in.count();
      for (size_t i = 0; i < in.count(); i += step) RETURN_IF_ERROR(Upsert(state, in, i, i + step, out));
      return OkStatus();
    }
    if (state.env.loaded_rows != nullptr) return Load(state, in, *state.env.loaded_rows);
    for (size_t i = 0; i < in.count(); ++i) {
      ASSIGN_OR_RETURN(const bool writes, Admit(state, {}, in.row(i), in.row(i), out));
      if (!writes) continue;
      RETURN_IF_ERROR(writer_.Complete(state.env, state.expr, in.row(i)));
      RETURN_IF_ERROR(writer_.Insert(state.expr, in.row(i), writes_.batch()));
      if (notes_changes()) RETURN_IF_ERROR(NoteChanged(state, writer_.Key(in.row(i))));
      RETURN_IF_ERROR(FinishRow(state));
      RETURN_IF_ERROR(Return(state, in.row(i), out));
    }
    return OkStatus();
  }

 private:
  static constexpr size_t kLoadedBytesMax = size_t{4} << 20;  // of one batch

  Status Load(ExecState& state, RowBatch& in, kv::LoadedRows& rows) {
    constexpr size_t kCopiesOfLoadedRows = 8;  // until they are written; measured with short index entries
    const std::function<Status()>& on_loaded = state.env.on_loaded;
    size_t bytes = 0;
    for (size_t i = 0; i < in.count(); ++i) {
      // These rows are far larger than those from which BatchRowsMax has estimated their size.
      if (!on_loaded && bytes > 4 * kLoadedBytesMax) RETURN_IF_ERROR(CheckSpaceForCopies(kCopiesOfLoadedRows * bytes));
      const size_t bytes_before = rows.bytes();
      RETURN_IF_ERROR(writer_.Complete(state.env, state.expr, in.row(i)));
      RETURN_IF_ERROR(writer_.Load(state.expr, in.row(i), state.env.loaded_keys, buffer_, rows));
      ++state.rows_changed;
      bytes += rows.bytes() - bytes_before;
      if (on_loaded && rows.bytes() >= kLoadedBytesMax) RETURN_IF_ERROR(on_loaded());
    }
    loaded_row_bytes_ = bytes / in.count();
    return on_loaded ? on_loaded() : OkStatus();
  }

  bool UpsertsOneByOne(const ExecState& state) const {
    return state.expr.hooks != nullptr && (state.expr.hooks->calls_volatile() || writer_.family() != nullptr ||
                                           !writer_.table().descriptor.triggers.empty());
  }

  Status UpsertOneByOne(ExecState& state, RowBatch& in, RowBatch& out) {
    for (size_t i = 0; i < in.count(); ++i) {
      ASSIGN_OR_RETURN(const bool writes, Admit(state, {}, in.row(i), in.row(i), out));
      if (!writes) continue;
      RETURN_IF_ERROR(FlushForRoutine(state));  // the lookup must find what triggers have written
      RETURN_IF_ERROR(Upsert(state, in, i, i + 1, out));
    }
    return OkStatus();
  }

  Status Upsert(ExecState& state, RowBatch& in, size_t begin, size_t end, RowBatch& out) {
    std::vector<std::vector<Datum>> rows;
    Status fault;
    for (size_t i = begin; i < end && fault.ok(); ++i) {
      fault = writer_.Complete(state.env, state.expr, in.row(i));
      if (fault.ok()) rows.push_back(CopyOwned(in.row(i)));
    }
    std::vector<std::vector<Datum>> affected;
    RETURN_IF_ERROR(writer_.family() != nullptr ? ResolveInPartitions(state, rows, affected)
                                                : Resolve(state, writer_, *clause_, rows, affected));
    for (const std::vector<Datum>& row : affected) {
      if (notes_changes()) RETURN_IF_ERROR(NoteChanged(state, writer_.Key(row)));
      RETURN_IF_ERROR(Return(state, row, out));
    }
    RETURN_IF_ERROR(fault);
    // The next row searches the index of an exclusion constraint, so its entries must not be deferred.
    return HasExclusions(writer_.rules()) ? writes_.Flush(state, writer_) : SendWrites(state);
  }

  Status Resolve(ExecState& state, const TableWriter& writer, const PhysicalOnConflict& clause,
                 const std::vector<OwnedRow>& rows, std::vector<OwnedRow>& affected) {
    for (const ForeignKeyUse& use : writer.rules().unique_keys) {
      if (!use.exclusion || rows.empty() || std::ranges::count(clause.arbiters, use.foreign_key) == 0) continue;
      ASSIGN_OR_RETURN(const bool is_excluded, WouldBeExcluded(*state.context, state.env, use, rows[0]));
      if (is_excluded) return OkStatus();
    }
    if (state.expr.hooks != nullptr) state.expr.hooks->SetAssigned(writer.table(), clause.set);
    ConflictResolver& resolver = resolvers_.try_emplace(writer.table().id(), writer, clause).first->second;
    if (UpsertsOneByOne(state)) resolver.TrustLookups();
    // What other parts of the statement have written is in the way, too.
    auto send = [&](kv::Batch& batch) { return SendKv(*state.context, state.env, batch, &writer.table()); };
    auto after_row = [&] { return FinishRow(state); };
    RETURN_IF_ERROR(resolver.Resolve(state.env, state.expr, rows, send, writes_.batch(), affected, after_row));
    return resolver.KeepUnwrittenLocks(send);
  }

  // Consecutive rows of one partition are resolved together.
  Status ResolveInPartitions(ExecState& state, const std::vector<OwnedRow>& rows, std::vector<OwnedRow>& affected) {
    const TableFamily& family = *writer_.table().family;
    for (size_t next = 0; next < rows.size();) {
      const uint32_t number = family.MemberOfRow(rows[next]);
      std::vector<OwnedRow> own;
      while (next < rows.size() && family.MemberOfRow(rows[next]) == number)
        own.push_back(family.members[number].Own(rows[next++]));
      std::vector<OwnedRow> stored;
      RETURN_IF_ERROR(Resolve(state, writer_.family()->WriterOf(number), clause_->members[number], own, stored));
      for (const OwnedRow& row : stored) {
        family.Widen(family.members[number], row, affected.emplace_back(rows[0].size()));
        affected.back().push_back(row.back());  // xmax
      }
    }
    return OkStatus();
  }

  const std::optional<PhysicalOnConflict>& clause_;
  std::map<DescriptorId, ConflictResolver> resolvers_;
  TableWriter::LoadBuffer buffer_;
  size_t loaded_row_bytes_ = 0;  // the average of the last batch, with index entries
};

class UpdateOperator final : public ModifyOperator {
 public:
  UpdateOperator(const PhysicalUpdate& node, OperatorPtr input)
      : ModifyOperator(node, *node.table, node.rules, node.returning, std::move(input), BufferingOf(node)),
        node_(node) {}

 protected:
  Status ModifyBatch(ExecState& state, RowBatch& in, RowBatch& out) override {
    for (size_t i = 0; i < in.count(); ++i) {
      RETURN_IF_ERROR(UpdateRow(state, in.row(i), out));
      RETURN_IF_ERROR(FinishRow(state));
    }
    return OkStatus();
  }

 private:
  static Buffering BufferingOf(const PhysicalUpdate& node) {
    const PhysicalTableLeaf* scan = SimpleScanOf(*node.inputs[0]);
    // The input of a view scans another table, whose index numbers mean nothing for the view.
    if (scan == nullptr || node.table->family || scan->table->id() != node.table->id()) return Buffering::kWhole;
    return MovesRows(node, 0) || MovesRows(node, scan->index) ? Buffering::kWhole : Buffering::kNone;
  }

  Status UpdateRow(ExecState& state, std::span<Datum> row, RowBatch& out) {
    size_t width = writer_.table().columns().size();
    const std::span<Datum> full = row.first(width);
    const std::string key = writer_.Key(full);
    before_.assign(full.begin(), full.end());
    values_.resize(node_.set.size());
    for (size_t i = 0; i < node_.set.size(); ++i) {
      RETURN_IF_ERROR(Evaluate(*node_.set[i].expr, state.expr, row, &values_[i]));
      values_[i] = values_[i].Owned();
    }
    if (IsChanged(key)) return OkStatus();
    for (size_t i = 0; i < node_.set.size(); ++i) row[node_.set[i].ordinal] = values_[i];
    if (state.expr.hooks != nullptr) state.expr.hooks->SetAssigned(writer_.table(), node_.set);
    ASSIGN_OR_RETURN(const bool writes, Admit(state, before_, full, row, out));
    if (!writes) return OkStatus();
    RETURN_IF_ERROR(writer_.Complete(state.env, state.expr, full, CheckKind::kUpdated));
    RETURN_IF_ERROR(writer_.Update(state.expr, key, before_, full, writes_.batch()));
    if (notes_changes()) {
      RETURN_IF_ERROR(NoteChanged(state, key));
      RETURN_IF_ERROR(NoteChanged(state, writer_.Key(full)));
    }
    return Return(state, row, out);
  }

  const PhysicalUpdate& node_;
  std::vector<Datum> before_;
  std::vector<Datum> values_;
};

class DeleteOperator final : public ModifyOperator {
 public:
  DeleteOperator(const PhysicalDelete& node, OperatorPtr input)
      : ModifyOperator(node, *node.table, node.rules, node.returning, std::move(input),
                       SimpleScanOf(*node.inputs[0]) != nullptr ? Buffering::kNone : Buffering::kWhole) {}

 protected:
  Status ModifyBatch(ExecState& state, RowBatch& in, RowBatch& out) override {
    size_t width = writer_.table().columns().size();
    for (size_t i = 0; i < in.count(); ++i) {
      const std::span<const Datum> row = in.row(i).first(width);
      ASSIGN_OR_RETURN(const bool is_collected, writes_.CollectDeletion(state, writer_, row));
      if (!is_collected) {
        const std::string key = writer_.Key(row);
        if (IsChanged(key)) continue;
        ASSIGN_OR_RETURN(const bool writes, Admit(state, row, {}, in.row(i), out));
        if (!writes) continue;
        RETURN_IF_ERROR(writer_.Delete(state.expr, key, row, writes_.batch()));
        RETURN_IF_ERROR(NoteChanged(state, key));
      }
      RETURN_IF_ERROR(FinishRow(state));
      RETURN_IF_ERROR(Return(state, in.row(i), out));
    }
    return OkStatus();
  }
};

}  // namespace

bool MakesRowsAlone(const ExecutablePlan& executable) {
  const PhysicalPlan& plan = PlanOf(executable);
  if (plan.root->kind != PhysicalKind::kInsert || !plan.subplans.empty()) return false;
  const PhysicalRowRules& rules = plan.root->As<PhysicalInsert>().rules;
  if (!rules.partition_checks.empty() || !rules.members.empty()) return false;
  if (!rules.checks.empty() || !rules.generated.empty() || !rules.indexes.empty() || rules.target) return false;
  const PhysicalNode* input = plan.root->inputs[0].get();
  if (input->kind == PhysicalKind::kProject) {
    for (const ExprPtr& expr : input->As<PhysicalProject>().exprs) {
      if (expr->kind != Expr::Kind::kSlot && expr->kind != Expr::Kind::kConstant) return false;
    }
    input = input->inputs[0].get();
  }
  return input->kind == PhysicalKind::kExternal;
}

// Few rows one by one, so that they may wait in the transaction's write buffer; many as one request an index.
Status InsertRows(const runtime::Context& context, kv::Txn& txn, Duration lock_timeout, const Table& table,
                  KvBlock rows, uint64_t many_rows) {
  kv::Batch batch;
  if (rows.count() < many_rows) {
    for (auto row = rows.Begin(); row.Next();) batch.Insert(row.key(), row.value());
    return SendInTxn(context, txn, lock_timeout, batch, &table);
  }
  for (KvBlock& piece : CutByIndex(table, std::move(rows))) {
    batch.Clear();
    batch.InsertMany(std::move(piece));
    RETURN_IF_ERROR(SendInTxn(context, txn, lock_timeout, batch, &table));
  }
  return OkStatus();
}

OperatorPtr MakeInsert(const PhysicalInsert& node, OperatorPtr input) {
  return std::make_unique<InsertOperator>(node, std::move(input));
}
OperatorPtr MakeUpdate(const PhysicalUpdate& node, OperatorPtr input) {
  return std::make_unique<UpdateOperator>(node, std::move(input));
}
OperatorPtr MakeDelete(const PhysicalDelete& node, OperatorPtr input) {
  return std::make_unique<DeleteOperator>(node, std::move(input));
}

}  // namespace orrery::sql
