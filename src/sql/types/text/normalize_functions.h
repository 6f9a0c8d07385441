// normalize() and IS NORMALIZED: PostgreSQL documentation, table 9.9.
#pragma once

#include "sql/types/evaluators.h"

namespace orrery::sql {

void RegisterNormalizeFunctions(EvaluatorTable& table);

}  // namespace orrery::sql
