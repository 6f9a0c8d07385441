// The OIDs of the types of the extension isn, whose input depends on a setting of the session.
#pragma once

#include <cstddef>

#include "orrery/sql/types/type.h"

namespace orrery::sql {

// By the position in kIsnTypes. The next OID is that of the array.
constexpr Oid IsnTypeOid(size_t position) { return Oid(16000 + 2 * position); }
inline constexpr Oid kFirstIsnFunction = 16020;

// True for their arrays, too.
constexpr bool IsIsnType(Oid type) { return type >= IsnTypeOid(0) && type < kFirstIsnFunction; }

}  // namespace orrery::sql
