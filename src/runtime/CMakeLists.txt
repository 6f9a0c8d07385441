find_library(LZ4_LIBRARY lz4 REQUIRED)
orrery_library(runtime DEPS base LIBS ${LZ4_LIBRARY})
target_link_libraries(orrery_runtime PRIVATE OpenSSL::Crypto absl::strings)
target_link_libraries(orrery_runtime PUBLIC absl::any_invocable absl::core_headers)
