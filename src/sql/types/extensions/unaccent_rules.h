// What unaccent() puts in the place of characters. Constant data.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace orrery::sql {

struct UnaccentRule {
  char32_t character;
  std::string_view text;
};
std::span<const UnaccentRule> UnaccentRules();  // by character
std::string WithoutAccents(std::string_view text);

}  // namespace orrery::sql
