orrery_library(cli_table_file DEPS base LIBS nlohmann_json::nlohmann_json EXPAT::EXPAT PkgConfig::LIBZIP)
target_include_directories(orrery_cli_table_file SYSTEM PRIVATE ${PostgreSQL_INCLUDE_DIRS})  # late_libpq.h
