# Of SQL it needs sessions, memory accounts, and authentication.
orrery_library(cache
  DEPS base runtime observability kv_api kv_changes kv_client sql_types sql_parser sql_catalog sql_exec sql_pgwire
    sql_session
  LIBS absl::flat_hash_map absl::inlined_vector crypto liblua5.1-bitop.a liblua5.1-c++.a)
