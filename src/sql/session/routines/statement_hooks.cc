#include "sql/session/routines/statement_hooks.h"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/table_family.h"
#include "sql/session/routines/routine_host.h"
#include "sql/session/shared_sessions.h"

namespace orrery::sql {

namespace {

std::vector<Datum> OwnedValues(std::span<const Datum> row) {
  std::vector<Datum> out;
  out.reserve(row.size());
  for (const Datum& value : row) out.push_back(value.Owned());
  return out;
}

TriggerEvent EventOf(std::span<const Datum> before, std::span<const Datum> after) {
  return before.empty() ? TriggerEvent::kInsert : after.empty() ? TriggerEvent::kDelete : TriggerEvent::kUpdate;
}

// A row of `table` with the columns of `ancestor`, which may be the same table.
std::vector<Datum> AsRowOf(const Table& ancestor, const Table& table, std::span<const Datum> row) {
  if (row.empty() || ancestor.id() == table.id()) return OwnedValues(row);
  std::vector<Datum> out;
  for (const ColumnDescriptor& column : ancestor.columns())
    out.push_back(column.hidden ? Datum() : row[size_t(table.FindColumn(column.name))].Owned());
  return out;
}

uint64_t BytesOfCall(const TriggerCall& call) {
  uint64_t bytes = sizeof(call);
  for (const Datum& value : call.before) bytes += sizeof(value) + value.heap_bytes();
  for (const Datum& value : call.after) bytes += sizeof(value) + value.heap_bytes();
  return bytes;
}

// False only if the plan certainly reads no table after it has produced its first row.
bool MayReadLater(const PhysicalNode& node) {
  switch (node.kind) {
    case PhysicalKind::kKeyLookup: return static_cast<const PhysicalKeyLookup&>(node).keys.size() != 1;
    case PhysicalKind::kValues:
    case PhysicalKind::kExternal:
    case PhysicalKind::kProjectSet:
    case PhysicalKind::kProject:
    case PhysicalKind::kFilter:
    case PhysicalKind::kLockRows:
    case PhysicalKind::kInsert:
    case PhysicalKind::kUpdate:
    case PhysicalKind::kDelete: return !node.inputs.empty() && MayReadLater(*node.inputs[0]);
    default: return true;
  }
}

}  // namespace

bool IsEnabled(TriggerFiring firing, const Settings& settings) {
  return firing == TriggerFiring::kAlways ||
         firing == (settings.hot().is_replica ? TriggerFiring::kReplica : TriggerFiring::kOrigin);
}

Status StatementHooks::WhileActive(Step step) {
  outer_ = std::exchange(state_.hooks, this);
  Status status = state_.WithOutputFailure(state_.WithFailedRoutine(step));
  state_.hooks = std::exchange(outer_, nullptr);
  return status;
}

Status StatementHooks::Run(ExecEnv* env, Step plan) {
  env_ = env;
  if (env != nullptr && (compiled_.routines.runs_routines() || state_.routine_depth > 0)) env->hooks = this;
  Status status = WhileActive([&] {
    RETURN_IF_ERROR(HideWritesFromStableRoutines());
    RETURN_IF_ERROR(Begin());
    has_begun_ = true;
    return plan();
  });
  env_ = nullptr;
  writers_.clear();
  return flush_error_.ok() ? status : flush_error_;
}

Status StatementHooks::HideWritesFromStableRoutines() {
  if (env_ == nullptr || env_->txn == nullptr || !compiled_.routines.calls_stable) return OkStatus();
  if (PlanOf(*compiled_.plan).read_only) return OkStatus();
  if (own_writes_up_to_ == 0) {  // COPY runs its plan repeatedly
    ASSIGN_OR_RETURN(own_writes_up_to_, env_->txn->OwnWritesSoFar(state_.context));
  }
  env_->own_writes_up_to = own_writes_up_to_;
  return OkStatus();
}

Status StatementHooks::Begin() {
  for (const TriggeredChange& change : compiled_.routines.changes) {
    if (!change.is_named || !owner_.begun_.try_emplace({change.table->id(), change.event}).second) continue;
    for (const TriggerDescriptor& trigger : change.table->descriptor.triggers) {
      if (trigger.for_each_row || !Fires(trigger, change, TriggerTiming::kBefore)) continue;
      TriggerCall call{change.table, &trigger, change.event};
      ASSIGN_OR_RETURN(const bool applies, state_.routines->Applies(call));
      if (applies) RETURN_IF_ERROR(state_.routines->Fire(call).status());
    }
  }
  return OkStatus();
}

Status StatementHooks::Finish(Step settle) {
  const std::vector<TriggeredChange>& changes = compiled_.routines.changes;
  RETURN_IF_ERROR(WhileActive([&] {
    for (auto change = changes.rbegin(); change != changes.rend(); ++change) {
      for (const TriggerDescriptor& trigger : change->table->descriptor.triggers) {
        if (!trigger.for_each_row && Fires(trigger, *change, TriggerTiming::kAfter))
          RETURN_IF_ERROR(owner_.Queue({change->table, &trigger, change->event}));
      }
    }
    RETURN_IF_ERROR(settle());
    return FireBefore(UINT64_MAX);
  }));
  for (const auto& [tables, step] : postponed_) RETURN_IF_ERROR(step());
  return OkStatus();
}

bool StatementHooks::AfterWritersOf(std::span<const DescriptorId> tables, std::function<Status()> step) {
  StatementHooks* outermost = nullptr;
  const auto is_one = [&](const TableUse& use) { return use.table && std::ranges::count(tables, use.table->id()) > 0; };
  for (StatementHooks* at = this; at != nullptr; at = at->outer_) {
    const CompiledStatement& statement = at->compiled_;
    if (statement.plan && !PlanOf(*statement.plan).read_only && std::ranges::any_of(statement.uses, is_one))
      outermost = &at->owner_;
  }
  if (outermost != nullptr) outermost->postponed_.try_emplace({tables.begin(), tables.end()}, std::move(step));
  return outermost != nullptr;
}

bool StatementHooks::Fires(const TriggerDescriptor& trigger, const TriggeredChange& change,
                           TriggerTiming timing) const {
  if (trigger.for_each_row ? change.table->descriptor.is_partitioned() : !change.is_named) return false;
  if (trigger.timing != timing || !trigger.IsFor(change.event) || !IsEnabled(trigger.firing, state_.settings))
    return false;
  if (change.event != TriggerEvent::kUpdate || trigger.columns.empty()) return true;
  return std::ranges::any_of(trigger.columns, [&](uint32_t id) {
    if (std::ranges::count(change.columns, id) == 0) return false;
    const ColumnDescriptor& column = change.table->columns()[size_t(change.table->OrdinalOfId(id))];
    if (!trigger.for_each_row || assigned_.first == nullptr || column.generated == Generated::kStored) return true;
    return std::ranges::any_of(*assigned_.second, [&](const PhysicalAssignment& assignment) {
      return assigned_.first->columns()[assignment.ordinal].name == column.name;
    });
  });
}

const TriggeredChange* StatementHooks::FindChange(const Table& table, std::span<const Datum> before,
                                                  std::span<const Datum> after) const {
  const TriggerEvent event = EventOf(before, after);
  for (const TriggeredChange& change : compiled_.routines.changes)
    if (change.table->id() == table.id() && change.event == event) return &change;
  return nullptr;
}

StatusOr<bool> StatementHooks::BeforeChange(const Table& table, std::span<const Datum> before, std::span<Datum> after) {
  const TriggeredChange* const change = FindChange(table, before, after);
  if (change == nullptr) return true;
  TriggerCall call;
  for (const TriggerDescriptor& trigger : change->table->descriptor.triggers) {
    if (!trigger.for_each_row ||
        !Fires(trigger, *change, table.is_view() ? TriggerTiming::kInsteadOf : TriggerTiming::kBefore))
      continue;
    if (!call.table) {
      call = {change->table, nullptr, change->event, OwnedValues(before), OwnedValues(after)};
      for (size_t i = 0; i < after.size(); ++i)
        if (table.columns()[i].generated == Generated::kStored && trigger.function >= kFirstUserOid)
          call.after[i] = Datum();
    }
    call.trigger = &trigger;
    ASSIGN_OR_RETURN(const bool applies, state_.routines->Applies(call));
    ASSIGN_OR_RETURN(const bool goes_on, applies ? state_.routines->Fire(call) : true);
    if (!goes_on) return false;
  }
  std::ranges::move(call.after, after.begin());
  return true;
}

Status StatementHooks::CheckChange(const Table& table, std::string_view key, bool deletes, uint64_t read_at) const {
  if (std::ranges::count(state_.tables_in_job, table.id()) > 0)
    return {Code::kFailedPrecondition, "55006",
            "cannot change rows of \"" + table.name() + "\" while it is being altered"};
  if (nested_change_count_ == read_at) return OkStatus();
  const auto changed = nested_changes_.find(std::string(key));
  if (changed == nested_changes_.end() || changed->second <= read_at) return OkStatus();
  return Status(Code::kFailedPrecondition, "27000",
                std::string("tuple to be ") + (deletes ? "deleted" : "updated") +
                    " was already modified by an operation triggered by the current command")
      .WithHint("Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.");
}

Status StatementHooks::AfterChange(const Table& table, std::string_view key, std::span<const Datum> before,
                                   std::span<const Datum> after) {
  for (StatementHooks* outer = outer_; outer != nullptr; outer = outer->outer_) {
    const auto is_it = [&](const TableUse& use) { return use.table && use.table->id() == table.id(); };
    if (outer->env_ == nullptr || PlanOf(*outer->compiled_.plan).read_only ||
        std::ranges::none_of(outer->compiled_.uses, is_it))
      continue;
    const uint64_t count = ++outer->nested_change_count_;
    if (before.empty() || !outer->nested_changes_.insert_or_assign(std::string(key), count).second) continue;
    if (!transaction_.savepoints.empty()) outer->undoable_.emplace_back(transaction_.savepoint_count, key);
    RETURN_IF_ERROR(outer->memory_.Charge(2 * (sizeof(std::string) + key.size())));
  }
  if (const TriggeredChange* const change = FindChange(table, before, after)) {
    for (const TriggerDescriptor& trigger : change->table->descriptor.triggers) {
      if (!trigger.for_each_row || !Fires(trigger, *change, TriggerTiming::kAfter)) continue;
      TriggerCall call{change->table, &trigger, change->event, OwnedValues(before), OwnedValues(after)};
      // PostgreSQL enforces foreign keys with triggers, and fires the triggers of a row by name.
      const bool is_early = trigger.name < "RI_ConstraintTrigger";
      if (&owner_ == this && env_->foreign_keys != nullptr) {
        call.number = env_->foreign_keys->next_number() + (is_early ? 0 : 1);
        has_early_triggers_ = has_early_triggers_ || is_early;
      }
      RETURN_IF_ERROR(owner_.Queue(std::move(call)));
    }
  }
  const TriggerEvent event = EventOf(before, after);
  return moves_row_ && event != TriggerEvent::kUpdate ? OkStatus() : AddToTransitionTables(table, event, before, after);
}

Status StatementHooks::AddToTransitionTables(const Table& table, TriggerEvent event, std::span<const Datum> before,
                                             std::span<const Datum> after) {
  for (const TriggeredChange& change : compiled_.routines.changes) {
    if (change.event != event) continue;
    if (change.table->id() != table.id() && !(change.family && change.family->by_id.contains(table.id()))) continue;
    const auto keeps_rows = [&](const TriggerDescriptor& trigger) {
      return (!trigger.old_table.empty() || !trigger.new_table.empty()) &&
             Fires(trigger, change, TriggerTiming::kAfter);
    };
    if (std::ranges::none_of(change.table->descriptor.triggers, keeps_rows)) continue;
    RETURN_IF_ERROR(KeepTransition(
        {change.table, nullptr, event, AsRowOf(*change.table, table, before), AsRowOf(*change.table, table, after)}));
  }
  return OkStatus();
}

const std::shared_ptr<TransitionRows>& StatementHooks::TransitionOf(const TriggerCall& call) {
  std::shared_ptr<TransitionRows>& rows = begun_[{call.table->id(), call.event}];
  if (!rows) rows = std::make_shared<TransitionRows>(TransitionRows{call.table});
  return rows;
}

Status StatementHooks::KeepTransition(TriggerCall rows) {
  RETURN_IF_ERROR(owner_.memory_.Charge(BytesOfCall(rows)));
  TransitionRows& transition = *owner_.TransitionOf(rows);
  if (!rows.before.empty()) transition.before.push_back(std::move(rows.before));
  if (!rows.after.empty()) transition.after.push_back(std::move(rows.after));
  return OkStatus();
}

Status StatementHooks::Queue(TriggerCall call) {
  ASSIGN_OR_RETURN(const bool applies, state_.routines->Applies(call));
  if (!applies) return OkStatus();
  if (!call.trigger->for_each_row) {  // it fires once, after the last action of a foreign key
    const auto [at, is_new] = queued_for_statement_.try_emplace({call.trigger->oid, call.event}, queue_.size());
    if (!is_new) queue_[std::exchange(at->second, queue_.size())].trigger = nullptr;
  }
  return memory_.Charge(BytesOfCall(queue_.emplace_back(std::move(call))));
}

Status StatementHooks::FireBefore(uint64_t number) {
  DeferredKeys& deferred = transaction_.deferred;
  while (fired_ < queue_.size() && queue_[fired_].number <= number) {
    TriggerCall call = std::move(queue_[fired_++]);
    if (call.trigger == nullptr) continue;
    if (deferred.IsDeferred(*call.trigger)) {
      RETURN_IF_ERROR(state_.CheckUnrestricted("fire deferred trigger"));
      if (!deferred.memory)
        deferred.memory = std::make_unique<MemoryAccount>(state_.frames.statement_bytes_max(), state_.memory);
      RETURN_IF_ERROR(deferred.memory->Charge(BytesOfCall(call)));
      deferred.triggers.push_back({std::move(call)});
      continue;
    }
    call.transition = TransitionOf(call);
    RETURN_IF_ERROR(state_.routines->Fire(call).status());
  }
  return OkStatus();
}

Status StatementHooks::FlushFor(const CompiledStatement* nested) {
  for (const auto& [table, flush] : writers_) {
    const auto is_it = [id = table](const TableUse& use) {
      return use.table && (use.table->id() == id || !use.table->descriptor.parents.empty() ||
                           !use.table->descriptor.referenced_by.empty());
    };
    const bool may_miss =
        nested == nullptr || nested->routines.runs_routines() || std::ranges::any_of(nested->uses, is_it);
    if (may_miss && flush_error_.ok()) flush_error_ = flush();
  }
  // The statement of a stable routine has not flushed the one around it.
  return flush_error_.ok() && writers_.empty() && outer_ != nullptr ? outer_->FlushFor(nested) : flush_error_;
}

Status StatementHooks::HideLaterWrites() {
  for (StatementHooks* at = this; at != nullptr; at = at->outer_) {
    if (at->own_writes_up_to() != 0) continue;
    if (at->env_ == nullptr) {
      if (!at->compiled_.routines.calls_stable) continue;
      ASSIGN_OR_RETURN(at->own_writes_up_to_, transaction_.txn->OwnWritesSoFar(state_.context));
      continue;
    }
    const PhysicalPlan& plan = PlanOf(*at->compiled_.plan);
    const bool has_read = at->has_begun_ && (plan.direct || (plan.subplans.empty() && !MayReadLater(*plan.root)));
    if (has_read && !at->compiled_.routines.calls_stable) continue;
    ASSIGN_OR_RETURN(at->env_->own_writes_up_to, transaction_.txn->OwnWritesSoFar(state_.context));
  }
  return OkStatus();
}

void StatementHooks::OnRollback(uint64_t savepoint) {
  for (StatementHooks* at = this; at != nullptr; at = at->outer_) {
    for (; !at->undoable_.empty() && at->undoable_.back().first >= savepoint; at->undoable_.pop_back())
      at->nested_changes_.erase(at->undoable_.back().second);
  }
}

void StatementHooks::AppendTablesInUse(std::vector<DescriptorId>& out) const {
  for (const StatementHooks* at = this; at != nullptr; at = at->outer_) {
    for (const TableUse& use : at->compiled_.uses)
      if (use.table && !use.is_named) out.push_back(use.table->id());
    for (const auto& [change, rows] : at->begun_) out.push_back(change.first);
  }
}

Status EvaluateArguments(SessionState& state, CurrentTransaction& transaction, StatementHooks::Step evaluate) {
  static const CompiledStatement* const kArguments = [] {
    auto* const arguments = new CompiledStatement();
    arguments->routines.calls_stable = true;
    return arguments;
  }();
  return StatementHooks(state, transaction, *kArguments, state.frames.top().memory()).Run(nullptr, evaluate);
}

Status FireDeferredTriggers(SessionState& state, CurrentTransaction& transaction, DeferredTriggers which) {
  DeferredKeys& deferred = transaction.deferred;
  for (size_t i = 0; i < deferred.triggers.size(); ++i) {  // a trigger may add more
    DeferredKeys::Trigger& next = deferred.triggers[i];
    if (next.is_fired || (which == DeferredTriggers::kImmediate && deferred.IsDeferred(*next.call.trigger))) continue;
    next.is_fired = true;
    deferred.fired.push_back(i);
    TriggerCall call = next.call;
    if (transaction.catalog && transaction.catalog->has_changes()) {  // the trigger may have been dropped
      ASSIGN_OR_RETURN(const TableUse now, transaction.catalog->FindTableById(state.context, call.table->id()));
      if (!now.table ||
          std::ranges::count(now.table->descriptor.triggers, call.trigger->oid, &TriggerDescriptor::oid) == 0)
        continue;
    }
    RETURN_IF_ERROR(state.routines->Fire(call).status());
  }
  return OkStatus();
}

}  // namespace orrery::sql
