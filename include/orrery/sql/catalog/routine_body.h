// Parses the body of a routine in SQL or PL/pgSQL. Pure and thread-safe.
#pragma once

#include "orrery/base/status_or.h"
#include "orrery/sql/parser/plpgsql.h"
#include "orrery/sql/types/dialect.h"

namespace orrery::sql {

struct RoutineDescriptor;

StatusOr<PlProgram> ParseRoutineBody(const RoutineDescriptor& routine, Dialect dialect, PlBudget budget = nullptr);

}  // namespace orrery::sql
