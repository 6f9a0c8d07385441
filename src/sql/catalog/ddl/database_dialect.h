// Chooses the dialect of a new database, and switches that of an existing one (docs/design/databases.md).
#pragma once

#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

// The option of CREATE DATABASE.
inline constexpr std::string_view kDialectOption = "postgres_version";

// Sets the dialect of `database`, which is to be a copy of `from`. Only the copy of a template without definitions can
// have another dialect than the template.
Status ChooseDialect(const DdlContext& ddl, const Access& access, const std::vector<ParsedOption>& options,
                     const DatabaseDescriptor& from, DatabaseDescriptor& database);

// Sets the dialect of the initial databases, in a new cluster.
Status SetInitialDialect(const DdlContext& ddl, Dialect dialect);

// Precedes the change of the setting. 55000 if a stored definition would change its meaning. A grant of all privileges
// on a table remains one, so it gains or loses MAINTAIN.
Status PrepareDialectSwitch(const DdlContext& ddl, const DatabaseDescriptor& database, Dialect to);

}  // namespace orrery::sql
