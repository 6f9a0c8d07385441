#pragma once

#include "sql/types/evaluators.h"

namespace orrery::sql {

// As the Register functions of evaluators.h.
void RegisterRangeFunctions(EvaluatorTable& table);

}  // namespace orrery::sql
