// What information_schema shows of a type and its modifier. Pure functions.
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

}  // namespace orrery::sql
