# Plans are data: of the optimizer it needs the headers only.
orrery_library(sql_exec DEPS base runtime observability kv_api kv_client sql_types sql_catalog sql_binder
  LIBS absl::flat_hash_map absl::flat_hash_set absl::inlined_vector OpenSSL::Crypto)
