orrery_library(kv_placement DEPS runtime kv_api kv_cluster)
