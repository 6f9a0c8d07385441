add_library(orrery_test_support STATIC transcript.cc)
target_include_directories(orrery_test_support PUBLIC ${CMAKE_SOURCE_DIR}/include ${CMAKE_SOURCE_DIR}/tests)
target_compile_options(orrery_test_support PRIVATE ${ORRERY_WARNINGS} ${ORRERY_UNOPTIMISED})
target_link_libraries(orrery_test_support PUBLIC orrery_base GTest::gtest)

add_library(orrery_test_fake_kv STATIC fake_kv.cc)
target_include_directories(orrery_test_fake_kv PUBLIC ${CMAKE_SOURCE_DIR}/include ${CMAKE_SOURCE_DIR}/tests)
target_compile_options(orrery_test_fake_kv PRIVATE ${ORRERY_WARNINGS} ${ORRERY_UNOPTIMISED})
target_link_libraries(orrery_test_fake_kv PUBLIC orrery_kv_client)

add_library(orrery_test_memory_objects STATIC memory_objects.cc)
target_include_directories(orrery_test_memory_objects PUBLIC ${CMAKE_SOURCE_DIR}/include ${CMAKE_SOURCE_DIR}/tests)
target_compile_options(orrery_test_memory_objects PRIVATE ${ORRERY_WARNINGS} ${ORRERY_UNOPTIMISED})
target_link_libraries(orrery_test_memory_objects PUBLIC orrery_runtime)
