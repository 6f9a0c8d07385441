# Profile-guided optimisation of the libraries that serve statements (docs/design/build.md).
# `./dev train` regenerates the profile. A function whose control flow has changed since is compiled without one.
option(ORRERY_PROFILE "optimise with cmake/profile/release.tar.xz" OFF)
option(ORRERY_TRAIN "count branches into <build directory>/profile" OFF)

if(ORRERY_PROFILE)
  set(ORRERY_PROFILE_ARCHIVE ${CMAKE_SOURCE_DIR}/cmake/profile/release.tar.xz)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${ORRERY_PROFILE_ARCHIVE})
  file(SHA256 ${ORRERY_PROFILE_ARCHIVE} ORRERY_PROFILE_HASH)
  string(SUBSTRING ${ORRERY_PROFILE_HASH} 0 12 ORRERY_PROFILE_HASH)
  set(ORRERY_PROFILE_DIR profile-${ORRERY_PROFILE_HASH})
  if(NOT EXISTS ${CMAKE_BINARY_DIR}/${ORRERY_PROFILE_DIR})
    file(ARCHIVE_EXTRACT INPUT ${ORRERY_PROFILE_ARCHIVE} DESTINATION ${CMAKE_BINARY_DIR}/${ORRERY_PROFILE_DIR})
  endif()
endif()

# The libraries that serve no statements. They are compiled as in the default preset, so ccache shares them.
set(ORRERY_UNPROFILED
  "^(backup|cache|checker|cli|db|simulator|runtime_sim|server_|services|feeds|replication|cold|monitoring|workload)")

function(orrery_is_profiled name variable)
  set(${variable} OFF PARENT_SCOPE)
  if((ORRERY_TRAIN OR ORRERY_PROFILE) AND NOT name MATCHES "${ORRERY_UNPROFILED}")
    set(${variable} ON PARENT_SCOPE)
  endif()
endfunction()

# Applies to such a library and to its precompiled header.
function(orrery_use_profile target)
  # The counts of an object are in a file that is named after its path in the build directory. Other inlining
  # than in the default preset causes false warnings.
  target_compile_options(${target} PRIVATE -fprofile-prefix-path=${CMAKE_BINARY_DIR} -Wno-error)
  if(ORRERY_TRAIN)
    target_compile_options(${target} PRIVATE -fprofile-generate=${CMAKE_BINARY_DIR}/profile -fprofile-update=atomic)
    target_link_options(${target} INTERFACE -fprofile-generate)
  else()
    target_compile_options(${target} PRIVATE -fprofile-use=${CMAKE_BINARY_DIR}/${ORRERY_PROFILE_DIR}
      -fprofile-partial-training  # otherwise code that no load reaches is optimised for size, and not vectorised
      -fprofile-correction  # threads still run while a server writes its counts
      -Wno-missing-profile -Wno-coverage-mismatch)  # these report the functions that have changed
  endif()
endfunction()
