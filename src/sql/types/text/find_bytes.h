// Substring search in linear time. That of std::string_view is quadratic for repetitive text.
#pragma once

#include <cstring>
#include <string_view>

namespace orrery::sql {

inline size_t FindBytes(std::string_view text, std::string_view part) {
  constexpr size_t kShortPartBytes = 8;
  if (part.size() <= kShortPartBytes || text.empty()) return text.find(part);
  const void* const found = memmem(text.data(), text.size(), part.data(), part.size());
  return found == nullptr ? std::string_view::npos : size_t(static_cast<const char*>(found) - text.data());
}

}  // namespace orrery::sql
