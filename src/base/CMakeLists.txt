orrery_library(base LIBS absl::symbolize)
