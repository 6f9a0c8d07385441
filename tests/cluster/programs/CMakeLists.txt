# What the tests of damaged files need beside the product.
add_executable(edit_store edit_store.cc)
target_include_directories(edit_store PRIVATE ${CMAKE_SOURCE_DIR}/src)
target_compile_options(edit_store PRIVATE ${ORRERY_WARNINGS} ${ORRERY_UNOPTIMISED})
target_link_libraries(edit_store PRIVATE orrery_storage_mvcc orrery_storage_engine RocksDB::rocksdb)

foreach(preloaded bad_sectors slow_disk)
  add_library(${preloaded} MODULE ${preloaded}.cc)
  target_compile_options(${preloaded} PRIVATE ${ORRERY_WARNINGS} -fno-sanitize=all)
  set_target_properties(${preloaded} PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
endforeach()
