// Typed tables, whose columns are the attributes of a composite type.
#pragma once

#include "orrery/sql/binder/binder.h"

namespace orrery::sql {

class BindContext;

// CREATE TABLE … OF: adds the type's columns to the table, and checks the column options of the statement.
Status DefineTypedTable(BindContext& context, const ParsedCreateTable& create, TableDescriptor& table);
// ALTER TABLE … OF and NOT OF. Returns the table's new type, or 0.
StatusOr<Oid> BindTableType(BindContext& context, const ParsedAlterTable::Command& command, const Table& table);
// 42809 if the command would make a typed table differ from its type.
Status CheckKeepsTableType(const ParsedAlterTable::Command& command, const Table& table);

}  // namespace orrery::sql
