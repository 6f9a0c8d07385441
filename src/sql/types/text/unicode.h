// Case and kind of characters, as the locale C.UTF-8 has them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace orrery::sql {

uint32_t ToUpper(uint32_t code_point);
uint32_t ToLower(uint32_t code_point);
bool IsAlphanumeric(uint32_t code_point);

std::string ToUpperText(std::string_view text);
std::string ToLowerText(std::string_view text);
// The first letter of each word in upper, the others in lower case.
std::string ToInitcapText(std::string_view text);

}  // namespace orrery::sql
