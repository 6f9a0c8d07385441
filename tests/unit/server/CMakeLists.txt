orrery_test(server DEPS server runtime_threads SOURCES active_clients_test.cc
  audit_test.cc certificates_test.cc event_log_test.cc http_test.cc incarnations_test.cc
  monitoring_test.cc news_test.cc range_admin_test.cc replication_protocol_test.cc retention_test.cc
  told_address_test.cc)
orrery_test(lock_survey DEPS monitoring runtime_sim SOURCES lock_survey_test.cc)
orrery_test(server_caught_up SOURCES caught_up_test.cc DEPS kv_api)
