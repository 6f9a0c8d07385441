// EXPLAIN ALTER TABLE and EXPLAIN CREATE INDEX, which PostgreSQL's grammar lacks. Pure.
#pragma once

#include <string>
#include <vector>

#include "orrery/base/status_or.h"

namespace orrery::sql {

// Replaces each such EXPLAIN with blanks, which keeps positions, and returns their offsets. 0A000 if it has options.
StatusOr<std::vector<size_t>> HideExplainOfDdl(std::string& query);

}  // namespace orrery::sql
