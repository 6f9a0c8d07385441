// ALTER TABLE in a hierarchy: what a child may not change by itself, and how changes of columns reach the descendants.
// They maintain that a child has all columns of its parents, with the same names and types.
#pragma once

#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

Status CheckAlterInHierarchy(const DdlContext& ddl, const TablePtr& table, const AlterTableCommand& command);
// Call after the command has changed the table itself, which was `before`.
Status AlterDescendants(const DdlContext& ddl, const TablePtr& before, const AlterTableCommand& command);
// The descendants in which the column is renamed too, or an error if it must keep its name.
StatusOr<std::vector<TablePtr>> RenamedDescendants(const DdlContext& ddl, const TablePtr& table,
                                                   const RenameCommand& command);

}  // namespace orrery::sql
