orrery_library(backup_jobs
  DEPS services backup
  LIBS nlohmann_json::nlohmann_json)
