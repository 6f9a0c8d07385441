orrery_library(runtime_threads DEPS base runtime LIBS Boost::context gRPC::grpc++ OpenSSL::SSL CURL::libcurl Threads::Threads
  nlohmann_json::nlohmann_json EXPAT::EXPAT)
