orrery_library(jobs DEPS base runtime kv_api kv_client)
