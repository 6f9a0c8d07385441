# The options of the compiler and the linker that all presets share (docs/design/build.md).
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU OR CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "OrreryDB is built with GCC 16 or later: run ./dev build, or cmake --fresh --preset dev")
endif()

set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_SOURCE_DIR}/tools/dev/compile.sh)
add_compile_definitions(_GLIBCXX_ASSERTIONS)
add_compile_options(
  -fno-omit-frame-pointer
  -pthread  # some libraries add it, and a precompiled header is valid only for the same options
  -ffp-contract=off  # the codes in vector indexes must be the same on every processor
  -fvect-cost-model=dynamic  # -O2 alone leaves most loops of unknown length scalar
  -fopenmp-simd  # for sums whose terms may be reordered
  --param=ggc-min-heapsize=1048576)  # the compiler collects no garbage below 1 GB, which saves a tenth of its time
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_compile_options(-fsigned-char)  # as on x86-64, where the tests run
endif()

set(ORRERY_WARNINGS -Wall -Wextra -Werror -Wno-missing-field-initializers
  -Wno-subobject-linkage  # takes the sources of a unity group for headers
  -Wno-cpp  # Debian's Abseil includes <ciso646>, which C++20 has removed
  # These depend on what is inlined, so they differ between presets and report correct uses of the standard library.
  -Wno-maybe-uninitialized -Wno-array-bounds -Wno-stringop-overflow -Wno-stringop-overread -Wno-restrict
  -Wno-free-nonheap-object -Wno-alloc-size-larger-than
  -Wno-dangling-reference)  # suspects every function that takes a temporary and returns a reference
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  list(APPEND ORRERY_WARNINGS -Wno-error)  # instrumentation causes false warnings
endif()

# For cmake/cold_sources.txt. Most of the optimiser's time goes into inlined code.
if(CMAKE_CXX_FLAGS MATCHES "-O2")
  set(ORRERY_COLD_OPTIONS -O1 -fno-inline-functions-called-once)
endif()

# The programs need the compiler's libstdc++, which is newer than Debian's. They find it where it is installed too.
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=libstdc++.so.6
  OUTPUT_VARIABLE ORRERY_LIBSTDCXX OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
file(REAL_PATH ${ORRERY_LIBSTDCXX} ORRERY_LIBSTDCXX)
set(CMAKE_BUILD_RPATH ${CMAKE_BINARY_DIR}/lib/orrery)
file(MAKE_DIRECTORY ${CMAKE_BUILD_RPATH})
file(COPY_FILE ${ORRERY_LIBSTDCXX} ${CMAKE_BUILD_RPATH}/libstdc++.so.6 ONLY_IF_DIFFERENT)

# Thin archives without an index, which the linker does not need.
set(CMAKE_CXX_ARCHIVE_CREATE "<CMAKE_AR> qcTS <TARGET> <LINK_FLAGS> <OBJECTS>")
set(CMAKE_CXX_ARCHIVE_FINISH "")
set(CMAKE_LINKER_TYPE MOLD)
