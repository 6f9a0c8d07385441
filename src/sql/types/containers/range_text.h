// Ranges and multiranges from their text form.
#pragma once

#include <string_view>

#include "sql/types/containers/range.h"

namespace orrery::sql {

// 22P02 with what is malformed, or what MakeRange and the element type say.
StatusOr<RangeList> ParseRangeText(const RangeType& type, std::string_view text, const FormatContext& context);
StatusOr<RangeList> ParseMultirangeText(const RangeType& type, std::string_view text, const FormatContext& context);

}  // namespace orrery::sql
