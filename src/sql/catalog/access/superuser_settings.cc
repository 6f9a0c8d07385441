#include "orrery/sql/catalog/superuser_settings.h"

#include <algorithm>
#include <iterator>

#include "orrery/sql/catalog/team_settings.h"

namespace orrery::sql {

bool IsSuperuserSetting(std::string_view name) {
  static constexpr std::string_view kNames[] = {
      "allow_system_table_mods",
      "commit_delay",
      "compute_query_id",
      "deadlock_timeout",
      "dynamic_library_path",
      "event_triggers",
      "jit_dump_bitcode",
      "lc_messages",
      "lo_compat_privileges",
      "log_duration",
      "log_error_verbosity",
      "log_executor_stats",
      "log_lock_waits",
      "log_min_duration_sample",
      "log_min_duration_statement",
      "log_min_error_statement",
      "log_min_messages",
      "log_parameter_max_length",
      "log_parser_stats",
      "log_planner_stats",
      "log_replication_commands",
      "log_statement",
      "log_statement_sample_rate",
      "log_statement_stats",
      "log_temp_files",
      "log_transaction_sample_rate",
      "orrery.tables_without_triggers",
      "session_preload_libraries",
      "session_replication_role",
      "temp_file_limit",
      "track_activities",
      "track_counts",
      "track_functions",
      "track_io_timing",
      "track_wal_io_timing",
      "update_process_title",
      "wal_compression",
  };
  // The nodes act on what dbctl records about a migration.
  return name.starts_with("dbctl.") || IsTeamSetting(name) || std::ranges::find(kNames, name) != std::end(kNames);
}

}  // namespace orrery::sql
