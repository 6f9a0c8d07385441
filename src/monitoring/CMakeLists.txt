orrery_library(monitoring
  DEPS observability kv_store kv_cluster sql_session
  LIBS nlohmann_json::nlohmann_json)
