#include <algorithm>

#include "orrery/sql/types/large_objects.h"
#include "orrery/sql/types/routine_caller.h"
#include "sql/types/builtins/builtin_tables.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {
namespace {

constexpr FunctionRow kLargeObjectFunctions[] = {
    {715, "lo_create", "lo_create", "26", 26, 'f', 'v', true, false, 0, 19},
    {952, "lo_open", "lo_open", "26 23", 23, 'f', 'v', true, false, 0, 19},
    {953, "lo_close", "lo_close", "23", 23, 'f', 'v', true, false, 0, 19},
    {954, "loread", "loread", "23 23", 17, 'f', 'v', true, false, 0, 19},
    {955, "lowrite", "lowrite", "23 17", 23, 'f', 'v', true, false, 0, 19},
    {956, "lo_lseek", "lo_lseek", "23 23 23", 23, 'f', 'v', true, false, 0, 19},
    {957, "lo_creat", "lo_creat", "23", 26, 'f', 'v', true, false, 0, 19},
    {958, "lo_tell", "lo_tell", "23", 23, 'f', 'v', true, false, 0, 19},
    {964, "lo_unlink", "lo_unlink", "26", 23, 'f', 'v', true, false, 0, 19},
    {1004, "lo_truncate", "lo_truncate", "23 23", 23, 'f', 'v', true, false, 0, 19},
    {3170, "lo_lseek64", "lo_lseek64", "23 20 23", 20, 'f', 'v', true, false, 0, 19},
    {3171, "lo_tell64", "lo_tell64", "23", 20, 'f', 'v', true, false, 0, 19},
    {3172, "lo_truncate64", "lo_truncate", "23 20", 23, 'f', 'v', true, false, 0, 19},
    {3457, "lo_from_bytea", "lo_create", "26 17", 26, 'f', 'v', true, false, 0, 19},
    {3458, "lo_get", "lo_get", "26", 17, 'f', 'v', true, false, 0, 19},
    {3459, "lo_get", "lo_get", "26 20 23", 17, 'f', 'v', true, false, 0, 19},
    {3460, "lo_put", "lo_put", "26 20 17", 2278, 'f', 'v', true, false, 0, 19},
};

template <LargeObjectCall kCall>
Status CallOnLargeObject(EvalContext& context, Args args, Datum* out) {
  if (context.routines == nullptr)
    return {Code::kFailedPrecondition, kNoRoutineCaller, "large objects cannot be used here"};
  ASSIGN_OR_RETURN(*out, context.routines->CallLargeObject(kCall, args));
  return OkStatus();
}

}  // namespace

std::span<const FunctionRow> LargeObjectFunctions() { return kLargeObjectFunctions; }

std::string_view LargeObjectFunctionName(Oid function) {
  const auto* const found = std::ranges::find(kLargeObjectFunctions, function, &FunctionRow::oid);
  return found == std::end(kLargeObjectFunctions) ? "" : found->name;
}

void RegisterLargeObjectFunctions(EvaluatorTable& table) {
  table.Add("lo_create", &CallOnLargeObject<LargeObjectCall::kCreate>);
  table.Add("lo_open", &CallOnLargeObject<LargeObjectCall::kOpen>);
  table.Add("lo_close", &CallOnLargeObject<LargeObjectCall::kClose>);
  table.Add("loread", &CallOnLargeObject<LargeObjectCall::kRead>);
  table.Add("lowrite", &CallOnLargeObject<LargeObjectCall::kWrite>);
  table.Add("lo_lseek", &CallOnLargeObject<LargeObjectCall::kSeek>);
  table.Add("lo_creat", &CallOnLargeObject<LargeObjectCall::kCreateAny>);
  table.Add("lo_tell", &CallOnLargeObject<LargeObjectCall::kTell>);
  table.Add("lo_unlink", &CallOnLargeObject<LargeObjectCall::kUnlink>);
  table.Add("lo_truncate", &CallOnLargeObject<LargeObjectCall::kTruncate>);
  table.Add("lo_lseek64", &CallOnLargeObject<LargeObjectCall::kSeek64>);
  table.Add("lo_tell64", &CallOnLargeObject<LargeObjectCall::kTell64>);
  table.Add("lo_get", &CallOnLargeObject<LargeObjectCall::kGet>);
  table.Add("lo_put", &CallOnLargeObject<LargeObjectCall::kPut>);
}

}  // namespace orrery::sql
