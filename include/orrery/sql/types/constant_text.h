// The text of a constant in a stored definition. Pure.
#pragma once

#include <string>

#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

// The output of the type, unless its input function would read that as another value. This is so for an `issn` with an
// issue number, which is therefore written with all 13 digits. Precondition: the value is not NULL.
std::string ConstantText(Oid type, const Datum& value, const FormatContext& context = {});

}  // namespace orrery::sql
