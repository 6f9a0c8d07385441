// pg_table_size and its kind.
#pragma once

#include "sql/types/evaluators.h"

namespace orrery::sql {

void RegisterCatalogSizes(EvaluatorTable& table);

}  // namespace orrery::sql
