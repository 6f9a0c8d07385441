# Of SQL it needs the sessions' interface, memory accounts, and authentication.
orrery_library(cache
  DEPS base runtime observability kv_api kv_changes sql_types sql_parser sql_catalog sql_exec sql_pgwire
  LIBS absl::flat_hash_map absl::inlined_vector)
