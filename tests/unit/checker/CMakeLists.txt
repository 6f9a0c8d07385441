orrery_test(checker DEPS checker workload)
