// Code points of the bytes 128 … 255 in single-byte character sets.
#pragma once

#include <cstdint>

#include "orrery/sql/types/encoding.h"

namespace orrery::sql {

// 128 code points, 0 where the set has no character; null if the encoding is not a single-byte one.
const uint16_t* UpperHalf(Encoding encoding);

}  // namespace orrery::sql
