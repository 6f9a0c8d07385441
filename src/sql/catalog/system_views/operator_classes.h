// Finds the row of pg_opclass that describes a part of an index. Thread-safe.
#pragma once

#include <string_view>

#include "orrery/sql/types/oid.h"

namespace orrery::sql {

// `method` is the pg_am.oid of the index, and `stored_name` its IndexPart::operator_class. If pg_opclass lacks the
// class, returns the default B-tree class of the type.
Oid FindOperatorClass(Oid method, std::string_view stored_name, Oid type);

}  // namespace orrery::sql
