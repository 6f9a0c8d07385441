// The rows and evaluators of the functions of server_additions.h.
#pragma once

#include <span>

#include "sql/types/builtins/builtin_tables.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {

std::span<const FunctionRow> ServerAdditionRows();
std::span<const SetFunctionRow> ServerAdditionSetRows();
void RegisterServerAdditions(EvaluatorTable& table);

}  // namespace orrery::sql
