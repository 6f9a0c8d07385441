orrery_test(feeds DEPS feeds runtime_sim test_fake_kv test_memory_objects)
