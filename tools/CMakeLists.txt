add_executable(tidy tidy/tidy.cc tidy/arrows.cc tidy/functions.cc tidy/class_parser.cc tidy/sizes.cc
               tidy/sizes_self_test.cc)
target_compile_options(tidy PRIVATE ${ORRERY_WARNINGS})
add_test(NAME tidy COMMAND tidy ${CMAKE_SOURCE_DIR})
add_test(NAME tidy_finds_violations COMMAND tidy --self-test)
add_test(NAME docs_paths COMMAND ${CMAKE_SOURCE_DIR}/tools/check_docs.py)
add_test(NAME lint COMMAND ${ORRERY_STEP_BACK} ${CMAKE_SOURCE_DIR}/tools/lint/check.sh)
add_test(NAME complete_includes COMMAND ${ORRERY_STEP_BACK} ${CMAKE_SOURCE_DIR}/tools/lint/complete.sh)
set_tests_properties(lint complete_includes PROPERTIES TIMEOUT 3000)
set_tests_properties(complete_includes PROPERTIES LABELS full)

add_executable(bench_puts bench/loader/puts.cc bench/loader/put_client.cc bench/loader/etcd_client.cc bench/loader/postgres_client.cc)
target_link_libraries(bench_puts PRIVATE CLI11::CLI11)
target_compile_options(bench_puts PRIVATE ${ORRERY_WARNINGS})

add_executable(bench_relay bench/loader/relay.cc)
target_link_libraries(bench_relay PRIVATE CLI11::CLI11)
target_compile_options(bench_relay PRIVATE ${ORRERY_WARNINGS})
