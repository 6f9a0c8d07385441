// Square roots, logarithms and exponentials of numerics with few digits, which nearly all have: in fixed-point numbers
// of 128 bits. Each gives none where these are not enough to be sure of the last digit.
#pragma once

#include <optional>

#include "orrery/sql/types/numeric.h"

namespace orrery::sql {

// Rounded to `scale` digits after the point. Preconditions: a > 0, finite.
std::optional<Numeric> FixedSqrt(const Numeric& a, int scale);
std::optional<Numeric> FixedLn(const Numeric& a, int scale);
// Of any finite number.
std::optional<Numeric> FixedExp(const Numeric& x, int scale);

}  // namespace orrery::sql
