// MERGE: each row of the input is inserted, updated, deleted or left, as the first action says whose condition holds.
#include <algorithm>
#include <memory>
#include <optional>

#include "orrery/kv/api/errors.h"
#include "orrery/sql/exec/row_hooks.h"
#include "orrery/sql/exec/row_store.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "orrery/sql/types/assigned_rows.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/dml/changed_rows.h"
#include "sql/exec/dml/family_writer.h"
#include "sql/exec/dml/moved_rows.h"
#include "sql/exec/dml/pending_writes.h"
#include "sql/exec/dml/skipped_rows.h"
#include "sql/exec/dml/update_lock.h"
#include "sql/exec/table_rows.h"

namespace orrery::sql {
namespace {

using Action = PhysicalMergeAction;

Status MergedTwice() {
  return Status(Code::kInvalidArgument, "21000", "MERGE command cannot affect row a second time")
      .WithHint("Ensure that not more than one source row matches any one target row.");
}

class MergeOperator final : public RowOperator {
 public:
  MergeOperator(const PhysicalMerge& node, OperatorPtr input)
      : node_(node),
        input_(std::move(input)),
        inserter_(*node.table, node.inserted),
        updater_(*node.table, node.updated),
        deleter_(*node.table, node.deleted),
        width_(node.table->columns().size()) {
    if (node.table->is_view()) return;
    reader_.emplace(RowReader::Full(*node.table));
    key_column_ = IdentityOf(*node.table)[0];
    for (const Action& action : node.actions) update_locks_.emplace_back(*node.table, action.set);
  }

  Status Open(ExecState& state) override {
    writes_ = PendingWrites();
    returned_.reset();
    is_root_ = &node_ == state.plan.root.get();
    if (state.env.hooks != nullptr)
      state.env.hooks->AddWriter(*node_.table, [this, &state] { return writes_.Flush(state, updater_); });
    return input_->Open(state);
  }

  // All rows are changed before the first is returned, because the caller may never ask for the rest.
  Status Next(ExecState& state, RowBatch& out) override {
    out.Reset(node_.returning.size());
    if (!returned_) {
      returned_ = std::make_unique<RowStore>(state.env.memory, state.env.workspace);
      next_returned_ = 0;
      RETURN_IF_ERROR(MergeAll(state));
    }
    while (next_returned_ < returned_->size() && !out.full()) out.AddStoredRow(returned_->At(next_returned_++));
    return returned_->status();
  }

 private:
  Status MergeAll(ExecState& state) {
    while (true) {
      in_.set_rows_wanted(
          SeededLimit(state.env.workspace, SeededChoice::kChangedRows, RowBatch::kRowsMax, state.rows_changed));
      Status status = input_->Next(state, in_);
      if (!status.ok()) return FirstFault(state, std::move(status));
      RETURN_IF_ERROR(Checkpoint(*state.context));
      if (in_.empty()) return writes_.Flush(state, updater_);
      status = MergeBatch(state);
      if (!status.ok()) return FirstFault(state, std::move(status));
      RETURN_IF_ERROR(skipped_.KeepLocks(state, *node_.table));
    }
  }

  kv::LockStrength LockFor(ExecState& state, const Action& action, std::span<const Datum> row) const {
    if (action.kind == Action::Kind::kDelete) return kv::LockStrength::kExclusive;
    return update_locks_[size_t(&action - node_.actions.data())].For(state.expr, row);
  }

  // What is wrong with a row shows after the writes of those before it.
  Status FirstFault(ExecState& state, Status fault) {
    if (IsFaultOfRow(fault)) RETURN_IF_ERROR(writes_.Flush(state, updater_));
    return fault;
  }

  StatusOr<Action::Match> MatchOf(ExecState& state, std::span<const Datum> row) const {
    ASSIGN_OR_RETURN(const bool has_target, node_.target_presence ? IsTrue(*node_.target_presence, state.expr, row)
                                                                  : StatusOr<bool>(!row[key_column_].is_null()));
    if (!has_target) return Action::Match::kSourceOnly;
    if (!node_.source_presence) return Action::Match::kBoth;
    ASSIGN_OR_RETURN(const bool has_source, IsTrue(*node_.source_presence, state.expr, row));
    return has_source ? Action::Match::kBoth : Action::Match::kTargetOnly;
  }

  // Null: none of them.
  StatusOr<const Action*> ActionFor(ExecState& state, std::span<const Datum> row) const {
    ASSIGN_OR_RETURN(const Action::Match match, MatchOf(state, row));
    return ActionFor(state, row, match);
  }

  StatusOr<const Action*> ActionFor(ExecState& state, std::span<const Datum> row, Action::Match match) const {
    for (const Action& action : node_.actions) {
      if (action.match != match) continue;
      bool holds = true;
      if (action.condition) {
        ASSIGN_OR_RETURN(holds, IsTrue(*action.condition, state.expr, row));
      }
      if (holds) return action.kind == Action::Kind::kNothing ? nullptr : &action;
    }
    return nullptr;
  }

  struct Chosen {
    size_t row = 0;
    const Action* action = nullptr;
    std::optional<size_t> lock;  // its request
    std::string key;
  };

  Status MergeBatch(ExecState& state) {
    std::vector<Chosen> chosen;
    kv::Batch locks;
    Status fault;
    for (size_t i = 0; i < in_.count(); ++i) {
      const std::span<const Datum> row = in_.row(i);
      const StatusOr<const Action*> action = ActionFor(state, row);
      fault = action.status();
      if (!fault.ok()) break;
      if (*action == nullptr) continue;
      Chosen& next = chosen.emplace_back(Chosen{.row = i, .action = *action, .lock = {}, .key = {}});
      if ((*action)->match == Action::Match::kSourceOnly || node_.table->is_view()) continue;
      next.key = updater_.Key(row.first(width_));
      next.lock = locks.requests.size();
      AppendRowLock(state.env, next.key, LockFor(state, **action, row), kv::LockDurability::kUnreplicated, locks);
    }
    if (!locks.requests.empty()) RETURN_IF_ERROR(SendKv(*state.context, state.env, locks, node_.table.get()));
    ASSIGN_OR_RETURN(const bool has_moved, FollowMovedRows(*state.context, state.env, *node_.table, locks));
    for (Chosen& next : chosen) {
      if (next.lock) {
        if (has_moved) next.key = std::get<kv::GetRequest>(locks.requests[*next.lock]).key;
        const auto& found = std::get<kv::GetResponse>(locks.responses[*next.lock]);
        // If another transaction has deleted the row, what the statement has changed at its key is another row.
        if (!found.left && state.changed_rows->Has(next.key)) return MergedTwice();
        RETURN_IF_ERROR(LookAgain(state, found, next));
      }
      if (next.action != nullptr) RETURN_IF_ERROR(Take(state, *next.action, next.key, in_.row(next.row)));
      RETURN_IF_ERROR(writes_.FinishRow(state.env, [&] { return writes_.FlushRows(state, updater_); }));
    }
    return fault;
  }

  // A row that has changed since it was read: whether it still matches, and what is to be done with it as it is now.
  // One that no longer matches is first a row without a source, and then counts as missing for its source row.
  Status LookAgain(ExecState& state, const kv::GetResponse& found, Chosen& chosen) {
    if (found.value && found.newer.IsZero()) return OkStatus();
    const std::span<Datum> row = in_.row(chosen.row);
    const bool has_source = chosen.action->match == Action::Match::kBoth;
    bool exists = found.value.has_value();
    if (exists) {
      std::vector<Datum> now(width_);
      RETURN_IF_ERROR(node_.table->family ? ReadFamilyRow(*node_.table, chosen.key, *found.value, now)
                                          : reader_->Read(chosen.key, *found.value, now));
      for (size_t i = 0; i < width_; ++i) row[i] = now[i].Owned();
    }
    if (exists && node_.target_condition) {
      ASSIGN_OR_RETURN(exists, IsTrue(*node_.target_condition, state.expr, row));
    }
    bool stays = exists;
    if (exists && has_source) {
      ASSIGN_OR_RETURN(stays, IsTrue(*node_.on, state.expr, row));
    }
    if (exists && !stays && node_.source_presence) RETURN_IF_ERROR(TakeWithoutSource(state, chosen.key, row));
    if (!stays) std::fill(row.begin(), row.begin() + ptrdiff_t(width_), Datum());
    ASSIGN_OR_RETURN(chosen.action, stays || has_source ? ActionFor(state, row) : StatusOr<const Action*>(nullptr));
    return OkStatus();
  }

  // As in PostgreSQL, RETURNING shows the source row that had matched.
  Status TakeWithoutSource(ExecState& state, const std::string& key, std::span<const Datum> row) {
    ASSIGN_OR_RETURN(const Action* const action, ActionFor(state, row, Action::Match::kTargetOnly));
    return action != nullptr ? Take(state, *action, key, row) : OkStatus();
  }

  Status Take(ExecState& state, const Action& action, const std::string& key, std::span<const Datum> row) {
    const std::span<const Datum> old = row.first(width_);
    std::vector<Datum> after(old.begin(), old.end());
    AssignedRowValues assigned_rows(state.expr.eval);
    for (const PhysicalAssignment& assignment : action.set) {
      Datum value;
      RETURN_IF_ERROR(Evaluate(*assignment.expr, state.expr, row, &value));
      after[assignment.ordinal] = value.Owned();
    }
    const bool inserts = action.kind == Action::Kind::kInsert;
    const bool deletes = action.kind == Action::Kind::kDelete;
    if (!inserts) RETURN_IF_ERROR((deletes ? deleter_ : updater_).CheckPolicies(state.expr, old, CheckKind::kMatched));
    const std::span<Datum> new_row = std::span(after).first(deletes ? 0 : width_);
    const TableWriter& writer = inserts ? inserter_ : updater_;
    ASSIGN_OR_RETURN(const Admission admission,
                     writer.Admit(state.expr, old.first(inserts ? 0 : width_), new_row, writes_.batch()));
    if (admission == Admission::kDeleted) return state.changed_rows->Add(state.env.memory, key);
    if (admission == Admission::kSkipped && !inserts) skipped_.Add(updater_, old, new_row);
    if (admission == Admission::kSkipped) return OkStatus();
    if (node_.table->is_view()) return Return(state, action, std::move(after), row);  // a trigger has done it
    switch (action.kind) {
      case Action::Kind::kNothing: return OkStatus();
      case Action::Kind::kInsert:
        RETURN_IF_ERROR(inserter_.Complete(state.env, state.expr, after));
        RETURN_IF_ERROR(inserter_.Insert(state.expr, after, writes_.batch()));
        break;
      case Action::Kind::kUpdate:
        RETURN_IF_ERROR(updater_.Complete(state.env, state.expr, after, CheckKind::kUpdated));
        RETURN_IF_ERROR(updater_.Update(state.expr, key, old, after, writes_.batch()));
        RETURN_IF_ERROR(state.changed_rows->Add(state.env.memory, key));
        break;
      case Action::Kind::kDelete:
        RETURN_IF_ERROR(deleter_.Delete(state.expr, key, old, writes_.batch()));
        RETURN_IF_ERROR(state.changed_rows->Add(state.env.memory, key));
        break;
    }
    return Return(state, action, std::move(after), row);
  }

  Status Return(ExecState& state, const Action& action, std::vector<Datum> changed, std::span<const Datum> joined) {
    if (is_root_) ++state.rows_changed;
    if (node_.returning.empty()) return OkStatus();
    constexpr std::string_view kNames[] = {"", "INSERT", "UPDATE", "DELETE"};
    changed.insert(changed.end(), joined.begin() + ptrdiff_t(width_), joined.end());
    changed.push_back(Datum::Bytes(kNames[size_t(action.kind)]));
    std::vector<Datum> result(node_.returning.size());
    for (size_t i = 0; i < result.size(); ++i) {
      RETURN_IF_ERROR(Evaluate(*node_.returning[i], state.expr, changed, &result[i]));
      result[i] = result[i].Owned();
    }
    return returned_->Add(result);
  }

  const PhysicalMerge& node_;
  OperatorPtr input_;
  const TableWriter inserter_, updater_, deleter_;
  std::optional<RowReader> reader_;       // a view has none
  const size_t width_;                    // of the target's rows
  size_t key_column_ = 0;                 // of a table: NULL where there is no row
  std::vector<UpdateLock> update_locks_;  // by action
  RowBatch in_;
  PendingWrites writes_;
  SkippedRows skipped_;
  bool is_root_ = false;
  std::unique_ptr<RowStore> returned_;  // null before the first call of Next
  uint64_t next_returned_ = 0;
};

}  // namespace

OperatorPtr MakeMerge(const PhysicalMerge& node, OperatorPtr input) {
  return std::make_unique<MergeOperator>(node, std::move(input));
}

}  // namespace orrery::sql
