orrery_library(cold
  DEPS services backup sql_exec
  LIBS nlohmann_json::nlohmann_json crypto)
