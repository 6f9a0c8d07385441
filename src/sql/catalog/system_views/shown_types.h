// Types as information_schema describes them. Pure functions.
#pragma once

#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/type.h"
#include "orrery/sql/types/type_precision.h"

namespace orrery::sql {

// data_type, and udt_schema with udt_name. Of a domain: those of the type directly below it.
struct ShownType {
  Datum name;
  Datum udt_schema;
  Datum udt_name;
  Precision precision;
};
ShownType ShowType(Type type);

// The btree operator class (pg_opclass.oid) that PostgreSQL uses by default for a type.
Oid OperatorClassOf(Oid type);

}  // namespace orrery::sql
