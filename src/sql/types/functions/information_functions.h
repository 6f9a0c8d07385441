// The helper functions of information_schema, such as _pg_truetypid, which tools call directly.
#pragma once

#include <span>

#include "sql/types/builtins/builtin_tables.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {

std::span<const FunctionRow> InformationFunctionRows();
void RegisterInformationFunctions(EvaluatorTable& table);

}  // namespace orrery::sql
