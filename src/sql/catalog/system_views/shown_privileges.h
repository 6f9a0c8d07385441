// Privileges in the rows of the system catalogs.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

// An array of aclitems; NULL where nobody has changed the object's grants.
Datum GrantItems(const std::vector<Grant>& grants);
Datum GrantItems(const std::optional<Grants>& grants);
Datum RelationGrants(const Access& access, const Table& relation);
// Puts them into the column `acl` of rows that begin with the objects' OIDs.
void ShowBuiltInGrants(const CatalogView& view, BuiltInGrants::Kind kind, size_t acl, std::vector<Row>& rows);

// For whom information_schema has rows about a relation: its owner, and who has a privilege on it or a column.
enum class ShownFor : uint8_t { kOwner, kChanges, kAnyPrivilege };
bool IsShownTo(const CatalogView& view, const Table& relation, ShownFor rights);

std::span<const RowMaker> PrivilegeRowMakers();  // virtual_tables_privileges.cc

}  // namespace orrery::sql
