// A place chosen at random among texts in order: for picking a key or member without reading all. Pure function.
#pragma once

#include <string>
#include <string_view>

#include "orrery/runtime/random.h"

namespace orrery::cache {

// Some text that mostly lies between the two, which are in order.
std::string RandomBetween(runtime::Random& random, std::string_view first, std::string_view last);

}  // namespace orrery::cache
