# Builds the console in the build directory and embeds it. Only the link of the programs waits for this.
file(GLOB_RECURSE console_sources CONFIGURE_DEPENDS src/* public/*)
add_custom_command(OUTPUT assets.cc
  COMMAND python3 ${CMAKE_SOURCE_DIR}/tools/dev/build_console.py ${CMAKE_CURRENT_BINARY_DIR}
  DEPENDS ${console_sources} index.html package.json package-lock.json tsconfig.json
    ${CMAKE_SOURCE_DIR}/docs/guide/alerts.md ${CMAKE_SOURCE_DIR}/tools/dev/build_console.py
  COMMENT "Building the console")
add_library(orrery_console_assets STATIC assets.cc)
target_include_directories(orrery_console_assets PRIVATE ${CMAKE_SOURCE_DIR}/src)
