orrery_library(feeds
  DEPS services sql_exec cache
  LIBS nlohmann_json::nlohmann_json)
