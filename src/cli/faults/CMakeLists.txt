orrery_library(cli_faults DEPS checker workload runtime_threads server storage_engine kv_api cli_configuration
  LIBS nlohmann_json::nlohmann_json absl::strings absl::str_format)
target_include_directories(orrery_cli_faults SYSTEM PRIVATE ${PostgreSQL_INCLUDE_DIRS})  # late_libpq.h
