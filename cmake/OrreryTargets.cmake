# One folder, one library; its links are the arrows of docs/design/architecture.md.

# For tests that only compute: those that want an answer in time (tests/cluster) have the processor first.
set(ORRERY_STEP_BACK nice -n 10)

# Names and lines are two thirds of what the linker works on.
option(ORRERY_STRIP_TESTS "unit tests without symbols: quicker to link; OFF for gdb and perf" OFF)

set(ORRERY_WARNINGS -Wall -Wextra -Werror -Wno-missing-field-initializers)

# orrery_library(NAME DEPS other_layer... [LIBS third::party...] [SOURCES ...])
# Sources default to every .cc file of the folder. NAME is the folder with '/' replaced by '_'.
function(orrery_library name)
  cmake_parse_arguments(ARG "" "" "DEPS;LIBS;SOURCES" ${ARGN})
  if(NOT ARG_SOURCES)
    file(GLOB ARG_SOURCES CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
  endif()
  orrery_is_profiled(${name} profiled)
  orrery_merge_sources(ARG_SOURCES ${profiled})
  set(target orrery_${name})
  add_library(${target} STATIC ${ARG_SOURCES})
  target_include_directories(${target} PUBLIC ${CMAKE_SOURCE_DIR}/include PRIVATE ${CMAKE_SOURCE_DIR}/src)
  target_compile_options(${target} PRIVATE ${ORRERY_WARNINGS})
  if(profiled)
    orrery_use_profile(${target})
  endif()
  orrery_precompile_library(${target} ${name} ${profiled})
  list(TRANSFORM ARG_DEPS PREPEND orrery_)
  target_link_libraries(${target} PUBLIC ${ARG_DEPS} PRIVATE ${ARG_LIBS})
endfunction()

# orrery_test(NAME DEPS layers...): every *_test.cc of the folder becomes one GoogleTest program, one ctest
# entry a test program. Private headers of the tested layer are visible.
function(orrery_test name)
  cmake_parse_arguments(ARG "" "" "DEPS;LIBS;SOURCES" ${ARGN})
  if(NOT ARG_SOURCES)
    file(GLOB ARG_SOURCES CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
  endif()
  orrery_merge_sources(ARG_SOURCES)
  set(target ${name}_test)
  add_executable(${target} ${ARG_SOURCES})
  target_include_directories(${target} PRIVATE ${CMAKE_SOURCE_DIR}/src ${CMAKE_SOURCE_DIR}/tests)
  target_compile_options(${target} PRIVATE ${ORRERY_WARNINGS})
  # tests/support/testdata.h
  if(IS_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/testdata)
    set(testdata ${CMAKE_CURRENT_BINARY_DIR}/testdata.cc)
    file(CONFIGURE OUTPUT ${testdata} @ONLY CONTENT
      "namespace orrery {\nextern const char* const kTestdata;\nconst char* const kTestdata = \"@CMAKE_CURRENT_SOURCE_DIR@/testdata\";\n}\n")
    set_source_files_properties(${testdata} PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
    target_sources(${target} PRIVATE ${testdata})
  endif()
  if(name MATCHES "^sql_")
    orrery_precompile(${target} sql_test)
  else()
    orrery_precompile(${target} kv_test)
  endif()
  list(TRANSFORM ARG_DEPS PREPEND orrery_)
  target_link_libraries(${target} PRIVATE ${ARG_DEPS} ${ARG_LIBS} orrery_test_support GTest::gtest GTest::gtest_main)
  if(ORRERY_STRIP_TESTS)
    target_link_options(${target} PRIVATE -s)
  endif()
  add_test(NAME ${name} COMMAND ${ORRERY_STEP_BACK} $<TARGET_FILE:${target}>)
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 FIXTURES_REQUIRED all_programs)
endfunction()
