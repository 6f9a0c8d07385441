// The functions behind IS JSON (call_syntax.h).
#pragma once

#include <span>

#include "sql/types/builtins/builtin_tables.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {

std::span<const FunctionRow> JsonPredicateRows();
void RegisterJsonPredicates(EvaluatorTable& table);

}  // namespace orrery::sql
