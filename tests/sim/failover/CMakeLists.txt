# A program of its own: what has run on threads cannot be simulated in the same process.
orrery_test(sim_failover DEPS simulator)
set_tests_properties(sim_failover PROPERTIES COST 110)
