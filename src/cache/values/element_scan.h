// HSCAN, SSCAN and ZSCAN of a namespace: over the elements of one key, in the order of their names. One request.
#pragma once

#include "cache/values/collections.h"

namespace orrery::cache {

// The cursor is the third word, options follow.
Status ScanElements(Call& call, const Target& target, std::string_view type);

}  // namespace orrery::cache
