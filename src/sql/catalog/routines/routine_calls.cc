#include "orrery/sql/catalog/routine_calls.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/interruptible_call.h"
#include "orrery/sql/types/overloads.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {

namespace {

// CREATE AGGREGATE.
class UserAggregate final : public Aggregate {
 public:
  struct Definition {
    const Function* transition = nullptr;
    const Function* final = nullptr;
    std::vector<Oid> types;  // of the state, then of the arguments
    size_t final_arguments = 1;
    std::optional<std::string> initial;
    RoleId owner = 0;
  };
  explicit UserAggregate(Definition definition) : definition_(std::move(definition)) {}

  size_t state_bytes() const override { return sizeof(State); }
  void Init(void* state) const override { new (state) State(); }
  void Destroy(void* state) const override { static_cast<State*>(state)->~State(); }
  bool skips_nulls() const override { return false; }
  size_t heap_bytes(const void* state) const override { return static_cast<const State*>(state)->value.heap_bytes(); }

  Status Update(EvalContext& context, void* memory, std::span<const Datum> args) const override {
    State& state = *static_cast<State*>(memory);
    if (definition_.transition->strict) {
      if (std::ranges::any_of(args, &Datum::is_null)) return OkStatus();
      if (!state.is_set && !definition_.initial && !args.empty()) {
        state = {args[0].Owned(), true};
        return OkStatus();
      }
    }
    std::vector<Datum> values(1);
    ASSIGN_OR_RETURN(values[0], ValueOf(context, state));
    values.insert(values.end(), args.begin(), args.end());
    state.is_set = true;
    return Apply(context, *definition_.transition, values, &state.value);
  }

  Status Final(EvalContext& context, const void* state, Datum* out) const override {
    std::vector<Datum> values(definition_.final_arguments);
    ASSIGN_OR_RETURN(values[0], ValueOf(context, *static_cast<const State*>(state)));
    *out = values[0];
    return definition_.final == nullptr ? OkStatus() : Apply(context, *definition_.final, values, out);
  }

  // These aggregates run on the gateway only.
  Status Merge(EvalContext&, void*, const void*) const override { return NotPartial(); }
  void Save(const void*, std::string&) const override {}
  Status Load(std::string_view, void* state) const override {
    Init(state);
    return NotPartial();
  }

 private:
  struct State {
    Datum value;
    bool is_set = false;
  };
  static Status NotPartial() { return UnsupportedError("a partial state of a user-defined aggregate"); }

  StatusOr<Datum> ValueOf(const EvalContext& context, const State& state) const {
    if (state.is_set || !definition_.initial) return state.value;
    return ParseBounded({definition_.types[0]}, *definition_.initial, context.format);
  }

  Status Apply(EvalContext& context, const Function& function, std::span<const Datum> args, Datum* out) const {
    Datum result;
    Status status;
    const std::span<const Oid> outer =
        std::exchange(context.argument_types, std::span(definition_.types).first(args.size()));
    context.aggregate_owner = definition_.owner;
    if (!function.strict || std::ranges::none_of(args, &Datum::is_null))
      status = CallInterruptibly(function, context, args, &result);
    context.aggregate_owner = 0;
    context.argument_types = outer;
    *out = result.Owned();
    return status;
  }

  const Definition definition_;
};

void DescribeCall(Oid result, RoutineCall& call) {
  const RoutineDescriptor& routine = *call.routine;
  Function& function = call.scalar;
  function.oid = routine.id;
  function.name = routine.name;
  function.result = result;
  function.volatility = routine.volatility;
  function.strict = routine.strict;
  const RoutineParameter* output = nullptr;
  for (size_t i = 0; i < routine.parameters.size(); ++i) {
    const RoutineParameter& parameter = routine.parameters[i];
    if (parameter.is_input()) function.arguments.push_back(call.types[i]);
    if (!parameter.is_output()) continue;
    output = &parameter;
    call.outputs.push_back(
        {parameter.name.empty() ? "column" + std::to_string(call.outputs.size() + 1) : parameter.name,
         {call.types[i]}});
  }
  const bool is_single = call.outputs.size() == 1 && routine.kind != RoutineKind::kProcedure;
  if (is_single) call.outputs.clear();
  for (const RowColumn& column : call.outputs) function.outputs.push_back({column.name, column.type.oid});
  call.rows = function;
  call.rows.strict = false;
  call.rows.rows = FunctionEntry<const EmitRow&>(call);
  if (is_single && !output->name.empty() && RepresentedAs(result) != oid::kRecord)
    call.rows.outputs = {{output->name, result}};
  function.evaluate = FunctionEntry<Datum*>(call);
}

}  // namespace

StatusOr<const RoutineCall*> RoutineInstances::Get(const FunctionCatalog& functions, const RoutinePtr& routine,
                                                   std::span<const Oid> inputs, uint32_t collation) {
  std::vector<Oid> types;
  for (const RoutineParameter& parameter : routine->parameters) types.push_back(parameter.type);
  types.insert(types.end(), {routine->state_type, routine->result});
  const std::vector<Oid> declared = routine->InputTypes();
  if (declared.size() != inputs.size()) return InternalError("a routine is called with the wrong number of arguments");
  RETURN_IF_ERROR(ResolvePolymorphicTypes(functions, declared, inputs, types));
  const auto key = std::tuple(routine->id, types, collation);
  {
    runtime::MutexLock lock(mutex_);
    if (const auto found = calls_.find(key); found != calls_.end()) return found->second.get();
  }
  auto call = std::make_unique<RoutineCall>();
  call->set = &set_;
  call->routine = routine;
  call->collation = collation;
  call->types.assign(types.begin(), types.end() - 2);
  DescribeCall(types.back(), *call);
  RETURN_IF_ERROR(Complete(functions, types[types.size() - 2], *call));
  runtime::MutexLock lock(mutex_);
  return calls_.try_emplace(key, std::move(call)).first->second.get();
}

StatusOr<const Function*> RoutineInstances::GetFunction(const FunctionCatalog& functions, Oid function,
                                                        std::span<const Oid> inputs) {
  if (const RoutinePtr routine = set_.Find(function)) {
    ASSIGN_OR_RETURN(const RoutineCall* const call, Get(functions, routine, inputs));
    return &call->scalar;
  }
  const Function* const built_in = functions.FindFunction(function);
  if (built_in != nullptr && built_in->evaluate) return built_in;
  return Status(Code::kNotFound, "42883", "function with OID " + std::to_string(function) + " does not exist");
}

// Aggregates and operators are defined by other functions.
Status RoutineInstances::Complete(const FunctionCatalog& functions, Oid state_type, RoutineCall& call) {
  const RoutineDescriptor& routine = *call.routine;
  const auto support = [&](Oid function, std::span<const Oid> inputs) -> StatusOr<const Function*> {
    const RoutinePtr defined = set_.Find(function);
    if (!defined) return GetFunction(functions, function, inputs);
    ASSIGN_OR_RETURN(const RoutineCall* const inner, Get(functions, defined, inputs, call.collation));
    return &inner->scalar;
  };
  if (routine.kind == RoutineKind::kOperator) {
    ASSIGN_OR_RETURN(const Function* const function, support(routine.function, call.types));
    call.written = {routine.id,        routine.name,       call.types.size() > 1 ? call.types[0] : 0,
                    call.types.back(), call.scalar.result, &call.scalar};
    call.scalar = *function;
    call.scalar.oid = routine.id;
    call.executed_name = "OPERATOR(" + routine.name + ")";
    call.executed = call.written;
    call.executed.name = call.executed_name;
  }
  if (routine.kind != RoutineKind::kAggregate) return OkStatus();
  UserAggregate::Definition definition{
      .types = call.types, .initial = routine.Attribute("initcond"), .owner = routine.owner};
  definition.types.insert(definition.types.begin(), state_type);
  if (routine.Attribute("finalfunc_extra")) definition.final_arguments = definition.types.size();
  ASSIGN_OR_RETURN(definition.transition, support(routine.function, definition.types));
  if (routine.final_function != 0) {
    ASSIGN_OR_RETURN(definition.final,
                     support(routine.final_function, std::span(definition.types).first(definition.final_arguments)));
  }
  call.aggregate = std::make_unique<UserAggregate>(std::move(definition));
  call.scalar.kind = FunctionKind::kAggregate;
  if (!functions.Overloads(routine.name).empty())
    call.scalar.name = call.executed_name = "user-defined " + routine.name;
  call.scalar.aggregate = call.aggregate.get();
  call.scalar.evaluate = nullptr;
  return OkStatus();
}

std::shared_ptr<const FunctionCatalog> WithRoutines(const FunctionCatalog& functions, const RoutineSet& routines,
                                                    DescriptorId database) {
  FunctionCatalog::Additions added;
  added.routines = routines.shared_from_this();
  for (const RoutinePtr& cast : routines.Named("")) {
    if (cast->database != database) continue;
    if (const RoutinePtr routine = routines.Find(cast->function)) {
      const auto function = routines.instances().GetFunction(functions, routine->id, routine->InputTypes());
      if (!function.ok()) continue;
      added.cast_functions.push_back(*function);
    } else if (cast->function != 0 && functions.FindFunction(cast->function) == nullptr) {
      continue;  // its extension was dropped
    }
    added.casts.push_back({cast->parameters[0].type, cast->result, cast->function,
                           cast->Attribute("context").value_or("e")[0], cast->function != 0 ? 'f' : 'i'});
  }
  return functions.With(std::move(added));
}

}  // namespace orrery::sql
