# Precompiled headers and unity groups (docs/design/build.md). Without them, most of the compiler's time goes into
# parsing the same headers and instantiating the same templates for every source file.

# orrery_precompile(TARGET HEADER [cold | profiled]): uses src/precompiled/<HEADER>.h, which is compiled once for all
# targets that have the same options.
function(orrery_precompile target header)
  set(variant ${ARGN})
  string(JOIN _ owner orrery_precompiled ${header} ${variant})
  if(NOT TARGET ${owner})
    file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/precompiled/${header}.cc CONTENT "" @ONLY)
    add_library(${owner} OBJECT ${CMAKE_BINARY_DIR}/precompiled/${header}.cc)
    target_include_directories(${owner} PRIVATE ${CMAKE_SOURCE_DIR}/include ${CMAKE_SOURCE_DIR}/src)
    target_compile_options(${owner} PRIVATE ${ORRERY_WARNINGS})
    if(variant STREQUAL "profiled")
      orrery_use_profile(${owner})
    elseif(variant STREQUAL "cold")
      target_compile_options(${owner} PRIVATE ${ORRERY_COLD_OPTIONS})
    endif()
    # Angle brackets keep the checkout's path out of ccache's key.
    target_precompile_headers(${owner} PRIVATE <precompiled/${header}.h>)
    if(header MATCHES "_test$")
      target_link_libraries(${owner} PRIVATE GTest::gtest)
      target_compile_options(${owner} PRIVATE ${ORRERY_UNOPTIMISED})
    endif()
  endif()
  target_precompile_headers(${target} REUSE_FROM ${owner})
endfunction()

# Chooses a library's precompiled header. A change to any header in it rebuilds the library, so each one contains only
# headers that nearly all of the library's groups include.
function(orrery_precompile_library target name)
  if(name MATCHES "^sql_(types|pgwire|parser)$")
    orrery_precompile(${target} sql_types ${ARGN})
  elseif(name MATCHES "^sql_(binder|optimizer)$")
    orrery_precompile(${target} sql_plan ${ARGN})
  elseif(name MATCHES "^sql_(catalog|exec|session)$")
    orrery_precompile(${target} ${name} ${ARGN})
  elseif(name MATCHES "^(server|audit|backup_jobs|monitoring|cold|replication|feeds|services|simulator|cache)")
    orrery_precompile(${target} server ${ARGN})
  elseif(name MATCHES "^(dbctl|dbserver|cli|cli_words|cli_configuration|cli_faults)$")
    orrery_precompile(${target} cli ${ARGN})
  elseif(name STREQUAL backup)
    orrery_precompile(${target} sql_catalog ${ARGN})
  elseif(name MATCHES "^(kv_|storage_mvcc|jobs)")
    orrery_precompile(${target} kv ${ARGN})
  else()
    orrery_precompile(${target} base ${ARGN})
  endif()
endfunction()

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/cmake/unity_groups.txt
  ${CMAKE_SOURCE_DIR}/cmake/cold_sources.txt)
file(REMOVE_RECURSE ${CMAKE_BINARY_DIR}/groups)

# orrery_merge_sources(NAME VARIABLE): replaces a list of sources with the generated files that include them.
function(orrery_merge_sources name variable)
  execute_process(
    COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/unity_groups.py generate ${CMAKE_BINARY_DIR} ${name} ${${variable}}
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} OUTPUT_VARIABLE merged OUTPUT_STRIP_TRAILING_WHITESPACE
    COMMAND_ERROR_IS_FATAL ANY)
  set(${variable} ${merged} PARENT_SCOPE)
endfunction()
