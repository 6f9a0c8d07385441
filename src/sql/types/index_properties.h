// pg_index_has_property and pg_index_column_has_property.
#pragma once

#include "sql/types/evaluators.h"

namespace orrery::sql {

void RegisterIndexProperties(EvaluatorTable& table);

}  // namespace orrery::sql
