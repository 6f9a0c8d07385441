// The functions behind IS JSON (call_syntax.h).
#pragma once

#include <span>

#include "orrery/sql/types/json_text.h"
#include "sql/types/builtins/builtin_tables.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {

// Precondition: the strings are unescaped.
bool HasUniqueKeys(const JsonText& json);

std::span<const FunctionRow> JsonPredicateRows();
void RegisterJsonPredicates(EvaluatorTable& table);

}  // namespace orrery::sql
