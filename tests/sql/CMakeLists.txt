# The SQL logic test runner: a libpq client that runs tests/sql/cases against any PostgreSQL-speaking server.
add_executable(sqllogic runner/main.cc runner/script.cc runner/session.cc runner/splitter.cc)
target_compile_options(sqllogic PRIVATE ${ORRERY_WARNINGS} ${ORRERY_UNOPTIMISED})
target_link_libraries(sqllogic PRIVATE PostgreSQL::PostgreSQL)
