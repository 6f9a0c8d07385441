// The tables whose stored form depends on the attributes of a composite type.
#pragma once

#include <set>
#include <vector>

#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

// The composite types within the table's primary key and indexes.
std::set<Oid> CompositesInKeys(const TableDescriptor& table);

// The tables that have the type in a key. No other transaction can add one until this transaction ends.
StatusOr<std::vector<TablePtr>> TablesKeyedBy(const DdlContext& ddl, const TypeDescriptor& type);
// 0A000, for a change of the type that would invalidate the table's keys.
Status KeyUsesType(const Table& table, const TypeDescriptor& type);

// Fails if the type has typed tables: with 2BP01, or with 0A000 if the statement says CASCADE.
Status CheckHasNoTypedTable(const DdlContext& ddl, const TypeDescriptor& type, bool cascade);

}  // namespace orrery::sql
