# Third-party packages, from Debian 12 (./dev setup installs them) except for RocksDB and libpg_query. Where each is
# used is decided by the library that links it; see docs/design/dependencies.md.

set(Protobuf_USE_STATIC_LIBS ON)
find_package(Threads REQUIRED)
find_package(Protobuf REQUIRED MODULE)  # gRPC's config needs it found first
find_package(gRPC REQUIRED CONFIG)
find_package(absl REQUIRED CONFIG)
find_package(spdlog REQUIRED CONFIG)
find_package(fmt REQUIRED CONFIG)
find_package(OpenSSL REQUIRED)
find_package(CURL REQUIRED)  # object stores
find_package(CLI11 REQUIRED CONFIG)
find_package(nlohmann_json REQUIRED CONFIG)
find_package(Boost REQUIRED CONFIG COMPONENTS context)
find_package(PostgreSQL REQUIRED)  # libpq: clients in tests and tools, and dbctl import
find_package(EXPAT REQUIRED)  # S3 responses and workbooks
find_package(LibXml2 REQUIRED)  # XPath
find_package(PkgConfig REQUIRED)
pkg_check_modules(LIBZIP REQUIRED IMPORTED_TARGET libzip)  # workbooks; Debian's CMake config requires libzip's tools
find_package(ICU REQUIRED COMPONENTS i18n uc)  # collations
find_path(POSTGRES_SERVER_HEADERS common/unicode_norm_table.h PATH_SUFFIXES postgresql/15/server REQUIRED)
add_library(PostgreSQL::server_headers INTERFACE IMPORTED)
target_include_directories(PostgreSQL::server_headers INTERFACE ${POSTGRES_SERVER_HEADERS})

# GoogleTest is linked by name instead of being searched for. A build directory can thus be configured without it, as
# ./dev up does, and builds the tests once it is installed.
foreach(library gtest gtest_main)
  add_library(GTest::${library} INTERFACE IMPORTED)
  set_target_properties(GTest::${library} PROPERTIES IMPORTED_LIBNAME ${library})
endforeach()
target_compile_options(GTest::gtest INTERFACE -DGTEST_HAS_PTHREAD=1)
target_link_libraries(GTest::gtest_main INTERFACE GTest::gtest)

# Debian's targets name the shared libraries. The programs take the archives: to load and relocate fifty libraries is a
# third of what it costs to start one of them.
get_property(imported DIRECTORY PROPERTY IMPORTED_TARGETS)
list(FILTER imported INCLUDE REGEX "^(gRPC|absl)::")
foreach(library ${imported})
  get_target_property(shared ${library} IMPORTED_LOCATION_NONE)
  string(REGEX REPLACE "[.]so[.0-9]*$" ".a" archive "${shared}")
  if(NOT archive STREQUAL shared AND EXISTS ${archive})
    set_target_properties(${library} PROPERTIES IMPORTED_LOCATION_NONE ${archive})
  endif()
endforeach()

# Defines TARGET for a library that tools/dev/NAME.sh compiles from source (docs/design/dependencies.md). ./dev check
# needs its headers before any build.
function(orrery_source_library target name)
  set(script ${CMAKE_SOURCE_DIR}/tools/dev/${name}.sh)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${script})
  execute_process(COMMAND ${script} headers ${CMAKE_BINARY_DIR}/${name}_headers COMMAND_ERROR_IS_FATAL ANY)
  add_custom_command(OUTPUT lib${name}.a COMMAND ${script} library lib${name}.a DEPENDS ${script} USES_TERMINAL)
  add_custom_target(${name} DEPENDS lib${name}.a)
  add_library(${target} STATIC IMPORTED)
  add_dependencies(${target} ${name})
  set_target_properties(${target} PROPERTIES IMPORTED_LOCATION ${CMAKE_BINARY_DIR}/lib${name}.a
    INTERFACE_INCLUDE_DIRECTORIES ${CMAKE_BINARY_DIR}/${name}_headers)
endfunction()
orrery_source_library(PgQuery::pg_query pg_query)
orrery_source_library(RocksDB::rocksdb rocksdb)
find_library(LZ4_LIBRARY lz4 REQUIRED)
target_link_libraries(RocksDB::rocksdb INTERFACE ${LZ4_LIBRARY})

# The allocator of dbserver: a tenth less CPU a transaction than glibc's (docs/design/dependencies.md). The sanitizers bring their own.
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  find_library(JEMALLOC_LIBRARY NAMES libjemalloc.a REQUIRED)
endif()

# The sources' own version string: "<release> (<commit>)". Generated at configure time.
execute_process(COMMAND git -C ${CMAKE_SOURCE_DIR} rev-parse --short=12 HEAD
  OUTPUT_VARIABLE ORRERY_COMMIT OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
if(NOT ORRERY_COMMIT)
  set(ORRERY_COMMIT "unknown")
endif()
# Git appends to this log whenever HEAD moves, so the next build configures again.
execute_process(COMMAND git -C ${CMAKE_SOURCE_DIR} rev-parse --path-format=absolute --git-path logs/HEAD
  OUTPUT_VARIABLE ORRERY_HEAD_LOG OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
if(EXISTS "${ORRERY_HEAD_LOG}")
  set_property(DIRECTORY ${CMAKE_SOURCE_DIR} APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${ORRERY_HEAD_LOG}")
endif()
