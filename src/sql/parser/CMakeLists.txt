# The postgres_*.cc files alone see PostgreSQL's headers: its macros and ours do not mix.
orrery_library(sql_parser DEPS base LIBS PgQuery::pg_query PgQuery::server_headers)
# A long parse can be cancelled (postgres_parse.cc).
target_link_options(orrery_sql_parser INTERFACE LINKER:--wrap=base_yylex,--undefined=__wrap_base_yylex)
