# Random statements and conversations, compared with a PostgreSQL 15 (docs/tests/random_sql.md). Debian's python3, no
# packages of its own. The seeds are fixed, so that a run tells what changed; other seeds are for the hunt.
set(random_environment "ORRERY_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}" "PYTHONDONTWRITEBYTECODE=1")

# random_test(NAME SCRIPT [ARGUMENTS…])
function(random_test name script)
  add_test(NAME ${name}
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/${script}.py --timeout 20 --shrink 5 ${ARGN})
  set_tests_properties(${name} PROPERTIES
    LABELS cluster TIMEOUT 900 COST 200 ENVIRONMENT "${random_environment}")
endfunction()

# random_seeds(NAME SCRIPT SHORT LONG [ARGUMENTS…]): the seeds LONG run only with ./dev test --full.
function(random_seeds name script short long)
  random_test(${name} ${script} --seeds ${short} ${ARGN})
  random_test(${name}_long ${script} --seeds ${long} ${ARGN})
  set_tests_properties(${name}_long PROPERTIES LABELS "cluster;full")
endfunction()

add_test(NAME random_selftest COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/selftest.py)
set_tests_properties(random_selftest PROPERTIES TIMEOUT 60 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
if(TARGET dbserver AND TARGET dbctl)
  random_test(random_examples examples)
  random_test(random_sql random_sql --seeds 1..20 --statements 100)
  random_seeds(random_plans random_plans 1..4 5..12)
  random_seeds(random_plans_reads random_plans 1..2 3..8 --reads --rows 20000)
  random_seeds(random_calls random_calls 1..4 5..40)
  random_test(random_sql_modifiers random_sql --seed 1000343)
  random_seeds(random_protocol random_protocol 1..10 11..20 --statements 50)
  random_seeds(random_rivals random_rivals 1..4 5..10 --statements 50)
  random_seeds(random_locks random_locks 1..3 4..10 --nodes 3)
  random_seeds(random_gateways random_gateways 1..3 4..12)
  random_seeds(random_drivers random_drivers 1..6 7..30)
  random_seeds(random_definitions random_definitions 1..3 4..12 --statements 8)
  random_seeds(random_paths random_paths 1..12 13..100)
  random_seeds(random_schemas random_schemas 1..2 3..10 --statements 40)
  add_test(NAME random_standby COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/random_standby.py)
  set_tests_properties(random_standby PROPERTIES LABELS "cluster;full" TIMEOUT 900 ENVIRONMENT "${random_environment}")
  random_seeds(random_privileges random_privileges 1..8 9..15 --statements 60)
  random_seeds(random_secrets random_secrets 1..5 6..60)
  random_seeds(random_routines random_routines 1..3 4..10 --nodes 3)
  random_test(random_matrices matrices --seed 1 --statements 40)
  random_test(random_mutated mutated_sql --seeds 1..12 --statements 2)
  # Rows and entries on several leaseholders.
  random_seeds(random_sql_split random_sql 21..24 25..30 --statements 100 --nodes 3 --splits 8)
  random_seeds(random_sql_batches random_sql 31..34 35..40 --nodes 3 --splits 4 --force-batches)
  random_seeds(random_columns random_columns 1..5 6..12 --nodes 3 --splits 3)
  random_seeds(random_rivals_split random_rivals 11..12 13..15 --statements 50 --nodes 3 --splits 2)
  random_test(random_sql_restless random_sql --seeds 21..30 --statements 100 --nodes 3 --restless)
  random_test(random_rivals_restless random_rivals --seeds 1..3 --statements 50 --nodes 3 --restless)
  random_test(random_columns_restless random_columns --seeds 13..100 --nodes 3 --restless)
  set_tests_properties(random_sql_restless random_rivals_restless random_columns_restless
    PROPERTIES LABELS "cluster;full")
endif()
