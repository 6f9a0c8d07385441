// Unicode's normalization form KC, by the tables of PostgreSQL 15. Pure function.
#pragma once

#include <string>
#include <string_view>

namespace orrery::sql {

std::u32string CompatibilityForm(std::u32string_view text);

}  // namespace orrery::sql
