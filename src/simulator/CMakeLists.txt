orrery_library(simulator
  DEPS runtime runtime_sim kv_api kv_hlc kv_client kv_cluster kv_placement kv_store storage_engine storage_mvcc
       observability server sql_session sql_catalog backup checker workload
  LIBS nlohmann_json::nlohmann_json CLI11::CLI11)
