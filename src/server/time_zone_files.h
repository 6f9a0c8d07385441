// Where the rules of time zones are read from.
#pragma once

#include <cstdlib>
#include <string>
#include <string_view>

namespace orrery::server {

// As in the C library, TZDIR overrides the system's directory. The tarball sets it to its own.
inline std::string TimeZoneFile(std::string_view name) {
  const char* const directory = std::getenv("TZDIR");
  return std::string(directory != nullptr && *directory != '\0' ? directory : "/usr/share/zoneinfo")
      .append("/")
      .append(name);
}

}  // namespace orrery::server
