# Of the optimizer it needs the plans and the pruning of partitions.
find_library(LZ4_LIBRARY lz4 REQUIRED)
orrery_library(sql_exec DEPS base runtime observability kv_api kv_client sql_types sql_catalog sql_binder sql_optimizer
  LIBS absl::flat_hash_map absl::flat_hash_set absl::inlined_vector OpenSSL::Crypto ${LZ4_LIBRARY})
