// Changes of types that users make, as the binder hands them to the catalog. Plain data.
#pragma once

#include "orrery/sql/catalog/type_descriptor.h"
#include "orrery/sql/parser/parsed_types.h"

namespace orrery::sql {

struct TypeCommand {
  TypeStatementPtr statement;
  // What the binder has made of its types and expressions. CREATE: all but ids and schema. ALTER DOMAIN: `default_sql`,
  // or the one new check. Attributes: one for each command that names a type.
  TypeDescriptor made = {};
};

}  // namespace orrery::sql
