orrery_library(checker DEPS base LIBS nlohmann_json::nlohmann_json absl::strings absl::str_format)
