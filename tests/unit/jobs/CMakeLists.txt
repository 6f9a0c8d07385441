orrery_test(jobs DEPS jobs runtime_sim test_fake_kv)
