#include "sql/binder/expr/missing_functions.h"

#include <algorithm>
#include <iterator>

namespace orrery::sql {

bool IsMissingFunction(std::string_view name) {
  static constexpr std::string_view kBeginnings[] = {
      "lo_import",     "lo_export", "pg_logical_", "pg_ls_", "pg_replication_", "pg_stat_get_", "pg_stat_reset",
      "pg_wal_replay", "ts_debug",  "ts_stat",     "xml",
  };
  static constexpr std::string_view kEnds[] = {"_to_xml", "_to_xml_and_xmlschema", "_to_xmlschema"};
  static constexpr std::string_view kNames[] = {
      "pg_backup_start", "pg_backup_stop",          "pg_read_binary_file",   "pg_read_file",
      "pg_stat_file",    "pg_log_standby_snapshot", "pg_split_walfile_name", "pg_sync_replication_slots",
  };
  return std::ranges::any_of(kBeginnings, [&](std::string_view begin) { return name.starts_with(begin); }) ||
         std::ranges::any_of(kEnds, [&](std::string_view end) { return name.ends_with(end); }) ||
         std::ranges::find(kNames, name) != std::end(kNames);
}

}  // namespace orrery::sql
