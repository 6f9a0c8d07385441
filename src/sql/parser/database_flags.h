// Test frameworks change two flags of a database by an UPDATE of pg_database, which predates the options of
// ALTER DATABASE. Pure functions.
#pragma once

#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

// Turns `UPDATE pg_database SET flag = constant WHERE datname = constant` into an AlterDatabase with the command
// "UPDATE". Any other statement is returned unchanged.
ParsedNode AlterDatabaseOr(ParsedNode statement);

}  // namespace orrery::sql
