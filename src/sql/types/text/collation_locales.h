// ICU's locales, in the order of the OIDs of their collations, from kFirstIcuCollation on.
#pragma once

#include <span>
#include <string_view>

namespace orrery::sql {

std::span<const std::string_view> IcuLocales();

}  // namespace orrery::sql
