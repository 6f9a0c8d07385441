// The parameters that PostgreSQL 16 and 17 added, as far as a session can set them or clients read them.
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "sql/session/settings/settings.h"

namespace orrery::sql {

std::vector<SettingDefinition> LaterSettingDefinitions() {
  using K = SettingDefinition::Kind;
  constexpr auto kFixed = SettingDefinition::Access::kReadOnly;
  constexpr auto kUser = SettingDefinition::Access::kUser;
  constexpr std::string_view kInert = "Accepted for PostgreSQL's clients; has no effect on this server.";
  std::vector<SettingDefinition> all = {
      {"createrole_self_grant", K::kString, "", "Sets the options with which a role is granted to its creator."},
      {"event_triggers", K::kBool, "on", "Lets event triggers fire."},
      {"scram_iterations", K::kInt, "4096", "Shows the iteration count of new password verifiers.", kFixed, true},
      {"reserved_connections", K::kInt, "0", "Shows the connections for pg_use_reserved_connections.", kFixed},
      {"allow_alter_system", K::kBool, "off", "Shows whether ALTER SYSTEM is allowed.", kFixed},
      {"debug_parallel_query", K::kEnum, "off", kInert, kUser, false, "off|on|regress"},
      {"debug_logical_replication_streaming", K::kEnum, "buffered", kInert, kUser, false, "buffered|immediate"},
      {"enable_group_by_reordering", K::kBool, "on", kInert},
      {"enable_presorted_aggregate", K::kBool, "on", kInert},
      {"icu_validation_level", K::kEnum, "warning", kInert, kUser, false,
       "disabled|debug5|debug4|debug3|debug2|debug1|log|notice|warning|error"},
      {"io_combine_limit", K::kInt, "128kB", kInert, kUser, false, "", 1, 32, "8kB"},
      {"vacuum_buffer_usage_limit", K::kInt, "2MB", kInert, kUser, false, "", 0, 16777216, "kB"},
  };
  for (SettingDefinition& definition : all) definition.only_in = Dialect::k17;
  return all;
}

std::optional<MembershipOptions> ReadSelfGrant(std::string_view value) {
  MembershipOptions options;
  for (const absl::string_view item : absl::StrSplit(std::string(value), ',', absl::SkipWhitespace())) {
    const std::string word = absl::AsciiStrToLower(absl::StripAsciiWhitespace(item));
    if (word != "set" && word != "inherit") return std::nullopt;
    (word == "set" ? options.set : options.inherit) = true;
  }
  return options;
}

}  // namespace orrery::sql
