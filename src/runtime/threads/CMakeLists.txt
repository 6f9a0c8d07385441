orrery_library(runtime_threads DEPS base runtime LIBS Boost::context gRPC::grpc++ OpenSSL::SSL CURL::libcurl Threads::Threads
  nlohmann_json::nlohmann_json EXPAT::EXPAT absl::status z)

# rpc/grpc_limits.cc and rpc/grpc_certificates.cc intercept these calls of gRPC.
foreach(symbol SSL_get1_peer_certificate _Z19grpc_msg_decompress26grpc_compression_algorithmP17grpc_slice_bufferS1_
    _Z31grpc_chttp2_header_parser_parsePvP21grpc_chttp2_transportP18grpc_chttp2_streamRK10grpc_slicei)
  target_link_options(orrery_runtime_threads INTERFACE LINKER:--wrap=${symbol},--undefined=__wrap_${symbol})
endforeach()
