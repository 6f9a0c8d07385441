#pragma once

#include "sql/types/type_forms.h"

namespace orrery::sql {

// Of a range or a multirange type; null for others.
const TypeForms* FindRangeForms(Oid type);

// The forms lack these, because they need the type. Precondition: IsRangeOrMultirange(type).
StatusOr<Datum> ParseRangeValue(Oid type, std::string_view text, const FormatContext& context);
StatusOr<Datum> ReceiveRangeValue(Oid type, BinaryReader& in);
bool ReadRangeKey(Oid type, std::string_view& in, ordered::Direction direction, Datum& out);

}  // namespace orrery::sql
