orrery_library(audit DEPS services backup)
