# One folder, one library; its links are the arrows of docs/design/architecture.md.

# For tests that only compute: those that want an answer in time (tests/cluster) have the processor first.
set(ORRERY_STEP_BACK nice -n 10)

# Optimising tests would only slow the build. Not for programs: the linker also gives their libraries the unoptimised
# copies of shared templates.
set(ORRERY_UNOPTIMISED -O0)

if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  set(ORRERY_UNIT_TEST_SECONDS 3600)
else()
  set(ORRERY_UNIT_TEST_SECONDS 600)
endif()

# orrery_library(NAME DEPS other_layer... [LIBS third::party...] [SOURCES ...])
# Sources default to the .cc files of the directory and of those subdirectories that have no CMakeLists.txt. NAME is
# the directory with '/' replaced by '_'.
function(orrery_library name)
  cmake_parse_arguments(ARG "" "" "DEPS;LIBS;SOURCES" ${ARGN})
  if(NOT ARG_SOURCES)
    file(GLOB ARG_SOURCES CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
    file(GLOB nested CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/*.cc)
    foreach(source ${nested})
      get_filename_component(directory ${source} DIRECTORY)
      if(NOT EXISTS ${directory}/CMakeLists.txt)
        list(APPEND ARG_SOURCES ${source})
      endif()
    endforeach()
  endif()
  orrery_is_profiled(${name} profiled)
  orrery_merge_sources(${name} ARG_SOURCES)
  set(target orrery_${name})
  set(hot ${ARG_SOURCES})
  set(cold ${ARG_SOURCES})
  list(FILTER hot EXCLUDE REGEX "_cold_[0-9]+[.]cc$")
  list(FILTER cold INCLUDE REGEX "_cold_[0-9]+[.]cc$")
  add_library(${target} STATIC ${hot})
  target_include_directories(${target} PUBLIC ${CMAKE_SOURCE_DIR}/include PRIVATE ${CMAKE_SOURCE_DIR}/src)
  list(TRANSFORM ARG_DEPS PREPEND orrery_)
  target_link_libraries(${target} PUBLIC ${ARG_DEPS} PRIVATE ${ARG_LIBS})
  if(hot)
    target_compile_options(${target} PRIVATE ${ORRERY_WARNINGS})
    if(profiled)
      orrery_use_profile(${target})
      orrery_precompile_library(${target} ${name} profiled)
    else()
      orrery_precompile_library(${target} ${name})
    endif()
    if(NOT name MATCHES "${ORRERY_UNPROFILED}")
      set_property(GLOBAL APPEND PROPERTY ORRERY_HOT_OBJECTS $<TARGET_OBJECTS:${target}>)
    endif()
  endif()
  # A separate target, because it has other options and therefore needs another precompiled header.
  if(cold)
    add_library(${target}_cold OBJECT ${cold})
    target_include_directories(${target}_cold PRIVATE $<TARGET_PROPERTY:${target},INCLUDE_DIRECTORIES>)
    target_compile_definitions(${target}_cold PRIVATE $<TARGET_PROPERTY:${target},COMPILE_DEFINITIONS>)
    target_compile_options(${target}_cold PRIVATE ${ORRERY_WARNINGS} ${ORRERY_COLD_OPTIONS})
    target_link_libraries(${target}_cold PRIVATE ${ARG_DEPS} ${ARG_LIBS})
    orrery_precompile_library(${target}_cold ${name} cold)
    target_sources(${target} PRIVATE $<TARGET_OBJECTS:${target}_cold>)
  endif()
endfunction()

# orrery_test(NAME DEPS layers...): every *_test.cc of the folder becomes one GoogleTest program, one ctest
# entry a test program. Private headers of the tested layer are visible.
function(orrery_test name)
  cmake_parse_arguments(ARG "" "" "DEPS;LIBS;SOURCES" ${ARGN})
  if(NOT ARG_SOURCES)
    file(GLOB ARG_SOURCES CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
  endif()
  orrery_merge_sources(${name}_test ARG_SOURCES)
  set(target ${name}_test)
  add_executable(${target} ${ARG_SOURCES})
  target_include_directories(${target} PRIVATE ${CMAKE_SOURCE_DIR}/src ${CMAKE_SOURCE_DIR}/tests)
  target_compile_options(${target} PRIVATE ${ORRERY_WARNINGS} ${ORRERY_UNOPTIMISED})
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
  add_test(NAME ${name} COMMAND ${ORRERY_STEP_BACK} $<TARGET_FILE:${target}>)
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ORRERY_UNIT_TEST_SECONDS} LABELS unit
    FIXTURES_REQUIRED all_programs)
endfunction()

# Shows ThreadSanitizer how gRPC synchronises in a program.
function(orrery_annotate_grpc program)
  if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")
    return()
  endif()
  target_sources(${program} PRIVATE ${PROJECT_SOURCE_DIR}/tools/sanitizers/grpc_annotations.cc)
  foreach(symbol grpc_call_start_batch grpc_completion_queue_next gpr_mu_lock gpr_mu_unlock gpr_cv_wait
      _ZN4absl7debian35Mutex4LockEv _ZN4absl7debian35Mutex6UnlockEv
      _ZN4absl7debian319ReleasableMutexLock7ReleaseEv _ZN4absl7debian37CondVar4WaitEPNS0_5MutexE
      _ZN4absl7debian37CondVar15WaitWithTimeoutEPNS0_5MutexENS0_8DurationE)
    target_link_options(${program} PRIVATE LINKER:--wrap=${symbol})
  endforeach()
endfunction()
