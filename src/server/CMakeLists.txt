add_subdirectory(api)
orrery_library(server
  DEPS server_api runtime runtime_threads observability storage_engine kv_api kv_hlc kv_client kv_cluster
    kv_placement kv_store kv_changes sql_catalog sql_session sql_pgwire cache
    services feeds replication cold monitoring backup_jobs audit
  LIBS nlohmann_json::nlohmann_json OpenSSL::Crypto orrery_console_assets)
