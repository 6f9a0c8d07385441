# The options of the compiler and the linker that all presets share (docs/design/build.md).
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  message(FATAL_ERROR "OrreryDB is built with clang 19: run ./dev build, or cmake --fresh --preset dev")
endif()

set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_SOURCE_DIR}/tools/dev/compile.sh)
add_compile_definitions(_GLIBCXX_ASSERTIONS)
add_compile_options(
  -fno-omit-frame-pointer
  -pthread  # some libraries add it, and a precompiled header is valid only for the same options
  -fclang-abi-compat=17  # Debian's Abseil has the older mangling of templates
  -fpch-instantiate-templates
  "SHELL:-Xclang -fno-pch-timestamp")
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_compile_options(-fsigned-char)  # as on x86-64, where the tests run
endif()

# libstdc++ 12 calls its own deprecated functions in std::stable_sort.
set(ORRERY_WARNINGS -Wall -Wextra -Wthread-safety -Werror -Wno-missing-field-initializers -Wno-deprecated-declarations)

# For cmake/cold_sources.txt. Most of the optimiser's time goes into inlined code.
if(CMAKE_CXX_FLAGS MATCHES "-O2")
  set(ORRERY_COLD_OPTIONS -O1 "SHELL:-mllvm -inline-threshold=15" "SHELL:-mllvm -inlinehint-threshold=15")
endif()

# Thin archives without an index, which neither linker needs.
set(CMAKE_CXX_ARCHIVE_CREATE "<CMAKE_AR> qcTS <TARGET> <LINK_FLAGS> <OBJECTS>")
set(CMAKE_CXX_ARCHIVE_FINISH "")
if(ORRERY_PROFILE OR ORRERY_TRAIN)
  add_link_options(-fuse-ld=lld-19)  # mold 1.10 aborts on instrumented objects
else()
  add_link_options(-fuse-ld=mold)
endif()
