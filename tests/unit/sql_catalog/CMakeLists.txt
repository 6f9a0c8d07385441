# Two programs, since a process is either in the world of threads or in that of the simulation.
orrery_test(sql_catalog DEPS sql_catalog sql_types runtime_threads test_fake_kv
  SOURCES authentication_rules_test.cc catalog_test.cc catalog_functions_test.cc narrowed_view_test.cc privilege_rules_test.cc
    role_changes_test.cc role_resolver_test.cc sequence_counters_test.cc statistics_collector_test.cc
    virtual_tables_test.cc)
orrery_test(sql_catalog_leases DEPS sql_catalog sql_types runtime_sim test_fake_kv
  SOURCES access_hold_sim_test.cc lease_renewal_sim_test.cc sequence_holder_test.cc)
