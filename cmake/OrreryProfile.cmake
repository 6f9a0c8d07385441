# The release preset compiles what serves statements by a profile: which branches are taken and which calls are hot, as counted
# by GCC's instrumentation while a server did pgbench (`./dev train` makes release.tar.xz anew; docs/design/performance.md).
# The profile changes layout and inlining, never meaning; a function that has changed since is compiled as if there were none.
# ccache does not know all of these options and lets the compiler do such files each time.
# A profile makes GCC unroll, peel, duplicate and vectorise hot loops. Statements' loops are short and their code is long: what they wait
# for is the instruction cache, so code that is smaller is faster (docs/design/performance.md).
option(ORRERY_PROFILE "compile by cmake/profile/release.tar.xz" OFF)
option(ORRERY_TRAIN "count branches into <build folder>/profile, for a new cmake/profile/release.tar.xz" OFF)
option(ORRERY_WHOLE_PROGRAM "with the profile: optimise dbserver across its files, which takes minutes at each link" ON)
# The limits of -O2 are for calls of which nobody knows whether they are hot, and leave those of inner loops in.
set(ORRERY_INLINE_LIMITS
  --param=max-inline-insns-auto=50 --param=max-inline-insns-single=150 --param=inline-unit-growth=100)

# What one version of GCC has counted no other can read.
if(ORRERY_PROFILE AND NOT (CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION MATCHES "^12\\."))
  message(STATUS "compiled without the profile, which is GCC 12's")
  set(ORRERY_PROFILE OFF)
endif()
if(ORRERY_PROFILE)
  # With an index, which mold does without and GNU ld does not.
  set(CMAKE_CXX_ARCHIVE_CREATE "<CMAKE_AR> qcT <TARGET> <LINK_FLAGS> <OBJECTS>")
  set(ORRERY_PROFILE_ARCHIVE ${CMAKE_SOURCE_DIR}/cmake/profile/release.tar.xz)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${ORRERY_PROFILE_ARCHIVE})
  file(SHA256 ${ORRERY_PROFILE_ARCHIVE} ORRERY_PROFILE_HASH)
  string(SUBSTRING ${ORRERY_PROFILE_HASH} 0 12 ORRERY_PROFILE_HASH)
  set(ORRERY_PROFILE_DIR profile-${ORRERY_PROFILE_HASH})
  if(NOT EXISTS ${CMAKE_BINARY_DIR}/${ORRERY_PROFILE_DIR})
    file(ARCHIVE_EXTRACT INPUT ${ORRERY_PROFILE_ARCHIVE} DESTINATION ${CMAKE_BINARY_DIR}/${ORRERY_PROFILE_DIR})
  endif()
endif()

# Whether a library is on the way of statements. The others are the same in both builds: ccache shares them.
function(orrery_is_profiled name variable)
  set(${variable} OFF PARENT_SCOPE)
  if((ORRERY_TRAIN OR ORRERY_PROFILE) AND NOT name MATCHES "^(backup|cache|cli|runtime_sim|server_)")
    set(${variable} ON PARENT_SCOPE)
  endif()
endfunction()

# Of such a library, and of the headers that are precompiled for it: these keep the options that they were made with.
function(orrery_use_profile target)
  # The profile knows a function that is private to its file by that file's path: it must not depend on the checkout's.
  file(RELATIVE_PATH root ${CMAKE_BINARY_DIR} ${CMAKE_SOURCE_DIR})
  target_compile_options(${target} PRIVATE -iquote${root}include -iquote${root}src
    -fprofile-prefix-path=${CMAKE_BINARY_DIR})
  if(ORRERY_TRAIN)
    target_compile_options(${target} PRIVATE -fprofile-generate=${CMAKE_BINARY_DIR}/profile
      -fprofile-update=prefer-atomic)
    target_link_options(${target} INTERFACE -fprofile-generate)
  else()
    # GCC compiles for size what ran less than a ten-thousandth as often as the busiest loop, one over bytes. That would
    # be much of what runs once a commit.
    target_compile_options(${target} PRIVATE -fprofile-use=${ORRERY_PROFILE_DIR} --param=hot-bb-count-fraction=100000
      -fprofile-correction -fprofile-partial-training -Wno-missing-profile -Wno-coverage-mismatch
      -fno-unroll-loops -fno-peel-loops -fno-tracer -fno-unswitch-loops -fno-split-loops -fno-tree-loop-vectorize
      -fno-tree-slp-vectorize -fno-ipa-cp-clone -fno-align-loops -fno-align-jumps)
    target_compile_options(${target} PRIVATE ${ORRERY_INLINE_LIMITS})
    # Objects have both code and what it is made from: a program chooses when it is linked.
    target_compile_options(${target} PRIVATE -flto -ffat-lto-objects)
    # What is hot lies together, on a tenth of the program's pages. GNU ld sees to that by itself.
    target_link_options(${target} INTERFACE
      "$<$<NOT:$<BOOL:$<TARGET_PROPERTY:ORRERY_IS_WHOLE>>>:-fno-lto;-Wl,-z,keep-text-section-prefix>")
  endif()
endfunction()

# The program is optimised as a whole when it is linked, and each of its segments begins a huge page. That takes GNU ld,
# as mold 1.10 fails an assertion of its own, and GNU ld looks at a library only once unless they all are one group.
function(orrery_link_whole target)
  set_target_properties(${target} PROPERTIES ORRERY_IS_WHOLE ON)
  # Warnings were given when the files were compiled.
  target_link_options(${target} PRIVATE -fuse-ld=bfd -flto=auto -w --param=hot-bb-count-ws-permille=999
    ${ORRERY_INLINE_LIMITS} LINKER:-z,max-page-size=0x200000,-z,separate-code)
  string(REPLACE "<LINK_LIBRARIES>" "-Wl,--start-group <LINK_LIBRARIES> -Wl,--end-group" rule
    "${CMAKE_CXX_LINK_EXECUTABLE}")
  set(CMAKE_CXX_LINK_EXECUTABLE "${rule}" PARENT_SCOPE)
endfunction()
