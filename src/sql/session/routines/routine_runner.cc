#include "sql/session/routines/routine_runner.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/stack_limit.h"
#include "orrery/sql/binder/evaluate.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/parser/parsed_routines.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "sql/session/routines/audit_steps.h"
#include "sql/session/routines/builtin_triggers.h"
#include "sql/session/routines/large_object_calls.h"
#include "sql/session/routines/pl_interpreter.h"
#include "sql/session/routines/redis_calls.h"
#include "sql/session/routines/statement_hooks.h"
#include "sql/session/runner/privilege_checker.h"
#include "sql/session/runner/restricted_operation.h"

namespace orrery::sql {

namespace {

PlValue TextValue(Oid type, std::string_view text) { return {{type}, Datum::Bytes(text)}; }

class RoutineRunner final : public RoutineHost {
 public:
  explicit RoutineRunner(const SessionParts& parts)
      : parts_(parts), state_(parts.state), sql_(parts), memory_(parts.state.NewStatementMemory()) {}

  Status Call(const RoutineCall& call, std::span<const Datum> args, Datum* out) override {
    const Oid result = call.scalar.result;
    Datum value =
        result == oid::kVoid && call.routine->language == RoutineLanguage::kPlpgsql ? Datum::Bytes("") : Datum();
    PlCaller caller{result};
    caller.take = [&](PlValue& returned) -> Status {
      ASSIGN_OR_RETURN(value, values_.As(returned, {result}));
      return OkStatus();
    };
    RETURN_IF_ERROR(Invoke(call, args, caller));
    *out = std::move(value);
    return OkStatus();
  }

  Status CallForRows(const RoutineCall& call, std::span<const Datum> args, const EmitRow& emit) override {
    PlCaller caller{call.rows.result};
    size_t width = call.outputs.size();  // 0: a single value
    if (args.size() > call.rows.arguments.size()) {
      caller.shape = std::make_shared<RowShape>(RowShape{oid::kRecord, UnpackColumns(args.back()), {}});
      width = caller.shape->columns.size();
      args = args.first(args.size() - 1);
    }
    bool has_row = false;
    caller.take = [&](PlValue& returned) -> Status {
      has_row = true;
      if (width > 0) return returned.is_null() ? emit(std::vector<Datum>(width)) : emit(returned.fields);
      ASSIGN_OR_RETURN(const Datum value, values_.As(returned, {caller.result}));
      return emit({&value, 1});
    };
    if (!call.routine->strict || std::ranges::none_of(args, &Datum::is_null))
      RETURN_IF_ERROR(Invoke(call, args, caller));
    if (has_row || call.routine->returns_set) return OkStatus();
    const bool is_void = caller.result == oid::kVoid && call.routine->language == RoutineLanguage::kPlpgsql;
    return emit(std::vector<Datum>(std::max<size_t>(width, 1), is_void ? Datum::Bytes("") : Datum()));
  }

  Status CheckMayCall(std::span<const Oid> functions) override {
    if (functions.empty() || state_.IsSuperuser()) return OkStatus();
    ASSIGN_OR_RETURN(const Access* const access, parts_.roles.Find());
    return parts_.privileges.CheckCalls(*access, functions);
  }

  void RunWithLeastPrivileges(Oid owner, absl::FunctionRef<void()> work) override {
    std::optional<RestrictedOperation> as_owner;
    if (state_.IsSuperuser() && !state_.access->IsSuperuser(owner))
      as_owner.emplace(state_, parts_.transaction, *state_.access, owner);
    work();
  }

  StatusOr<Datum> CallLargeObject(LargeObjectCall call, std::span<const Datum> args) override {
    return AsRoutine([&] { return large_objects_.Call(call, args); });
  }

  Status RunQuery(std::string_view text, std::vector<Type>& columns, const EmitRow& emit) override {
    RETURN_IF_ERROR(CheckStackDepth());
    return AsRoutine([&]() -> Status {
      ASSIGN_OR_RETURN(const StandardText standard, WithStandardStrings(text, state_.settings.hot().strings));
      ASSIGN_OR_RETURN(std::vector<ParsedStatement> parsed, Parse(standard.sql, {}, state_.eval.format.dialect));
      if (parsed.size() != 1 || !std::holds_alternative<ParsedSelectPtr>(parsed[0].node))
        return UnsupportedError("an argument that is not a single query");
      if (emit && parsed[0].parameter_count > 0) return {Code::kNotFound, "42P02", "there is no parameter $1"};
      RoutinePlan plan;
      RETURN_IF_ERROR(sql_.Prepare(std::make_shared<const ParsedStatement>(std::move(parsed[0])), nullptr, {}, plan));
      for (const ResultColumn& column : plan.compiled->result) columns.push_back(column.type);
      return emit ? sql_.Run({.compiled = plan.compiled, .is_volatile = false}, emit).status() : OkStatus();
    });
  }

  StatusOr<Datum> ParseInput(Type type, Datum text) override {
    RETURN_IF_ERROR(CheckStackDepth());  // the check of a domain can come here again
    RETURN_IF_ERROR(AsRoutine([&] { return sql_.Convert(text, {oid::kUnknown}, type); }));
    return text;
  }

  Status RunScript(std::string_view text) override {
    RETURN_IF_ERROR(CheckStackDepth());
    return AsRoutine([&]() -> Status {
      sql_.Invalidate();
      ASSIGN_OR_RETURN(std::vector<ParsedStatement> all, Parse(text, {}, state_.eval.format.dialect));
      for (ParsedStatement& parsed : all) {
        if (std::holds_alternative<ParsedTransaction>(parsed.node))
          return UnsupportedError("transaction control in the script of an extension");
        if (parsed.parameter_count > 0) return {Code::kNotFound, "42P02", "there is no parameter $1"};
        RoutinePlan plan;
        RETURN_IF_ERROR(sql_.Prepare(std::make_shared<const ParsedStatement>(std::move(parsed)), nullptr, {}, plan));
        const RoutineQuery query{plan.compiled};
        const auto discard = [](std::span<const Datum>) { return OkStatus(); };
        const bool is_call = plan.compiled->routines.procedure != nullptr || plan.compiled->command == "DO";
        RETURN_IF_ERROR(is_call ? RunCallOrDo(query, /*may_commit=*/false, discard)
                                : sql_.Run(query, discard).status());
      }
      return OkStatus();
    });
  }

  StatusOr<std::string> CallRedis(std::string_view words) override {
    return AsRoutine([&] { return redis_.Call(words); });
  }
  StatusOr<std::string> CallAuditStep(std::string_view step) override { return RunAuditStep(parts_, step); }

  Status RunStatement(CompiledStatementPtr compiled, std::span<const Datum> parameters, Commit commit,
                      ResultSink& sink) override {
    const RoutineQuery query{compiled, {parameters.begin(), parameters.end()}};
    CurrentTransaction& transaction = parts_.transaction;
    const bool alone = commit == Commit::kWithStatement && transaction.state() == SessionTransaction::State::kNone;
    const bool may_commit = !transaction.in_block() && !state_.IsAmongOthers();
    RETURN_IF_ERROR(
        parts_.controller.WithRetries(alone ? Commit::kWithStatement : Commit::kLater, &sink, [&](kv::Txn&) {
          if (compiled->command == "DO" || parts_.portals.has_named_portals())
            RETURN_IF_ERROR(transaction.MakeCertain());  // T42: it may be costly to restart
          const bool holds = state_.frames.top().depth() == 0 && transaction.MayBecomeCertain() && sink.BeginHold();
          const Status ran = RunCallOrDo(query, may_commit, [&](std::span<const Datum> row) { return sink.Row(row); });
          if (holds) sink.EndHold();
          RETURN_IF_ERROR(ran);
          return alone ? parts_.controller.CommitStatement() : OkStatus();
        }));
    state_.SendNotes(sink);
    sink.CommandComplete(compiled->command);
    return OkStatus();
  }

  StatusOr<bool> Applies(TriggerCall& call) override {
    if (call.trigger->when_sql.empty()) return true;
    ASSIGN_OR_RETURN(const EntryPtr entry, TriggerEntry(call));
    PlFrame frame(sql_, values_, memory_, *entry->condition, &call);
    frame.variable(2) = TriggerRow(*entry, call.after);
    frame.variable(3) = TriggerRow(*entry, call.before);
    bool applies = false;
    const auto take = [&](PlValue& value) {
      applies = !value.is_null() && value.scalar.as_bool();
      return OkStatus();
    };
    RETURN_IF_ERROR(Interpret(frame, {.result = oid::kBool, .take = take}));
    return applies;
  }

  StatusOr<bool> Fire(TriggerCall& call) override {
    const TriggerDescriptor& trigger = *call.trigger;
    if (!BuiltinTriggerName(trigger.function).empty()) return FireBuiltinTrigger(call, state_.eval.format.session);
    ASSIGN_OR_RETURN(const EntryPtr entry, TriggerEntry(call));
    if (!entry->code) return true;  // a deferred trigger was dropped with its function
    PlFrame frame(sql_, values_, memory_, *entry->code, &call);
    SetTriggerVariables(*entry, call, frame);
    bool goes_on = true;
    PlCaller caller{oid::kRecord, entry->shape};
    if (trigger.for_each_row && trigger.timing != TriggerTiming::kAfter) {
      caller.take = [&](PlValue& row) {
        goes_on = !row.is_null();
        for (size_t i = 0; goes_on && !call.after.empty() && i < entry->ordinals.size(); ++i)
          call.after[entry->ordinals[i]] = std::move(row.fields[i]);
        return OkStatus();
      };
    }
    ++trigger_depth_;
    state_.transition.swap(call.transition);
    const Status status = Interpret(frame, caller);
    state_.transition.swap(call.transition);
    --trigger_depth_;
    RETURN_IF_ERROR(status);
    return goes_on;
  }

  Status Fire(Oid function, const EventTriggerCall& call) override {
    sql_.Invalidate();
    const RoutinePtr routine = FindRoutine(*parts_.roles.known(), function);
    if (!routine) return OkStatus();
    ASSIGN_OR_RETURN(const std::unique_ptr<PlCode> code, NewCode(routine));
    PlFrame frame(sql_, values_, memory_, *code, nullptr);
    frame.variable(kFirstTriggerVariable) = TextValue(oid::kText, call.event);
    frame.variable(kFirstTriggerVariable + 1) = TextValue(oid::kText, call.tag);
    const EventTriggerCall* const outer = std::exchange(event_, &call);
    Status status = Interpret(frame, {});
    event_ = outer;
    return status;
  }

  Status EmitTriggerRows(TriggerRows which, const EmitRow& emit) override {
    if (which == TriggerRows::kDdlCommands || which == TriggerRows::kDroppedObjects) {
      const bool is_drop = event_ != nullptr && event_->event == "sql_drop";
      if (which == TriggerRows::kDroppedObjects && !is_drop)
        return {Code::kFailedPrecondition, "39P03",
                "pg_event_trigger_dropped_objects() can only be called in a sql_drop event trigger function"};
      if (event_ == nullptr)
        return {Code::kFailedPrecondition, "39P03",
                "pg_event_trigger_ddl_commands() can only be called in an event trigger function"};
      for (const std::vector<Datum>& row : event_->rows)
        if (is_drop == (which == TriggerRows::kDroppedObjects)) RETURN_IF_ERROR(emit(row));
      return OkStatus();
    }
    const std::shared_ptr<const TransitionRows> rows = state_.transition;
    if (!rows) return UnsupportedError("reading a transition table outside of its trigger");
    std::vector<Datum> visible;
    for (const std::vector<Datum>& row : which == TriggerRows::kNewTable ? rows->after : rows->before) {
      visible.clear();
      for (size_t i = 0; i < std::min(row.size(), rows->table->columns().size()); ++i)  // either may have xmin
        if (!rows->table->columns()[i].hidden) visible.push_back(row[i]);
      RETURN_IF_ERROR(emit(visible));
    }
    return OkStatus();
  }

  void InvalidatePlans() override { sql_.Invalidate(); }
  int trigger_depth() const override { return trigger_depth_; }

 private:
  static constexpr int kFirstTriggerVariable = 2;  // after FOUND and $0 (ParseRoutine)
  static constexpr size_t kEntriesMax = 1024;
  // What the session has compiled for one RoutineCall or TriggerDescriptor.
  struct Entry {
    std::shared_ptr<const void> owner;  // keeps that object's address in use
    std::unique_ptr<PlCode> code;
    RowShapePtr shape;  // of the OUT parameters, or of the trigger's table
    std::unique_ptr<PlCode> condition;
    std::vector<size_t> ordinals;    // of the shape's columns in a full row
    std::vector<PlValue> constants;  // TG_NAME and so on
  };
  using EntryPtr = std::shared_ptr<const Entry>;

  // Lets built-in code run statements.
  template <class Body>
  std::invoke_result_t<Body> AsRoutine(const Body& body) {
    if (state_.routine_depth == 0) RETURN_IF_ERROR(sql_.Enter());
    const StatementFrame nested(state_.frames, {.in_routine = true});
    const std::span<const Oid> argument_types = std::exchange(state_.eval.argument_types, {});
    ++state_.routine_depth;
    ++state_.routines_run;
    auto result = body();
    --state_.routine_depth;
    state_.eval.argument_types = argument_types;
    AdoptSettings();
    return result;
  }

  // Null if there is none.
  EntryPtr FindEntry(const void* key) {
    const auto& routines = parts_.roles.known()->descriptor().routines;
    // A running routine keeps its plans, so a recursion would hold a copy at each level.
    const bool frees_plans = state_.routine_depth == 0 && sql_.TakeExcessOfPlans();
    if (routines != routines_ || entries_.size() > kEntriesMax || frees_plans) {
      entries_.clear();
      routines_ = routines;
    }
    const auto found = entries_.find(key);
    return found == entries_.end() ? nullptr : found->second;
  }

  StatusOr<std::unique_ptr<PlCode>> NewCode(const RoutinePtr& routine) {
    PlBudget budget = state_.NewBudget();
    auto program = ParseRoutine(*routine, state_.eval.format.dialect, budget);
    if (!program.ok())
      return WithContext(program.status(), routine->language == RoutineLanguage::kSql
                                               ? "SQL function \"" + routine->name + "\" during startup"
                                               : "");
    auto code = std::make_unique<PlCode>(routine, std::move(*program));
    code->budget = std::move(budget);
    code->signature = routine->id == 0
                          ? routine->name
                          : RoutineText(*parts_.roles.known(), state_.settings.hot().search_path).Signature(*routine);
    return code;
  }

  // The WHEN condition, as an SQL function of the two rows.
  static StatusOr<std::unique_ptr<PlCode>> NewCondition(const TriggerCall& call) {
    RoutineDescriptor routine;
    routine.parameters = {{}, {}, {"new"}, {"old"}};  // at the same positions as in a trigger function
    routine.result = oid::kBool;
    routine.body = "SELECT " + TriggerCondition(*call.trigger, call.table->descriptor);
    ASSIGN_OR_RETURN(PlProgram program, ParseRoutine(routine, Dialect::k15));
    ASSIGN_OR_RETURN(std::vector<ParsedStatement> stored, Parse(routine.body, {.in_routine = true, .is_stored = true}));
    program.queries[0].parsed = std::make_shared<ParsedStatement>(std::move(stored[0]));
    return std::make_unique<PlCode>(MakeRoutine(std::move(routine)), std::move(program));
  }

  StatusOr<EntryPtr> TriggerEntry(const TriggerCall& call) {
    if (EntryPtr known = FindEntry(call.trigger)) return known;
    const Table& table = *call.table;
    const TriggerDescriptor& trigger = *call.trigger;
    const auto entry = std::make_shared<Entry>();
    entry->owner = call.table;
    ASSIGN_OR_RETURN(const Access* const access, parts_.roles.Find());
    if (const RoutinePtr function = FindRoutine(*access, trigger.function)) {
      ASSIGN_OR_RETURN(entry->code, NewCode(function));
    } else if (trigger.function >= kFirstUserOid && !trigger.deferrable) {
      return Status(Code::kNotFound, "42883", "the function of trigger \"" + trigger.name + "\" does not exist");
    }
    if (!trigger.when_sql.empty()) {
      ASSIGN_OR_RETURN(entry->condition, NewCondition(call));
    }
    const auto shape = std::make_shared<RowShape>(*values_.ShapeOf(KnowRowType(table)));
    entry->shape = shape;
    for (const size_t position : entry->shape->positions) {
      const int ordinal = table.OrdinalOfId(uint32_t(position + 1));
      if (ordinal < 0) return InternalError("the row type of " + table.name() + " is not that of the table");
      shape->columns[entry->ordinals.size()].type.collation = table.columns()[size_t(ordinal)].full_type().collation;
      entry->ordinals.push_back(size_t(ordinal));
    }
    Array arguments{oid::kText, {{int32_t(trigger.arguments.size()), 0}}, {}};
    for (const std::string& argument : trigger.arguments) arguments.elements.push_back(Datum::Bytes(argument));
    entry->constants = {TextValue(oid::kName, trigger.name),
                        TextValue(oid::kText, TriggerTimingName(trigger.timing)),
                        TextValue(oid::kText, trigger.for_each_row ? "ROW" : "STATEMENT"),
                        TextValue(oid::kText, ""),
                        {{oid::kOid}, Datum::Int(int64_t(table.id().value()))},
                        TextValue(oid::kName, table.name()),
                        TextValue(oid::kName, table.name()),
                        TextValue(oid::kName, table.schema_name),
                        {{oid::kInt4}, Datum::Int(int64_t(trigger.arguments.size()))},
                        {{ArrayTypeOf(oid::kText)}, trigger.arguments.empty() ? Datum() : arguments.Pack()}};
    return entries_[call.trigger] = entry;
  }

  static PlValue TriggerRow(const Entry& entry, const std::vector<Datum>& full) {
    PlValue row = RowValue(entry.shape, {});
    row.type = {oid::kRecord};
    row.is_null_row = full.empty();
    for (size_t i = 0; i < entry.ordinals.size() && !full.empty(); ++i) row.fields[i] = full[entry.ordinals[i]];
    return row;
  }

  static void SetTriggerVariables(const Entry& entry, const TriggerCall& call, PlFrame& frame) {
    constexpr int kOperation = kFirstTriggerVariable + 5;
    int next = kFirstTriggerVariable;
    frame.variable(next++) = TriggerRow(entry, call.after);
    frame.variable(next++) = TriggerRow(entry, call.before);
    for (const PlValue& constant : entry.constants) frame.variable(next++) = constant;
    frame.variable(kOperation).scalar = Datum::Bytes(TriggerEventName(call.event));
  }

  // Every call passes here, however it was bound.
  Status CheckExecute(const RoutineDescriptor& routine) {
    const RoleId owner = std::exchange(state_.eval.aggregate_owner, 0);
    if (!routine.grants || (state_.hooks != nullptr && state_.hooks->IsExempt(routine.id))) return OkStatus();
    const RoleId role = owner != 0 ? owner : parts_.roles.acting();
    const Access& access = *parts_.roles.known();
    if (access.IsSuperuser(role) ||
        (FunctionPrivileges(access, role, routine.database, routine.id).held & privilege::kExecute) != 0)
      return OkStatus();
    return PermissionDenied(RoutineKindName(routine.kind), routine.name);
  }

  Status Invoke(const RoutineCall& call, std::span<const Datum> args, PlCaller& caller) {
    const RoutineDescriptor& routine = *call.routine;
    if (routine.result == oid::kTrigger || routine.result == oid::kEventTrigger)
      return {Code::kUnimplemented, "0A000", "trigger functions can only be called as triggers"};
    if (args.size() != call.scalar.arguments.size())
      return InternalError("wrong number of arguments for " + routine.name);
    RETURN_IF_ERROR(CheckExecute(routine));
    EntryPtr entry = FindEntry(&call);
    if (!entry) {
      const auto added = std::make_shared<Entry>();
      added->owner = call.set->shared_from_this();
      ASSIGN_OR_RETURN(added->code, NewCode(call.routine));
      added->code->collation = call.collation;
      if (!call.outputs.empty()) added->shape = std::make_shared<RowShape>(RowShape{oid::kRecord, call.outputs, {}});
      entry = entries_[&call] = added;
    }
    if (!caller.shape) caller.shape = IsCompositeType(caller.result) ? values_.ShapeOf(caller.result) : entry->shape;
    PlFrame frame(sql_, values_, memory_, *entry->code, nullptr);
    const bool is_sql = routine.language == RoutineLanguage::kSql;
    int variable = 0;
    for (size_t i = 0, next = 0; i < routine.parameters.size(); ++i) {
      const bool is_input = routine.parameters[i].is_input();
      if (!is_input && is_sql) continue;
      ASSIGN_OR_RETURN(frame.variable(variable),
                       values_.Unpack(is_input ? args[next++] : Datum(), entry->code->Collated({call.types[i]})));
      RETURN_IF_ERROR(frame.Charge(variable++));
    }
    if (!is_sql) frame.variable(variable + 1) = values_.Null({caller.result});  // $0
    return Interpret(frame, caller);
  }

  Status RunCallOrDo(const RoutineQuery& query, bool may_commit, RoutineSql::TakeRow take) {
    const CompiledStatement& compiled = *query.compiled;
    if (const auto* const change = RoutineActionOf<AlterLargeObjects>(compiled.parsed->node))
      return AsRoutine([&] { return large_objects_.Alter(*change); });
    const RoutineCall* const call = compiled.routines.procedure;
    PlCaller caller;
    if (may_commit && (call == nullptr || (!call->routine->security_definer && call->routine->settings.empty()))) {
      caller.call_with_commits = [this](const RoutineQuery& nested, RoutineSql::TakeRow rows) {
        return RunCallOrDo(nested, true, rows);
      };
    }
    if (call == nullptr || !compiled.expressions)
      return RunDo(*RoutineActionOf<DoBlock>(compiled.parsed->node), caller);
    std::vector<Datum> args;
    RETURN_IF_ERROR(EvaluateArguments(state_, parts_.transaction, [&] {
      for (const ExprPtr& expr : *compiled.expressions)
        RETURN_IF_ERROR(EvaluateExpression(*expr, state_.eval, query.parameters, &args.emplace_back()));
      return OkStatus();
    }));
    std::vector<Datum> outputs(call->outputs.size());
    caller.result = call->scalar.result;
    caller.take = [&](PlValue& row) {
      if (!row.is_null()) outputs = std::move(row.fields);
      return OkStatus();
    };
    RETURN_IF_ERROR(Invoke(*call, args, caller));
    return outputs.empty() ? OkStatus() : take(outputs);
  }

  Status RunDo(const DoBlock& block, const PlCaller& caller) {
    RoutineDescriptor routine{
        .name = "inline_code_block", .result = oid::kVoid, .body = block.body, .volatility = Volatility::kVolatile};
    ASSIGN_OR_RETURN(routine.language, LanguageNamed(block.language));
    if (routine.language == RoutineLanguage::kSql)
      return {Code::kUnimplemented, "0A000", "language \"sql\" does not support inline code execution"};
    ASSIGN_OR_RETURN(const Access* const access, parts_.roles.Find());
    if (LanguagePrivileges(*access, parts_.roles.acting(), parts_.names.database(), kPlpgsqlLanguageOid).held == 0)
      return PermissionDenied("language", block.language);
    ASSIGN_OR_RETURN(const std::unique_ptr<PlCode> code, NewCode(MakeRoutine(std::move(routine))));
    PlFrame frame(sql_, values_, memory_, *code, nullptr);
    return Interpret(frame, caller);
  }

  Status Interpret(PlFrame& frame, const PlCaller& caller) {
    constexpr int kDepthMax = 2000;
    if (state_.routine_depth == 0) RETURN_IF_ERROR(sql_.Enter());
    const Status depth = CheckStackDepth();
    if (depth.sqlstate() != "54001") RETURN_IF_ERROR(depth);
    if (state_.routine_depth >= kDepthMax || !depth.ok())
      return Status(Code::kResourceExhausted, "54001", "stack depth limit exceeded")
          .WithHint("Check for endless recursion among functions and triggers.");
    RETURN_IF_ERROR(state_.context.Check());
    const RoutineDescriptor& routine = *frame.code().routine;
    if (routine.language == RoutineLanguage::kPlpgsql)
      frame.variable(int(routine.parameters.size())) = {{oid::kBool}, Datum::Bool(false)};  // FOUND
    std::optional<StatementFrame> nested;  // only the bottom frame can commit
    if (!caller.call_with_commits) nested.emplace(state_.frames, FrameOptions{.in_routine = true});
    PlInterpreter interpreter(frame, caller, interpreter_);
    const PlInterpreter* const outer = std::exchange(interpreter_, &interpreter);
    const std::span<const Oid> argument_types = std::exchange(state_.eval.argument_types, {});
    ++state_.routine_depth;
    ++state_.routines_run;
    const uint64_t changes = sql_.changes_run();
    Status status =
        routine.security_definer || !routine.settings.empty() ? RunAsDeclared(routine, interpreter) : interpreter.Run();
    sql_.NoteOutcome(status, changes);
    --state_.routine_depth;
    state_.eval.argument_types = argument_types;
    interpreter_ = outer;
    return status;
  }

  // SECURITY DEFINER and SET clauses.
  Status RunAsDeclared(const RoutineDescriptor& routine, PlInterpreter& interpreter) {
    Settings& settings = state_.settings;
    std::optional<Settings::Definer> outer;
    if (routine.security_definer) {
      const Access& access = *parts_.roles.known();
      outer = settings.ExchangeDefiner(
          {{routine.owner, access.NameOf(routine.owner), access.IsSuperuser(routine.owner)}, {}});
    }
    std::vector<std::pair<std::string, std::optional<std::string>>> replaced;
    const auto run = [&]() -> Status {
      for (const std::string& setting : routine.settings) {
        const std::string key = ToLower(setting.substr(0, setting.find('=')));
        ASSIGN_OR_RETURN(std::optional<std::string> before,
                         settings.EnterClause(key, std::string_view(setting).substr(key.size() + 1)));
        replaced.emplace_back(key, std::move(before));
      }
      AdoptSettings();
      return interpreter.Run();
    };
    Status status = run();
    for (const auto& [key, before] : replaced) settings.LeaveClause(key, before);
    if (outer) settings.ExchangeDefiner(*outer);
    AdoptSettings();
    return status;
  }

  void AdoptSettings() {
    state_.AdoptFormat();
    parts_.catalog.Get();  // passes on the role and the search path
  }

  const SessionParts parts_;
  SessionState& state_;
  RoutineSql sql_;
  PlValues values_{sql_};
  LargeObjectCalls large_objects_{sql_};
  RedisCalls redis_{sql_};
  MemoryAccount memory_;                        // of all variables
  std::shared_ptr<const RoutineSet> routines_;  // for which the entries were compiled
  absl::flat_hash_map<const void*, EntryPtr> entries_;
  const PlInterpreter* interpreter_ = nullptr;  // of the innermost routine
  const EventTriggerCall* event_ = nullptr;
  int trigger_depth_ = 0;
};

}  // namespace

std::unique_ptr<RoutineHost> NewRoutineRunner(const SessionParts& parts) {
  return std::make_unique<RoutineRunner>(parts);
}

}  // namespace orrery::sql
