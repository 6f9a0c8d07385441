orrery_test(sim_checker DEPS simulator)
add_subdirectory(failover)
add_subdirectory(founding)
add_subdirectory(rounds)
add_subdirectory(upgrade)

# Long tests begin first (COST), so that the last minute has work for all processors.
set(run_sim ${ORRERY_STEP_BACK} $<TARGET_FILE:dbserver> sim)

# Whole clusters under faults: 500 seeds in all, each its own cluster, workload and faults.
foreach(part 1..50 51..100)
  foreach(workload bank register load schema backup)
    string(REPLACE ".." "_" name ${part})
    add_test(NAME sim_${workload}_${name} COMMAND ${run_sim} --seeds=${part} --nodes=3 --workload=${workload})
    set_tests_properties(sim_${workload}_${name} PROPERTIES TIMEOUT 600 COST 100 LABELS sim)
  endforeach()
endforeach()
set_tests_properties(sim_bank_51_100 sim_register_51_100 sim_load_51_100 sim_schema_51_100 sim_backup_51_100
  PROPERTIES LABELS "sim;full")

# The archive, and restores of random moments.
add_test(NAME sim_archive COMMAND ${run_sim} --seeds=1..40 --nodes=3 --workload=archive)
set_tests_properties(sim_archive PROPERTIES TIMEOUT 600 COST 100 LABELS sim)

# A row as a lock, while leases are lost and moved.
add_test(NAME sim_ledger COMMAND ${run_sim} --seeds=1..30 --nodes=3 --workload=ledger)
add_test(NAME sim_reports COMMAND ${run_sim} --seeds=1..20 --nodes=3 --workload=reports)
set_tests_properties(sim_ledger sim_reports PROPERTIES TIMEOUT 600 COST 100 LABELS sim)

# Online schema changes under writes.
add_test(NAME sim_migration COMMAND ${run_sim} --seeds=1..30 --workload=migration --duration=4)
set_tests_properties(sim_migration PROPERTIES TIMEOUT 600 COST 100 LABELS sim)
set(run_feed ${run_sim} --workload=feed --nodes=4 --nemesis=split,merge,move,crash,partition --duration=4)
add_test(NAME sim_feed COMMAND ${run_feed} --seeds=1..6)
set_tests_properties(sim_feed PROPERTIES TIMEOUT 600 LABELS sim)
add_test(NAME sim_feed_long COMMAND ${run_feed} --seeds=7..300)
set_tests_properties(sim_feed_long PROPERTIES TIMEOUT 3600 LABELS "sim;full")
foreach(workload publication cold)
  set(run ${run_sim} --workload=${workload} --nodes=4 --nemesis=split,merge,move,crash,partition --duration=4)
  add_test(NAME sim_${workload} COMMAND ${run} --seeds=1..4)
  set_tests_properties(sim_${workload} PROPERTIES TIMEOUT 600 LABELS sim)
  add_test(NAME sim_${workload}_long COMMAND ${run} --seeds=5..100)
  set_tests_properties(sim_${workload}_long PROPERTIES TIMEOUT 3600 LABELS "sim;full")
endforeach()
add_test(NAME sim_migration_long COMMAND ${run_sim} --seeds=31..1000 --workload=migration --duration=4)
set_tests_properties(sim_migration_long PROPERTIES TIMEOUT 3600 COST 150 LABELS "sim;full")

# The workloads and checkers of the fault suite, and a user's SQL.
foreach(workload append register redis set long-fork monotonic mutex keys trigger outcomes bank orders tpcc ycsb)
  add_test(NAME sim_sql_${workload} COMMAND ${run_sim} --seeds=1..3 --workload=sql-${workload} --duration=4)
  set_tests_properties(sim_sql_${workload} PROPERTIES TIMEOUT 600 LABELS sim)
endforeach()
set_tests_properties(sim_sql_orders PROPERTIES LABELS "sim;full")
set(run_zones ${run_sim} --workload=sql-stale --nodes=6 --nemesis=zone,split,merge,move,crash,clock --duration=4
  --pace=200)
add_test(NAME sim_zones COMMAND ${run_zones} --seeds=1..5)
set_tests_properties(sim_zones PROPERTIES TIMEOUT 600 LABELS sim)
add_test(NAME sim_zones_long COMMAND ${run_zones} --seeds=6..1000)
set_tests_properties(sim_zones_long PROPERTIES TIMEOUT 3600 COST 150 LABELS "sim;full")
add_test(NAME sim_own_sql COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_own_sql.py $<TARGET_FILE:dbserver>)
set_tests_properties(sim_own_sql PROPERTIES TIMEOUT 600 LABELS sim)

# Few enough for the sanitizers.
foreach(workload bank ledger schema backup)
  add_test(NAME sim_sample_${workload} COMMAND ${run_sim} --seeds=101..103 --nodes=3 --workload=${workload})
  set_tests_properties(sim_sample_${workload} PROPERTIES TIMEOUT 600 LABELS sim)
endforeach()

# Nodes that have no replica of what their clients read.
add_test(NAME sim_cache COMMAND ${run_sim} --seeds=1..50 --nodes=3 --workload=cache)
add_test(NAME sim_cache_five_nodes COMMAND ${run_sim} --seeds=1..30 --nodes=5 --workload=cache)
set_tests_properties(sim_cache sim_cache_five_nodes PROPERTIES TIMEOUT 600 COST 100 LABELS sim)

# One node, whose transactions over several ranges commit in one phase.
foreach(workload bank register)
  add_test(NAME sim_${workload}_one_node COMMAND ${run_sim} --seeds=1..100 --nodes=1 --workload=${workload} --stack=kv)
  set_tests_properties(sim_${workload}_one_node PROPERTIES TIMEOUT 600 COST 100 LABELS sim)
endforeach()

# Ranges that different nodes lead, so that nearly all commits are parallel ones.
add_test(NAME sim_bank_spread COMMAND ${run_sim} --seeds=4000001..4000034 --nodes=5 --workload=bank --stack=kv --spread
                                      --duration=4)
add_test(NAME sim_register_spread COMMAND ${run_sim} --seeds=4000151..4000223 --nodes=3 --workload=register --stack=kv
                                          --spread --duration=4)
set_tests_properties(sim_bank_spread sim_register_spread PROPERTIES TIMEOUT 600 COST 100 LABELS sim)

# Ranges split, merge and move while nodes fail.
foreach(run "bank 1..15" "register 16..30" "backup 31..50")
  separate_arguments(run)
  list(GET run 0 workload)
  list(GET run 1 seeds)
  add_test(NAME sim_${workload}_merges COMMAND ${run_sim} --seeds=${seeds} --nodes=4 --workload=${workload}
    --stack=kv --nemesis=split,merge,move,crash,partition --duration=4)
  set_tests_properties(sim_${workload}_merges PROPERTIES TIMEOUT 600 LABELS sim)
endforeach()

# One node that becomes three while it works: learners, RaftSnapshots, voters, and crashes between them.
foreach(run "bank server 1..20" "register kv 21..40" "load kv 41..50")
  separate_arguments(run)
  list(GET run 0 workload)
  list(GET run 1 stack)
  list(GET run 2 seeds)
  add_test(NAME sim_${workload}_grows COMMAND ${run_sim} --seeds=${seeds} --grow --workload=${workload} --stack=${stack}
                                              --nemesis=all --duration=4)
  set_tests_properties(sim_${workload}_grows PROPERTIES TIMEOUT 600 COST 100 LABELS sim)
endforeach()

# A node comes back with an old copy of its disk.
add_test(NAME sim_old_copies COMMAND ${run_sim} --seeds=1..20 --workload=register --nemesis=old-copy,crash --duration=12)
set_tests_properties(sim_old_copies PROPERTIES TIMEOUT 600 COST 100 LABELS sim)

# A node runs twice; and what operators and machines do besides all other faults.
add_test(NAME sim_twins COMMAND ${run_sim} --seeds=1..20 --workload=register --nemesis=twin --duration=16)
add_test(NAME sim_operation COMMAND ${run_sim} --seeds=1..40 --workload=bank --nemesis=operation --duration=12)
set_tests_properties(sim_twins sim_operation PROPERTIES TIMEOUT 600 COST 100 LABELS sim)

# Data that one node's disk does not give back.
add_test(NAME sim_bad_blocks COMMAND ${run_sim} --seeds=1..30 --nemesis=bad-blocks --workload=bank --stack=kv --duration=4)
add_test(NAME sim_bad_blocks_and_more COMMAND ${run_sim} --seeds=31..50 --nemesis=bad-blocks,crash,split,lease-transfer
                                              --workload=register --duration=4)
set_tests_properties(sim_bad_blocks sim_bad_blocks_and_more PROPERTIES TIMEOUT 600 COST 100 LABELS sim)

# Seeds that once found a bug.
add_test(NAME sim_corpus COMMAND ${ORRERY_STEP_BACK} ${CMAKE_CURRENT_SOURCE_DIR}/run_corpus.sh $<TARGET_FILE:dbserver>
         ${CMAKE_CURRENT_SOURCE_DIR}/seeds.txt)
set_tests_properties(sim_corpus PROPERTIES TIMEOUT 600 COST 100 LABELS sim)

# A run that must fail does.
add_test(NAME sim_finds_loss COMMAND ${ORRERY_STEP_BACK} ${CMAKE_CURRENT_SOURCE_DIR}/check_finds_loss.sh $<TARGET_FILE:dbserver>)
set_tests_properties(sim_finds_loss PROPERTIES TIMEOUT 600 COST 100 LABELS sim)

# The same seed gives the same run in two processes, and on both back ends.
add_test(NAME sim_determinism COMMAND ${ORRERY_STEP_BACK} ${CMAKE_CURRENT_SOURCE_DIR}/check_determinism.sh $<TARGET_FILE:dbserver>)
set_tests_properties(sim_determinism PROPERTIES TIMEOUT 600 COST 100 LABELS sim)

# Each planted bug violates its rule. Any change can shift which seeds detect it, so they are searched and cached.
foreach(part RANGE 1 4)
  add_test(NAME sim_planted_${part} COMMAND ${ORRERY_STEP_BACK} ${CMAKE_CURRENT_SOURCE_DIR}/check_planted.py
           $<TARGET_FILE:dbserver> ${CMAKE_CURRENT_BINARY_DIR}/planted_cache --part ${part} 4)
  set_tests_properties(sim_planted_${part} PROPERTIES TIMEOUT 7200 COST 150 LABELS "sim;full")
endforeach()
