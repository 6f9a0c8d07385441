// Numeric literals with underscores or in another base, such as 1_000.5 and 0xFFFF_FFFF. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace orrery::sql {

// Precondition of both: the scanner has accepted `literal`.
bool IsPlainDecimal(std::string_view literal);
// Returns nullopt if the type numeric cannot hold the value, or if MustStop() ends the conversion.
std::optional<std::string> AsPlainDecimal(std::string_view literal);

// The same for the input of a type, which may have spaces and a sign. Also returns nullopt if an underscore or a digit
// is misplaced. The caller still has to parse the result.
std::optional<std::string> InputAsPlainDecimal(std::string_view text);
// Whether PostgreSQL 17, which reads from the left, finds an overflow before the end of the digits.
bool OverflowsEarly(std::string_view text, uint64_t magnitude_max);

}  // namespace orrery::sql
