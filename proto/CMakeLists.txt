# The API of programs in any language. Its messages as C++, in one library: nothing else is generated.
file(GLOB protos CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/orrery/v1/*.proto)
add_library(orrery_api_messages STATIC)
protobuf_generate(TARGET orrery_api_messages LANGUAGE cpp PROTOS ${protos} IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR}
  PROTOC_OUT_DIR ${CMAKE_CURRENT_BINARY_DIR})
target_compile_options(orrery_api_messages PRIVATE -w)
target_include_directories(orrery_api_messages SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(orrery_api_messages PUBLIC protobuf::libprotobuf)
install(DIRECTORY orrery DESTINATION share/orrery/proto FILES_MATCHING PATTERN "*.proto")
