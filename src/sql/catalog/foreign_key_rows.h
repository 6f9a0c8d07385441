// What the system catalogs tell of foreign keys. Each function adds its rows to those of the relation that it names.
#pragma once

#include <string>
#include <vector>

#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

// "FOREIGN KEY (p) REFERENCES parents(id) ON DELETE CASCADE". `parent_name`: as regclass prints it.
std::string ForeignKeyDefinition(const Table& child, const Table& parent, const ForeignKeyDescriptor& key,
                                 std::string_view parent_name);

void AddForeignKeyConstraints(const CatalogView& view, std::vector<Row>& rows);       // pg_constraint
void AddForeignKeyTableConstraints(const CatalogView& view, std::vector<Row>& rows);  // table_constraints
void AddForeignKeyColumnUsage(const CatalogView& view, std::vector<Row>& rows);       // key_column_usage
void AddReferencedColumns(const CatalogView& view, std::vector<Row>& rows);           // constraint_column_usage
void AddReferencedTables(const CatalogView& view, std::vector<Row>& rows);            // constraint_table_usage
void ReferentialConstraints(const CatalogView& view, std::vector<Row>& rows);         // all of it

}  // namespace orrery::sql
