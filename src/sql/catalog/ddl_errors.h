// Errors and notices that several kinds of schema change report, in PostgreSQL's words. Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/ddl/sequence_ddl.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

Status NoSuchTable(const TableName& name);
Status NoSuchSchema(std::string_view name);
Status NoSuchDatabase(std::string_view name);
Status NameIsTaken(std::string_view name);
// The error for a table command on a system catalog, a sequence or a view.
Status SystemCatalog(const Table& table);
// "Use DROP VIEW to remove a view."
std::string HintToDrop(const Table& relation);
// The notice of IF EXISTS or IF NOT EXISTS.
DdlNotice Skipping(std::string_view sqlstate, const std::string& message);

// "constraint c_p_fkey on table c" depends on "table p".
struct Dependent {
  std::string object;
  std::string on;
};
inline constexpr std::string_view kManyObjects = "desired object(s)";
// The error of RESTRICT, 2BP01, for `object`: "column a of table t", or kManyObjects.
Status StillNeeded(std::string_view object, const std::vector<Dependent>& dependents);
// Adds the notice of CASCADE.
void NoteCascade(const std::vector<Dependent>& dependents, DdlResult& result);
Status DatabaseExists(std::string_view name);
Status RoleWasDropped(uint32_t role);

}  // namespace orrery::sql
