find_library(LZ4_LIBRARY lz4 REQUIRED)
orrery_library(kv_replica DEPS base runtime raft storage_engine storage_mvcc kv_api kv_hlc kv_concurrency kv_txn
  kv_changes LIBS ${LZ4_LIBRARY})
