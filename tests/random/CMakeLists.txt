# Random statements and conversations, compared with a PostgreSQL 15 (docs/guide/random_sql.md). Debian's python3, no
# packages of its own. The seeds are fixed, so that a run tells what changed; other seeds are for the hunt.
set(random_environment "ORRERY_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}" "PYTHONDONTWRITEBYTECODE=1")

# random_test(NAME SCRIPT [ARGUMENTS…])
function(random_test name script)
  add_test(NAME ${name}
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/${script}.py --timeout 20 --shrink 5 ${ARGN})
  set_tests_properties(${name} PROPERTIES
    LABELS cluster TIMEOUT 900 COST 200 ENVIRONMENT "${random_environment}")
endfunction()

add_test(NAME random_selftest COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/selftest.py)
set_tests_properties(random_selftest PROPERTIES TIMEOUT 60 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
if(TARGET dbserver AND TARGET dbctl)
  random_test(random_examples examples)
  random_test(random_sql random_sql --seeds 1..20 --statements 100)
  random_test(random_plans random_plans --seeds 1..12)
  random_test(random_plans_reads random_plans --reads --rows 20000 --seeds 1..8)
  random_test(random_sql_modifiers random_sql --seed 1000343)
  random_test(random_protocol random_protocol --seeds 1..20 --statements 50)
  random_test(random_rivals random_rivals --seeds 1..10 --statements 50)
  random_test(random_locks random_locks --seeds 1..10 --nodes 3)
  random_test(random_definitions random_definitions --seeds 1..12 --statements 8)
  random_test(random_schemas random_schemas --seeds 1..8 --statements 40)
  random_test(random_privileges random_privileges --seeds 1..15 --statements 60)
  random_test(random_routines random_routines --seeds 1..10 --nodes 3)
  # Rows and entries on several leaseholders.
  random_test(random_sql_split random_sql --seeds 21..30 --statements 100 --nodes 3 --splits 8)
  random_test(random_sql_batches random_sql --seeds 31..40 --nodes 3 --splits 4 --force-batches)
  random_test(random_columns random_columns --seeds 1..12 --nodes 3 --splits 3)
  random_test(random_rivals_split random_rivals --seeds 11..15 --statements 50 --nodes 3 --splits 2)
endif()
