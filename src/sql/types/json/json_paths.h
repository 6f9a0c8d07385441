// What operators that go along a path through JSON share. Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "orrery/sql/types/jsonb.h"

namespace orrery::sql {

// A step of a path as the index of an array, read as C's strtol does; nullopt if it is none.
std::optional<int32_t> JsonIndexOf(std::string_view text);
// Where an index leads in an array of `count` elements; a negative one counts from the end.
std::optional<size_t> JsonPosition(int64_t index, size_t count);
// @>
bool JsonContains(const Jsonb& value, const Jsonb& part);

}  // namespace orrery::sql
