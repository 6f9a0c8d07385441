// Parts of the SQL that the server generates to check constraints and to read tables. Pure.
#pragma once

#include <string>

#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/types/type.h"

namespace orrery::sql {

// Refers to the table by ID, for BinderOptions::names_tables_by_id. A name could mean another table by the time it is
// bound, because no table lock prevents the renaming of a schema.
inline std::string SqlOfTable(const Table& table) {
  return "\"" + std::string(kRelationsById) + "\".\"" + ToString(table.id()) + "\"";
}

// The rows that a foreign key or a bound covers: those of partitions, but not those of inheritance children.
inline std::string SqlOfOwnRows(const Table& table) {
  return (table.descriptor.is_partitioned() ? "" : "ONLY ") + SqlOfTable(table);
}

// An operand for IS [NOT] NULL that tests the value itself. On a composite value, that would test the fields.
inline std::string NullTestOperand(const std::string& sql, Oid type) {
  return RepresentedAs(type) == oid::kRecord ? "NULLIF(pg_catalog.num_nulls(" + sql + "), 1)" : sql;
}

}  // namespace orrery::sql
