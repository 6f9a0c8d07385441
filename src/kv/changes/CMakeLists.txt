orrery_library(kv_changes DEPS base runtime kv_api storage_engine storage_mvcc)
