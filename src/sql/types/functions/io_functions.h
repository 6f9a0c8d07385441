// The input and output functions of the common types. Older applications convert with them, as in textin(int4out(1)).
#pragma once

#include <span>

#include "sql/types/builtins/builtin_tables.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {

std::span<const FunctionRow> IoFunctionRows();
void RegisterIoFunctions(EvaluatorTable& table);

}  // namespace orrery::sql
