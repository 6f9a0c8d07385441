orrery_test(sim_checker DEPS simulator)
add_subdirectory(failover)
add_subdirectory(founding)
add_subdirectory(rounds)
add_subdirectory(upgrade)

# Long tests begin first (COST), so that the last minute has work for all processors.
set(run_sim ${ORRERY_STEP_BACK} $<TARGET_FILE:dbserver> sim)

# sim_test(NAME SEEDS LAST OPTION…): ./dev test runs the SEEDS (A..B), and --full also those from there to LAST.
function(sim_test name seeds last)
  string(REGEX MATCH "[0-9]+$" next ${seeds})
  math(EXPR next "${next} + 1")
  if(next GREATER last)
    message(FATAL_ERROR "sim_${name}_long has no seeds: ${next}..${last}")
  endif()
  add_test(NAME sim_${name} COMMAND ${run_sim} --seeds=${seeds} ${ARGN})
  add_test(NAME sim_${name}_long COMMAND ${run_sim} --seeds=${next}..${last} ${ARGN})
  set_tests_properties(sim_${name} PROPERTIES TIMEOUT 600 COST 100 LABELS sim)
  set_tests_properties(sim_${name}_long PROPERTIES TIMEOUT 3600 COST 150 LABELS "sim;full")
endfunction()

# Whole clusters under faults. Each seed has its own cluster and faults.
foreach(workload bank register schema backup)
  sim_test(${workload} 1..20 100 --workload=${workload})
endforeach()
sim_test(load 1..10 100 --workload=load)

# The archive, and restores of random moments.
sim_test(archive 1..15 40 --workload=archive)

# A row as a lock, while leases are lost and moved.
sim_test(ledger 1..15 30 --workload=ledger)
# Clients that do not retry.
sim_test(counters 1..10 500 --workload=counters)
sim_test(regions 1..8 500 --workload=regions)
sim_test(regions_calm 1..4 200 --workload=regions --nemesis=none)
sim_test(residency 1..4 200 --workload=residency --nodes=6)
sim_test(region_lost 1..3 200 --workload=regions --nodes=6 --nemesis=zone,split,merge,lease-transfer,clock)
sim_test(no_retries 1..10 500 --workload=counters --nemesis=other-node,split,merge,lease-transfer,clock)
sim_test(mixed 1..10 200 --workload=mixed)
sim_test(mixed_late 1..6 200 --workload=mixed --nemesis=late,split,merge,lease-transfer)
sim_test(mixed_link 1..3 100 --workload=mixed --nemesis=link,split,lease-transfer --pace=200)
sim_test(mixed_bystander 1..3 100 --workload=mixed --nemesis=other-node,late,split,lease-transfer,clock)
sim_test(bank_suspended 1..4 100 --workload=bank --nemesis=suspend,split,lease-transfer)
sim_test(mixed_suspended 1..2 100 --workload=mixed --nemesis=suspend,split,lease-transfer)
sim_test(reports 1..8 20 --workload=reports)

# Online schema changes and the consumers of changes, under writes.
sim_test(migration 1..10 1000 --workload=migration --duration=4)
set(range_faults --nodes=4 --nemesis=split,merge,move,crash,partition --duration=4)
sim_test(feed 1..6 300 --workload=feed ${range_faults})
sim_test(publication 1..4 100 --workload=publication ${range_faults})
sim_test(cold 1..4 100 --workload=cold ${range_faults})
sim_test(spans 1..3 100 --workload=spans)

# The workloads and checkers of the fault suite, and a user's SQL.
foreach(workload append register redis set long-fork monotonic mutex keys trigger outcomes bank orders tpcc ycsb)
  sim_test(sql_${workload} 1..2 3 --workload=sql-${workload} --duration=4)
endforeach()
sim_test(sql_sequence 1..4 20 --workload=sql-sequence --duration=6)
set_tests_properties(sim_sql_orders PROPERTIES LABELS "sim;full")
sim_test(zones 1..3 1000 --workload=sql-stale --nodes=6 --nemesis=zone,split,merge,move,crash,clock --duration=4
  --pace=200)
add_test(NAME sim_own_sql COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_own_sql.py $<TARGET_FILE:dbserver>)
set_tests_properties(sim_own_sql PROPERTIES TIMEOUT 600 LABELS sim)

# Few enough for the sanitizers.
foreach(workload bank ledger schema backup)
  add_test(NAME sim_sample_${workload} COMMAND ${run_sim} --seeds=101..103 --nodes=3 --workload=${workload})
  set_tests_properties(sim_sample_${workload} PROPERTIES TIMEOUT 600 LABELS sim)
endforeach()

# Nodes that have no replica of what their clients read.
sim_test(cache 1..12 50 --workload=cache)
sim_test(redis_jobs 1..8 100 --workload=redis-jobs)
sim_test(cache_five_nodes 1..6 30 --nodes=5 --workload=cache)

# One node, whose transactions over several ranges commit in one phase.
foreach(workload bank register)
  add_test(NAME sim_${workload}_one_node COMMAND ${run_sim} --seeds=1..100 --nodes=1 --workload=${workload} --stack=kv)
  set_tests_properties(sim_${workload}_one_node PROPERTIES TIMEOUT 600 COST 100 LABELS sim)
endforeach()

# Ranges that different nodes lead, so that nearly all commits are parallel ones.
sim_test(bank_spread 4000001..4000012 4000034 --nodes=5 --workload=bank --stack=kv --spread --duration=4)
sim_test(register_spread 4000151..4000175 4000223 --workload=register --stack=kv --spread --duration=4)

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
sim_test(twins 1..8 20 --workload=register --nemesis=twin --duration=16)
sim_test(operation 1..15 40 --workload=bank --nemesis=operation --duration=12)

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

add_test(NAME commit_model COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_model.py)
set_tests_properties(commit_model PROPERTIES TIMEOUT 300 LABELS sim)

# Each planted bug violates its rule. Any change can shift which seeds detect it, so they are searched and cached.
foreach(part RANGE 1 4)
  add_test(NAME sim_planted_${part} COMMAND ${ORRERY_STEP_BACK} ${CMAKE_CURRENT_SOURCE_DIR}/check_planted.py
           $<TARGET_FILE:dbserver> ${CMAKE_CURRENT_BINARY_DIR}/planted_cache --part ${part} 4)
  set_tests_properties(sim_planted_${part} PROPERTIES TIMEOUT 7200 COST 150 LABELS "sim;full")
endforeach()
