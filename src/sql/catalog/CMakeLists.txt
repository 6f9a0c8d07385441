orrery_library(sql_catalog DEPS base runtime kv_api kv_client sql_types sql_parser
  LIBS absl::flat_hash_map absl::inlined_vector absl::strings)
