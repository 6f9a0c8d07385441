// The DDL and the definitions of statistics objects.
#pragma once

#include <functional>
#include <string>

#include "orrery/sql/catalog/access.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

Status RunStatisticsCommand(const DdlContext& ddl, const StatisticsCommand& command);
// Gives new ids and names to the objects that CREATE TABLE … LIKE has copied.
Status NameCopiedStatistics(const DdlContext& ddl, TableDescriptor& table);

// The object's own schema as long as that exists, and otherwise the table's.
const SchemaDescriptor* SchemaOfStatistics(const Access& access, const Table& table, const StatisticsObject& object);

// For pg_get_statisticsobjdef_columns() and pg_get_statisticsobjdef(). `show` renders a stored expression.
std::string StatisticsColumns(const Table& table, const StatisticsObject& object,
                              const std::function<std::string(const std::string&)>& show);
std::string StatisticsKindsClause(const StatisticsObject& object);

}  // namespace orrery::sql
