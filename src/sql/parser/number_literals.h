// Numeric literals with underscores or in another base, such as 1_000.5 and 0xFFFF_FFFF. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace orrery::sql {

// Precondition of both: the scanner has accepted `literal`.
bool IsPlainDecimal(std::string_view literal);
// Returns nullopt if the type numeric cannot hold the value, or if MustStop() ends the conversion.
std::optional<std::string> AsPlainDecimal(std::string_view literal);

}  // namespace orrery::sql
