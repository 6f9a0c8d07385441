# A program of its own: what has run on threads cannot be simulated in the same process.
orrery_test(sim_upgrade DEPS simulator)
