orrery_library(workload DEPS base runtime checker LIBS absl::strings absl::str_format)
