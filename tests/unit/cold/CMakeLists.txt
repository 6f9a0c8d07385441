orrery_test(cold DEPS cold runtime_sim test_fake_kv)
