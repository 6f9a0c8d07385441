// Null tests in the SQL that the server generates to check constraints. Pure.
#pragma once

#include <string>

#include "orrery/sql/types/type.h"

namespace orrery::sql {

// An operand for IS [NOT] NULL that tests the value itself. On a composite value, that would test the fields.
inline std::string NullTestOperand(const std::string& sql, Oid type) {
  return RepresentedAs(type) == oid::kRecord ? "NULLIF(pg_catalog.num_nulls(" + sql + "), 1)" : sql;
}

}  // namespace orrery::sql
