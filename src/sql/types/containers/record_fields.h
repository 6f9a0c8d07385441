// The fields of a row value, for the files of this folder that take rows apart.
#pragma once

#include <compare>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/alike.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/oid.h"
#include "orrery/sql/types/record.h"

namespace orrery::sql {

// As a value of `type` has them: without the fields that were dropped from it, with NULL in those that came later.
std::vector<RowField> FieldsOf(Oid type, const Datum& record);
// CompareAlike of rows.
StatusOr<std::strong_ordering> CompareAlikeRecords(const Datum& a, const Datum& b, Comparison by);
// CastPath::Method::kRecord.
Status CastFields(EvalContext& context, const CastPath& path, const Datum& record, Datum* out);
// Whether FieldsOf can read it, and those who look into its fields.
bool IsWellFormedRecord(std::string_view packed);

}  // namespace orrery::sql
