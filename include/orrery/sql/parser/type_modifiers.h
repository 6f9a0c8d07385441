// Special values of ParsedTypeName::modifiers. Constant.
#pragma once

#include <cstdint>
#include <limits>

namespace orrery::sql {

// A modifier that is no integer, as in geometry(Polygon). It is an error only once the type has been found.
inline constexpr int32_t kNonIntegerModifier = std::numeric_limits<int32_t>::min();

}  // namespace orrery::sql
