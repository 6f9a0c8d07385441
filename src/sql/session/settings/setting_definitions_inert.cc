// Parameters of PostgreSQL that steer parts which this server does not have. Clients set them as they connect or
// restore a dump, so they are checked and shown like the others.
#include <algorithm>
#include <iterator>
#include <limits>

#include "sql/session/settings/settings.h"

namespace orrery::sql {

namespace {

using K = SettingDefinition::Kind;
constexpr double kUnbounded = std::numeric_limits<double>::max();

struct InertSetting {
  std::string_view name;
  K kind;
  std::string_view default_value;  // as SHOW prints it
  std::string_view choices = {};
  double min = 0;
  double max = 0;
  std::string_view unit = {};
};

constexpr InertSetting kRows[] = {
    {"allow_system_table_mods", K::kBool, "off"},
    {"backend_flush_after", K::kInt, "0", "", 0, 256, "8kB"},
    {"backslash_quote", K::kEnum, "safe_encoding", "safe_encoding|on|off"},
    {"client_connection_check_interval", K::kInt, "0", "", 0, 2147483647, "ms"},
    {"commit_delay", K::kInt, "0", "", 0, 100000},
    {"commit_siblings", K::kInt, "5", "", 0, 1000},
    {"compute_query_id", K::kEnum, "auto", "auto|regress|on|off"},
    {"constraint_exclusion", K::kEnum, "partition", "partition|on|off"},
    {"cpu_index_tuple_cost", K::kReal, "0.005", "", 0, kUnbounded},
    {"cpu_operator_cost", K::kReal, "0.0025", "", 0, kUnbounded},
    {"cpu_tuple_cost", K::kReal, "0.01", "", 0, kUnbounded},
    {"cursor_tuple_fraction", K::kReal, "0.1", "", 0, 1},
    {"deadlock_timeout", K::kInt, "1s", "", 1, 2147483647, "ms"},
    {"debug_pretty_print", K::kBool, "on"},
    {"debug_print_parse", K::kBool, "off"},
    {"debug_print_plan", K::kBool, "off"},
    {"debug_print_rewritten", K::kBool, "off"},
    {"dynamic_library_path", K::kString, "$libdir"},
    {"default_toast_compression", K::kEnum, "pglz", "pglz|lz4"},
    {"effective_io_concurrency", K::kInt, "1", "", 0, 1000},
    {"enable_async_append", K::kBool, "on"},
    {"enable_gathermerge", K::kBool, "on"},
    {"enable_parallel_append", K::kBool, "on"},
    {"enable_parallel_hash", K::kBool, "on"},
    {"enable_partition_pruning", K::kBool, "on"},
    {"enable_partitionwise_aggregate", K::kBool, "off"},
    {"enable_partitionwise_join", K::kBool, "off"},
    {"enable_tidscan", K::kBool, "on"},
    {"force_parallel_mode", K::kEnum, "off", "off|on|regress"},
    {"from_collapse_limit", K::kInt, "8", "", 1, 2147483647},
    {"geqo_effort", K::kInt, "5", "", 1, 10},
    {"geqo_generations", K::kInt, "0", "", 0, 2147483647},
    {"geqo_pool_size", K::kInt, "0", "", 0, 2147483647},
    {"geqo_seed", K::kReal, "0", "", 0, 1},
    {"geqo_selection_bias", K::kReal, "2", "", 1.5, 2},
    {"geqo_threshold", K::kInt, "12", "", 2, 2147483647},
    {"gin_fuzzy_search_limit", K::kInt, "0", "", 0, 2147483647},
    {"gin_pending_list_limit", K::kInt, "4MB", "", 64, 2147483647, "kB"},
    {"hash_mem_multiplier", K::kReal, "2", "", 1, 1000},
    {"jit_above_cost", K::kReal, "100000", "", -1, kUnbounded},
    {"jit_dump_bitcode", K::kBool, "off"},
    {"jit_expressions", K::kBool, "on"},
    {"jit_inline_above_cost", K::kReal, "500000", "", -1, kUnbounded},
    {"jit_optimize_above_cost", K::kReal, "500000", "", -1, kUnbounded},
    {"jit_tuple_deforming", K::kBool, "on"},
    {"lo_compat_privileges", K::kBool, "off"},
    {"local_preload_libraries", K::kString, ""},
    {"log_error_verbosity", K::kEnum, "default", "terse|default|verbose"},
    {"log_executor_stats", K::kBool, "off"},
    {"log_lock_waits", K::kBool, "off"},
    {"log_min_error_statement", K::kEnum, "error",
     "debug5|debug4|debug3|debug2|debug1|info|notice|warning|error|log|fatal|panic"},
    {"log_parser_stats", K::kBool, "off"},
    {"log_planner_stats", K::kBool, "off"},
    {"log_replication_commands", K::kBool, "off"},
    {"log_statement_stats", K::kBool, "off"},
    {"log_temp_files", K::kInt, "-1", "", -1, 2147483647, "kB"},
    {"log_transaction_sample_rate", K::kReal, "0", "", 0, 1},
    {"logical_decoding_work_mem", K::kInt, "64MB", "", 64, 2147483647, "kB"},
    {"maintenance_io_concurrency", K::kInt, "10", "", 0, 1000},
    {"max_parallel_maintenance_workers", K::kInt, "2", "", 0, 1024},
    {"max_parallel_workers", K::kInt, "8", "", 0, 1024},
    {"min_parallel_index_scan_size", K::kInt, "512kB", "", 0, 715827882, "8kB"},
    {"min_parallel_table_scan_size", K::kInt, "8MB", "", 0, 715827882, "8kB"},
    {"parallel_leader_participation", K::kBool, "on"},
    {"parallel_setup_cost", K::kReal, "1000", "", 0, kUnbounded},
    {"parallel_tuple_cost", K::kReal, "0.1", "", 0, kUnbounded},
    {"recursive_worktable_factor", K::kReal, "10", "", 0.001, 1000000},
    {"session_preload_libraries", K::kString, ""},
    {"stats_fetch_consistency", K::kEnum, "cache", "none|cache|snapshot"},
    {"synchronize_seqscans", K::kBool, "on"},
    {"temp_buffers", K::kInt, "8MB", "", 100, 1073741823, "8kB"},
    {"temp_tablespaces", K::kString, ""},
    {"trace_notify", K::kBool, "off"},
    {"trace_sort", K::kBool, "off"},
    {"track_counts", K::kBool, "on"},
    {"track_functions", K::kEnum, "none", "none|pl|all"},
    {"track_io_timing", K::kBool, "off"},
    {"track_wal_io_timing", K::kBool, "off"},
    {"transform_null_equals", K::kBool, "off"},
    {"update_process_title", K::kBool, "on"},
    {"vacuum_cost_delay", K::kReal, "0", "", 0, 100, "ms"},
    {"vacuum_cost_limit", K::kInt, "200", "", 1, 10000},
    {"vacuum_cost_page_dirty", K::kInt, "20", "", 0, 10000},
    {"vacuum_cost_page_hit", K::kInt, "1", "", 0, 10000},
    {"vacuum_cost_page_miss", K::kInt, "2", "", 0, 10000},
    {"vacuum_failsafe_age", K::kInt, "1600000000", "", 0, 2100000000},
    {"vacuum_freeze_min_age", K::kInt, "50000000", "", 0, 1000000000},
    {"vacuum_freeze_table_age", K::kInt, "150000000", "", 0, 2000000000},
    {"vacuum_multixact_failsafe_age", K::kInt, "1600000000", "", 0, 2100000000},
    {"vacuum_multixact_freeze_min_age", K::kInt, "5000000", "", 0, 1000000000},
    {"vacuum_multixact_freeze_table_age", K::kInt, "150000000", "", 0, 2000000000},
    {"wal_compression", K::kEnum, "off", "pglz|lz4|zstd|on|off"},
    {"wal_skip_threshold", K::kInt, "2MB", "", 0, 2147483647, "kB"},
    {"xmlbinary", K::kEnum, "base64", "base64|hex"},
};

}  // namespace

bool IsIgnoredSetting(std::string_view name, std::string_view value) {
  // With any value but the default.
  static constexpr std::string_view kVisible[] = {
      "allow_system_table_mods",
      "client_connection_check_interval",
      "deadlock_timeout",
      "debug_print_parse",
      "debug_print_plan",
      "debug_print_rewritten",
      "dynamic_library_path",
      "gin_fuzzy_search_limit",
      "jit_dump_bitcode",
      "lo_compat_privileges",
      "local_preload_libraries",
      "log_error_verbosity",
      "log_executor_stats",
      "log_lock_waits",
      "log_min_error_statement",
      "log_min_messages",
      "log_parser_stats",
      "log_planner_stats",
      "log_replication_commands",
      "log_statement_stats",
      "log_temp_files",
      "log_transaction_sample_rate",
      "password_encryption",
      "session_preload_libraries",
      "trace_notify",
      "trace_sort",
      "track_counts",
      "track_functions",
      "track_io_timing",
      "track_wal_io_timing",
  };
  const bool is_plain_locale = value.empty() || value == "C" || value == "POSIX" || value.starts_with("C.");
  if (name == "lc_messages") return !is_plain_locale && !value.starts_with("en");
  if (name == "lc_monetary" || name == "lc_numeric" || name == "lc_time") return !is_plain_locale;
  if (name == "compute_query_id") return value != "auto" && value != "off";
  if (name == "temp_tablespaces") return !value.empty() && value != "pg_default" && value != "\"\"";
  if (std::ranges::find(kVisible, name) == std::end(kVisible)) return false;
  const auto definition = std::ranges::find(SettingDefinitions(), name, &SettingDefinition::name);
  return definition != SettingDefinitions().end() && value != definition->default_value;
}

std::vector<SettingDefinition> InertSettingDefinitions() {
  std::vector<SettingDefinition> definitions;
  for (const InertSetting& row : kRows) {
    definitions.push_back({.name = row.name,
                           .kind = row.kind,
                           .default_value = row.default_value,
                           .description = "Accepted for PostgreSQL's clients; has no effect on this server.",
                           .choices = row.choices,
                           .min = row.min,
                           .max = row.max,
                           .unit = row.unit});
  }
  return definitions;
}

}  // namespace orrery::sql
