# command.cc is compiled with dbserver's main function, which instantiates the same templates of CLI11.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/command.cc)
orrery_library(simulator SOURCES ${sources}
  DEPS runtime runtime_sim kv_api kv_hlc kv_client kv_cluster kv_placement kv_store storage_engine storage_mvcc
       observability server sql_session sql_catalog backup checker workload
  LIBS nlohmann_json::nlohmann_json)
