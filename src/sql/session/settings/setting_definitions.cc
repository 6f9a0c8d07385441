// The parameters this server knows: PostgreSQL's names, kinds and defaults (documentation, chapter 20).
// Those that steer PostgreSQL's own planner and processes are accepted and shown, and change nothing.
#include <algorithm>

#include "sql/session/settings/settings.h"

namespace orrery::sql {

namespace {

// tidy: long function: one table.
std::vector<SettingDefinition> OwnDefinitions() {
  using D = SettingDefinition;
  using K = D::Kind;
  constexpr auto kFixed = D::Access::kReadOnly;
  constexpr auto kUser = D::Access::kUser;
  return {
      {"server_version", K::kString, "15.20 (OrreryDB)", "Shows the server version.", kFixed, true},
      {"server_encoding", K::kString, "UTF8", "Shows the server (database) character set encoding.", kFixed, true},
      {"client_encoding", K::kString, "UTF8", "Sets the client's character set encoding.", kUser, true},
      {"application_name", K::kString, "", "Sets the application name to be reported in statistics and logs.", kUser,
       true},
      {"default_transaction_read_only", K::kBool, "off", "Sets the default read-only status of new transactions.",
       kUser, true},
      {"in_hot_standby", K::kBool, "off", "Shows whether hot standby is currently active.", kFixed, true},
      {"is_superuser", K::kBool, "on", "Shows whether the current user is a superuser.", kFixed, true},
      {"session_authorization", K::kString, "postgres", "Sets the session user name.", kUser, true},
      {"DateStyle", K::kString, "ISO, MDY", "Sets the display format for date and time values.", kUser, true},
      {"IntervalStyle", K::kEnum, "postgres", "Sets the display format for interval values.", kUser, true,
       "postgres|postgres_verbose|sql_standard|iso_8601"},
      {"TimeZone", K::kString, "UTC", "Sets the time zone for displaying and interpreting time stamps.", kUser, true},
      {"integer_datetimes", K::kBool, "on", "Shows whether datetimes are integer based.", kFixed, true},
      {"standard_conforming_strings", K::kBool, "on", "Causes '...' strings to treat backslashes literally.", kUser,
       true},
      {"server_version_num", K::kInt, "150020", "Shows the server version as an integer.", kFixed},
      {"search_path", K::kString, "\"$user\", public",
       "Sets the schema search order for names that are not schema-qualified."},
      {"role", K::kString, "none", "Sets the current role."},
      {"default_transaction_isolation", K::kEnum, "read committed",
       "Sets the transaction isolation level of each new transaction.", kUser, false,
       "serializable|repeatable read|read committed|read uncommitted"},
      {"default_transaction_deferrable", K::kBool, "off", "Sets the default deferrable status of new transactions."},
      {"transaction_isolation", K::kString, "read committed", "Sets the current transaction's isolation level."},
      {"transaction_read_only", K::kBool, "off", "Sets the current transaction's read-only status."},
      {"transaction_deferrable", K::kBool, "off", "Whether to defer a read-only serializable transaction."},
      {"statement_timeout", K::kDuration, "0", "Sets the maximum allowed duration of any statement.", kUser, false, "",
       0},
      {"transaction_timeout", K::kDuration, "0",
       "Sets the maximum allowed duration of any transaction within a session (not a prepared transaction).", kUser,
       false, "", 0},
      {"lock_timeout", K::kDuration, "0", "Sets the maximum allowed duration of any wait for a lock.", kUser, false, "",
       0},
      {"idle_in_transaction_session_timeout", K::kDuration, "0",
       "Sets the maximum allowed idle time between queries, when in a transaction.", kUser, false, "", 0},
      {"idle_session_timeout", K::kDuration, "0",
       "Sets the maximum allowed idle time between queries, when not in a transaction.", kUser, false, "", 0},
      // The defaults are Linux's own; 0 goes back to them.
      {"tcp_keepalives_idle", K::kInt, "7200", "Time between issuing TCP keepalives.", kUser, false, "", 0},
      {"tcp_keepalives_interval", K::kInt, "75", "Time between TCP keepalive retransmits.", kUser, false, "", 0},
      {"tcp_keepalives_count", K::kInt, "9", "Maximum number of TCP keepalive retransmits.", kUser, false, "", 0},
      {"tcp_user_timeout", K::kInt, "0", "TCP user timeout.", kUser, false, "", 0},
      {"client_min_messages", K::kEnum, "notice", "Sets the message levels that are sent to the client.", kUser, false,
       "debug5|debug4|debug3|debug2|debug1|log|notice|warning|error"},
      {"log_min_messages", K::kEnum, "warning", "Sets the message levels that are logged.", kUser, false,
       "debug5|debug4|debug3|debug2|debug1|info|notice|warning|error|log|fatal|panic"},
      {"extra_float_digits", K::kInt, "1", "Sets the number of digits displayed for floating-point values.", kUser,
       false, "", -15, 3},
      {"bytea_output", K::kEnum, "hex", "Sets the output format for bytea.", kUser, false, "escape|hex"},
      {"synchronous_commit", K::kEnum, "on", "Sets the current transaction's synchronization level.", kUser, false,
       "local|remote_write|remote_apply|on|off"},
      {"row_security", K::kBool, "on", "Enable row security."},
      {"check_function_bodies", K::kBool, "on", "Check routine bodies during CREATE FUNCTION."},
      {"default_with_oids", K::kBool, "off", "WITH OIDS is no longer supported; this can only be false."},
      {"escape_string_warning", K::kBool, "on", "Warn about backslash escapes in ordinary string literals."},
      {"array_nulls", K::kBool, "on", "Enable input of NULL elements in arrays."},
      {"xmloption", K::kEnum, "content", "Sets whether XML data is to be considered as documents or fragments.", kUser,
       false, "content|document"},
      {"session_replication_role", K::kEnum, "origin", "Sets the session's behavior for triggers and rewrite rules.",
       kUser, false, "origin|replica|local"},
      {"default_tablespace", K::kString, "", "Sets the default tablespace to create tables and indexes in."},
      {"default_table_access_method", K::kString, "heap", "Sets the default table access method for new tables."},
      {"default_text_search_config", K::kString, "pg_catalog.english", "Sets default text search configuration."},
      {"lc_collate", K::kString, "C.UTF-8", "Shows the collation order locale.", kFixed},
      {"lc_ctype", K::kString, "C.UTF-8", "Shows the character classification and case conversion locale.", kFixed},
      {"lc_messages", K::kString, "C", "Sets the language in which messages are displayed."},
      {"lc_monetary", K::kString, "C", "Sets the locale for formatting monetary amounts."},
      {"lc_numeric", K::kString, "C", "Sets the locale for formatting numbers."},
      {"lc_time", K::kString, "C", "Sets the locale for formatting date and time values."},
      {"max_identifier_length", K::kInt, "63", "Shows the maximum identifier length.", kFixed},
      {"max_index_keys", K::kInt, "32", "Shows the maximum number of index keys.", kFixed},
      {"wal_level", K::kString, "logical", "Shows that logical replication is available.", kFixed},
      {"max_replication_slots", K::kInt, "64", "Shows the maximum number of replication slots.", kFixed},
      {"max_wal_senders", K::kInt, "64", "Shows the maximum number of replication streams.", kFixed},
      {"data_directory_mode", K::kString, "0700", "Shows the mode that pg_recvlogical gives its files.", kFixed},
      {"block_size", K::kInt, "8192", "Shows the size of a disk block.", kFixed},
      {"max_prepared_transactions", K::kInt, "100", "Sets the maximum number of simultaneously prepared transactions.",
       kFixed},
      {"max_connections", K::kInt, "10000", "Sets the maximum number of concurrent connections.", kFixed},
      {"track_commit_timestamp", K::kBool, "off", "Shows whether the commit times of transactions are stored.", kFixed},
      {"autovacuum", K::kBool, "on", "Shows that tables are analyzed and old versions removed automatically.", kFixed},
      {"autovacuum_naptime", K::kInt, "1min", "Shows the time between two searches for tables to analyze.", kFixed,
       false, "", 1, 2147483, "s"},
      {"autovacuum_analyze_threshold", K::kInt, "500", "Shows the minimum number of changed rows before an analysis.",
       kFixed, false, "", 0},
      {"autovacuum_analyze_scale_factor", K::kReal, "0.1",
       "Shows the fraction of a table that changes before an analysis.", kFixed, false, "", 0, 100},
      {"autovacuum_vacuum_threshold", K::kInt, "50", "Shows PostgreSQL's default; has no effect on this server.",
       kFixed, false, "", 0},
      {"autovacuum_vacuum_scale_factor", K::kReal, "0.2", "Shows PostgreSQL's default; has no effect on this server.",
       kFixed, false, "", 0, 100},
      {"password_encryption", K::kEnum, "scram-sha-256", "Chooses the algorithm for encrypting passwords.", kUser,
       false, "scram-sha-256|md5"},
      {"ssl", K::kBool, "off", "Enables SSL connections.", kFixed},
      {"work_mem", K::kBytes, "4MB", "Sets the maximum memory to be used for query workspaces.", kUser, false, "", 64},
      {"maintenance_work_mem", K::kBytes, "64MB", "Sets the maximum memory to be used for maintenance operations.",
       kUser, false, "", 1024},
      {"effective_cache_size", K::kBytes, "4GB",
       "Sets the planner's assumption about the total size of the data caches.", kUser, false, "", 1},
      {"random_page_cost", K::kReal, "4",
       "Sets the planner's estimate of the cost of a nonsequentially fetched disk page."},
      {"seq_page_cost", K::kReal, "1", "Sets the planner's estimate of the cost of a sequentially fetched disk page."},
      {"default_statistics_target", K::kInt, "100", "Sets the default statistics target.", kUser, false, "", 1, 10000},
      {"jit", K::kBool, "off", "Allow JIT compilation."},
      {"geqo", K::kBool, "on", "Enables genetic query optimization."},
      {"enable_seqscan", K::kBool, "on", "Enables the planner's use of sequential-scan plans."},
      {"enable_indexscan", K::kBool, "on", "Enables the planner's use of index-scan plans."},
      {"enable_indexonlyscan", K::kBool, "on", "Enables the planner's use of index-only-scan plans."},
      {"enable_bitmapscan", K::kBool, "on", "Enables the planner's use of bitmap-scan plans."},
      {"enable_sort", K::kBool, "on", "Enables the planner's use of explicit sort steps."},
      {"enable_hashagg", K::kBool, "on", "Enables the planner's use of hashed aggregation plans."},
      {"enable_nestloop", K::kBool, "on", "Enables the planner's use of nested-loop join plans."},
      {"enable_mergejoin", K::kBool, "on", "Enables the planner's use of merge join plans."},
      {"enable_hashjoin", K::kBool, "on", "Enables the planner's use of hash join plans."},
      {"enable_incremental_sort", K::kBool, "on", "Lets the planner sort partly sorted rows in segments."},
      {"enable_memoize", K::kBool, "on", "Lets nested loops cache their inner rows."},
      {"join_collapse_limit", K::kInt, "8", "If 1, tables are joined in the written order.", kUser, false, "", 1,
       2147483647},
      {"enable_material", K::kBool, "on", "Enables the planner's use of materialization."},
      {"max_parallel_workers_per_gather", K::kInt, "2",
       "Sets the maximum number of parallel processes per executor node.", kUser, false, "", 0, 1024},
      {"plan_cache_mode", K::kEnum, "auto", "Controls the planner's selection of custom or generic plan.", kUser, false,
       "auto|force_generic_plan|force_custom_plan"},
      {"quote_all_identifiers", K::kBool, "off", "When generating SQL fragments, quote all identifiers."},
      {"log_statement", K::kEnum, "none", "Sets the type of statements logged.", kUser, false, "none|ddl|mod|all"},
      {"log_duration", K::kBool, "off", "Logs the duration of each completed SQL statement."},
      {"log_min_duration_statement", K::kInt, "-1",
       "Sets the minimum execution time above which all statements will be logged.", kUser, false, "", -1, 2147483647,
       "ms"},
      {"orrery.slow_statement_threshold", K::kInt, "500ms",
       "Sets the execution time above which statements appear in orrery.slow_statements.", kUser, false, "", -1,
       2147483647, "ms"},
      {"orrery.trace", K::kBool, "off", "Records the steps of each statement in orrery.traces."},
      {"orrery.sample_traces", K::kBool, "off", "Traces about one statement in a thousand."},
      {"orrery.checkpoint_rows", K::kInt, "100000", "Sets the rows between the checkpoints of a schema change.", kUser,
       false, "", 0},
      {"orrery.unused_index_age", K::kDuration, "1d", "Sets the uptime after which orrery.advice lists unused indexes.",
       kUser, false, "", 0},
      {"wal_sender_timeout", K::kDuration, "1min", "Sets how long a consumer of a stream may be silent.", kUser, false,
       "", 0},
      {"log_min_duration_sample", K::kInt, "-1",
       "Sets the minimum execution time above which a sample of statements will be logged.", kUser, false, "", -1,
       2147483647, "ms"},
      {"log_statement_sample_rate", K::kReal, "1",
       "Fraction of statements exceeding log_min_duration_sample to be logged.", kUser, false, "", 0, 1},
      {"log_parameter_max_length", K::kInt, "-1", "Sets the maximum length of parameter values that are logged.", kUser,
       false, "", -1, 1073741823, "B"},
      {"log_parameter_max_length_on_error", K::kInt, "0", "Sets the maximum length of parameter values in errors.",
       kUser, false, "", -1, 1073741823, "B"},
      {"track_activities", K::kBool, "on", "Collects information about executing commands."},
  };
}

std::vector<SettingDefinition> ExecutionDefinitions() {
  using K = SettingDefinition::Kind;
  constexpr auto kShown = SettingDefinition::Access::kReadOnly;
  constexpr auto kAnyone = SettingDefinition::Access::kUser;
  return {
      {"orrery.statement_memory", K::kBytes, "512MB", "Limits the memory of one statement.", kAnyone, false, "", 16384},
      {"orrery.max_staleness", K::kDuration, "0", "Reads from nearby replicas, at most this far in the past.", kAnyone,
       false, "", 0},
      {"orrery.exact_staleness", K::kDuration, "0", "Reads exactly this far in the past.", kAnyone, false, "", 0},
      {"orrery.read_after", K::kString, "", "Makes stale reads include the commits before this token."},
      {"orrery.read_token", K::kString, "", "Shows a token for the session's commits and stale reads.", kShown},
      {"orrery.read_timestamp", K::kString, "", "Shows the timestamp of the last stale read.", kShown},
      {"orrery.read_age", K::kString, "", "Shows the age of the last stale read.", kShown},
      {"orrery.replicas", K::kString, "3", "Shows the database's number of voting replicas.", kShown},
      {"orrery.regions", K::kString, "", "Shows where the database's voting replicas may be.", kShown},
      {"orrery.lease_region", K::kString, "", "Shows where the database's leaseholders should be.", kShown},
      {"orrery.non_voters", K::kString, "", "Shows where the database has non-voting replicas.", kShown},
      {"orrery.survive", K::kString, "", "Shows whether the database survives the loss of a zone or a region.", kShown},
      {"orrery.partition_regions", K::kString, "", "Shows the regions in which regional tables have partitions.",
       kShown},
      {"orrery.gateway_region", K::kString, "", "Shows the region of the node that serves the session.", kShown},
      {"orrery.distant_requests", K::kString, "", "Counts the session's requests to other regions.", kShown},
      {"orrery.memory_quota", K::kInt, "0", "Shows the memory that a role or database may use on each node.", kShown,
       false, "", 0, 2147483647, "MB"},
      {"orrery.temp_file_quota", K::kInt, "0", "Shows the temporary files that a role or database may have.", kShown,
       false, "", 0, 2147483647, "MB"},
      {"orrery.storage_quota", K::kInt, "0", "Shows the data that a role or database may store.", kShown, false, "", 0,
       2147483647, "MB"},
      {"orrery.weight", K::kInt, "100", "Shows the share of a role or database in a busy node.", kShown, false, "", 1,
       10000},
      {kDialectSetting, K::kEnum, "15", "Shows the release of PostgreSQL that the database behaves as.", kShown, false,
       "15|17"},
      {"orrery.redis_rows", K::kEnum, "auto", "Shows whether Redis keys name the rows of ordinary roles' schemas.",
       kShown, false, "auto|on|off"},
      {"orrery.certain_snapshots", K::kBool, "on", "Asks all nodes for their clocks before reads that cannot restart."},
      {"orrery.replay_transactions", K::kBool, "off", "Replays a transaction that conflicts, instead of failing it."},
      {"orrery.columnar", K::kBool, "on", "Lets large scans run in column batches at the leaseholders."},
      {"orrery.column_cache", K::kBool, "on", "Lets large scans use and fill the column cache and column files."},
      {"orrery.shuffle", K::kBool, "on", "Divides large joins, aggregates, sorts and windows among the nodes."},
      {"orrery.result_cache", K::kBool, "off", "Reuses the results of queries whose tables have not changed."},
      {"orrery.execution_seed", K::kInt, "0", "For tests: forces tiny batches, spills, files and shuffles.", kAnyone,
       false, "", 0},
      {"temp_file_limit", K::kInt, "-1", "Limits the size of a session's temporary files.", kAnyone, false, "", -1,
       2147483647, "kB"},
  };
}

}  // namespace

const std::vector<SettingDefinition>& SettingDefinitions() {
  static const auto* const kDefinitions = [] {
    auto* const all = new std::vector<SettingDefinition>(OwnDefinitions());
    for (const SettingDefinition& d : ExecutionDefinitions()) all->push_back(d);
    for (const SettingDefinition& d : InertSettingDefinitions()) all->push_back(d);
    for (const SettingDefinition& d : LaterSettingDefinitions()) all->push_back(d);
    for (SettingDefinition& d : *all)
      if (d.name == "lc_collate" || d.name == "lc_ctype" || d.name == "force_parallel_mode") d.only_in = Dialect::k15;
    std::sort(all->begin(), all->end(), [](const SettingDefinition& a, const SettingDefinition& b) {
      return ToLower(a.name) < ToLower(b.name);
    });
    return all;
  }();
  return *kDefinitions;
}

}  // namespace orrery::sql
