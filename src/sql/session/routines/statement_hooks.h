// StatementHooks fires the triggers of one statement, and keeps the statement consistent with those that routines run
// while it is in progress (docs/design/routines.md). While they are active, the hooks of nested statements form a chain
// from SessionState::hooks outwards. The arguments of the constructor must outlive the object. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "orrery/sql/exec/row_hooks.h"
#include "sql/session/routines/trigger_call.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {

class StatementHooks final : public RowHooks {
 public:
  using Step = absl::FunctionRef<Status()>;
  // The action of a foreign key leaves its AFTER triggers to `owner`, the statement that caused it.
  StatementHooks(SessionState& state, CurrentTransaction& transaction, const CompiledStatement& compiled,
                 MemoryAccount& memory, StatementHooks* owner = nullptr)
      : state_(state),
        transaction_(transaction),
        compiled_(compiled),
        memory_(memory),
        owner_(owner != nullptr ? *owner : *this) {}

  // Fires the BEFORE statement triggers, unless they have fired, and then calls `plan`, which runs with `env` if that
  // is not null. The Execution must be created and destroyed within `plan`.
  Status Run(ExecEnv* env, Step plan);
  // Calls `settle`, which enforces foreign keys, and fires or defers the AFTER triggers.
  Status Finish(Step settle);
  // If row triggers could tell that foreign keys were enforced for all rows first, `settle` calls FireBefore with the
  // number of each key change. An early trigger precedes the foreign keys of its own row.
  bool HasQueuedRowTriggers() const { return fired_ < queue_.size() && queue_[fired_].number != UINT64_MAX; }
  bool has_early_triggers() const { return has_early_triggers_; }
  Status FireBefore(uint64_t number);

  // Sends this statement's collected writes that `nested` could miss; all if it is null.
  Status FlushFor(const CompiledStatement* nested);
  // Hides the transaction's later writes from this statement and those around it.
  Status HideLaterWrites();
  // The view of this statement's stable routines, as in ExecEnv. It also holds for an expression and AFTER triggers.
  uint32_t own_writes_up_to() const { return env_ != nullptr ? env_->own_writes_up_to : own_writes_up_to_; }
  bool IsExempt(Oid routine) const { return std::ranges::count(compiled_.routines.exempt, routine) > 0; }
  // Runs `step` when the outermost statement that may write one of the tables has finished. False: there is none.
  bool AfterWritersOf(std::span<const DescriptorId> tables, std::function<Status()> step);
  // The transaction has rolled back to the savepoint of that number.
  void OnRollback(uint64_t savepoint);
  // Of this statement and those around it.
  void AppendTablesInUse(std::vector<DescriptorId>& out) const;

  StatusOr<bool> BeforeChange(const Table& table, std::span<const Datum> before, std::span<Datum> after) override;
  Status CheckChange(const Table& table, std::string_view key, bool deletes, uint64_t read_at) const override;
  Status AfterChange(const Table& table, std::string_view key, std::span<const Datum> before,
                     std::span<const Datum> after) override;
  Status AddToTransitionTables(const Table& table, TriggerEvent event, std::span<const Datum> before,
                               std::span<const Datum> after) override;
  void SetAssigned(const Table& table, const std::vector<PhysicalAssignment>& set) override {
    assigned_ = {&table, &set};
  }
  void SetMovesRow(bool moves) override { moves_row_ = moves; }
  uint64_t nested_change_count() const override { return nested_change_count_; }
  void AddWriter(const Table& table, std::function<Status()> flush) override {
    writers_.emplace_back(table.id(), std::move(flush));
  }
  bool calls_volatile() const override { return compiled_.routines.calls_volatile; }

 private:
  Status WhileActive(Step step);
  const TriggeredChange* FindChange(const Table& table, std::span<const Datum> before,
                                    std::span<const Datum> after) const;
  bool Fires(const TriggerDescriptor& trigger, const TriggeredChange& change, TriggerTiming timing) const;
  Status HideWritesFromStableRoutines();
  Status Begin();
  const std::shared_ptr<TransitionRows>& TransitionOf(const TriggerCall& call);
  Status KeepTransition(TriggerCall rows);
  Status Queue(TriggerCall call);

  SessionState& state_;
  CurrentTransaction& transaction_;
  const CompiledStatement& compiled_;
  MemoryAccount& memory_;
  StatementHooks& owner_;
  StatementHooks* outer_ = nullptr;
  ExecEnv* env_ = nullptr;  // while the plan runs
  bool has_begun_ = false;  // the BEFORE statement triggers have fired
  uint32_t own_writes_up_to_ = 0;
  std::pair<const Table*, const std::vector<PhysicalAssignment>*> assigned_;  // null: those of the whole statement
  Status flush_error_;  // fails the statement even if a routine catches it
  std::vector<std::pair<DescriptorId, std::function<Status()>>> writers_;
  // The keys of rows that nested statements have changed, each with nested_change_count_ after its last change.
  absl::flat_hash_map<std::string, uint64_t> nested_changes_;
  std::vector<std::pair<uint64_t, std::string>> undoable_;  // those changed after a savepoint, with its number
  uint64_t nested_change_count_ = 0;
  std::map<std::pair<DescriptorId, TriggerEvent>, std::shared_ptr<TransitionRows>> begun_;
  std::vector<TriggerCall> queue_;                                       // a cancelled entry has no trigger
  std::map<std::pair<Oid, TriggerEvent>, size_t> queued_for_statement_;  // positions in queue_
  size_t fired_ = 0;                                                     // entries of queue_
  bool has_early_triggers_ = false;
  bool moves_row_ = false;
  std::map<std::vector<DescriptorId>, std::function<Status()>> postponed_;
};

// Calls `evaluate` for the arguments of CALL or EXECUTE, whose stable routines must not see what the others write.
Status EvaluateArguments(SessionState& state, CurrentTransaction& transaction, StatementHooks::Step evaluate);
bool IsEnabled(TriggerFiring firing, const Settings& settings);
// Fires the deferred triggers: all of them, or those that SET CONSTRAINTS has made immediate.
enum class DeferredTriggers : uint8_t { kAll, kImmediate };
Status FireDeferredTriggers(SessionState& state, CurrentTransaction& transaction, DeferredTriggers which);

}  // namespace orrery::sql
