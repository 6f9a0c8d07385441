orrery_library(sql_session DEPS base runtime observability kv_client jobs sql_types sql_parser sql_catalog sql_binder sql_optimizer sql_exec
  LIBS absl::flat_hash_map absl::inlined_vector)
