// The parameters that a superuser stores with a role or a database, and that no session can change. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace orrery::sql {

inline constexpr std::string_view kMemoryQuota = "orrery.memory_quota";
inline constexpr std::string_view kTempFileQuota = "orrery.temp_file_quota";
inline constexpr std::string_view kStorageQuota = "orrery.storage_quota";
inline constexpr std::string_view kTeamWeight = "orrery.weight";
inline constexpr std::string_view kRedisRows = "orrery.redis_rows";

// `name` is in lower case.
inline bool IsTeamSetting(std::string_view name) {
  return name == kMemoryQuota || name == kTempFileQuota || name == kStorageQuota || name == kTeamWeight ||
         name == kRedisRows;
}

// `settings` have the form "name=value".
inline std::optional<std::string_view> FindStoredSetting(std::span<const std::string> settings, std::string_view name) {
  for (const std::string_view setting : settings) {
    if (setting.starts_with(name) && setting.substr(name.size()).starts_with('='))
      return setting.substr(name.size() + 1);
  }
  return std::nullopt;
}

}  // namespace orrery::sql
