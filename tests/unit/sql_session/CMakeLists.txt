orrery_test(sql_session DEPS base runtime runtime_threads sql_types sql_session test_fake_kv
  SOURCES deadlock_watch_test.cc held_tables_test.cc literals_test.cc setting_layer_test.cc settings_test.cc
    statement_frame_test.cc)
orrery_test(sql_session_time DEPS base runtime runtime_sim sql_types sql_session test_fake_kv
  SOURCES long_statements_sim_test.cc snapshot_times_test.cc statistics_keeper_test.cc)
orrery_test(sql_session_outcomes DEPS base runtime runtime_sim sql_types sql_session test_fake_kv
  SOURCES outcome_log_test.cc)
orrery_test(sql_session_guards DEPS base runtime runtime_sim sql_types sql_session test_fake_kv
  SOURCES containment_test.cc output_failure_test.cc routine_guards_test.cc)
