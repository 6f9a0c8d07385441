orrery_library(server_backups
  DEPS base runtime observability kv_api kv_client jobs backup sql_catalog
  LIBS nlohmann_json::nlohmann_json)
