# Only the postgres_*.cc files see PostgreSQL's headers, whose macros conflict with our names.
orrery_library(sql_parser DEPS base LIBS PgQuery::pg_query)
# postgres_scanner.cc filters the tokens of PostgreSQL's scanner.
target_link_options(orrery_sql_parser INTERFACE LINKER:--wrap=core_yylex,--undefined=__wrap_core_yylex)
# The SQL/JSON and XML forms are encoded as sql_types evaluates them.
target_link_libraries(orrery_sql_parser INTERFACE $<LINK_ONLY:orrery_sql_types>)
# PostgreSQL's nodes are read through pointers to other structures.
target_compile_options(orrery_sql_parser PRIVATE -fno-strict-aliasing)
