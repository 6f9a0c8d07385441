# cmake --install: the two programs, and in a folder of their own the libraries whose versions differ from one release of
# Debian to the next (docs/design/dependencies.md, "Packages"). What every release has under the same name, and renews when
# it has a hole, is left to the system.
foreach(program dbserver dbctl)
  set_target_properties(${program} PROPERTIES BUILD_WITH_INSTALL_RPATH ON
    INSTALL_RPATH "$ORIGIN/../lib/orrery")
  # DT_RPATH, not DT_RUNPATH: it counts for what these libraries need in turn, too.
  # --as-needed: libcurl and libpq are loaded when they are used (orrery/base/late_function.h).
  target_link_options(${program} PRIVATE -Wl,--disable-new-dtags -Wl,--as-needed)
endforeach()

install(TARGETS dbserver dbctl RUNTIME_DEPENDENCY_SET orrery_libraries RUNTIME DESTINATION bin)
install(RUNTIME_DEPENDENCY_SET orrery_libraries
  PRE_EXCLUDE_REGEXES "^(ld-linux.*|lib(c|m|gcc_s|ssl|crypto|crypt|curl|pq|expat|xml2|z|bz2|lz4|zstd))[.]so"
  LIBRARY DESTINATION lib/orrery)
install(FILES README.md LICENSE DESTINATION share/doc/orrery)
install(DIRECTORY docs/guide DESTINATION share/doc/orrery FILES_MATCHING PATTERN "*.md" PATTERN "*.png")
install(FILES docker/alerts.yml docker/grafana.json DESTINATION share/doc/orrery/docker)
