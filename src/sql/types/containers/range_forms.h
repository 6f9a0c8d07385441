#pragma once

#include "sql/types/type_forms.h"

namespace orrery::sql {

// Of a range or a multirange type; null for others.
const TypeForms* FindRangeForms(Oid type);

}  // namespace orrery::sql
