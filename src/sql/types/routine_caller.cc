#include "orrery/sql/types/routine_caller.h"

#include <span>

#include "orrery/base/work_limits.h"

namespace orrery::sql {

namespace {

Status NoRoutineCaller() {
  return {Code::kFailedPrecondition, kNoRoutineCaller, "user-defined routines cannot be called outside of a session"};
}

}  // namespace

Status CallRoutine(const RoutineCall& call, EvalContext& context, std::span<const Datum> args, Datum* out) {
  const NoUnwinding in_session;
  return context.routines != nullptr ? context.routines->Call(call, args, out) : NoRoutineCaller();
}

Status CallRoutine(const RoutineCall& call, EvalContext& context, std::span<const Datum> args, const EmitRow& emit) {
  const NoUnwinding in_session;
  return context.routines != nullptr ? context.routines->CallForRows(call, args, emit) : NoRoutineCaller();
}

}  // namespace orrery::sql
