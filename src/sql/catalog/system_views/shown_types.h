// Types as information_schema describes them. Pure functions.
#pragma once

#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/type.h"

namespace orrery::sql {

// character_maximum_length … datetime_precision: what the type's modifier says.
struct Precision {
  Datum characters, octets, digits, radix, scale, datetime;
};
Precision PrecisionOf(Type type);
// interval_type: "DAY TO SECOND(3)"; NULL for other types, and for an interval without fields.
Datum IntervalFieldsOf(Type type);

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
