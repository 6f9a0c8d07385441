# Of the optimizer it needs the plans and the pruning of partitions.
orrery_library(sql_exec DEPS base runtime observability kv_api kv_client sql_types sql_catalog sql_binder sql_optimizer
  LIBS absl::flat_hash_map absl::flat_hash_set absl::inlined_vector OpenSSL::Crypto)
