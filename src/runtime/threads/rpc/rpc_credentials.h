// RpcCredentials: what gRPC's server shows its TLS clients: a CertificateFolder's certificates of the moment.
#pragma once

#include <grpc/grpc_security.h>
#include <grpcpp/security/server_credentials.h>

#include <memory>
#include <string>

#include "runtime/threads/tls/certificate_folder.h"

namespace orrery::runtime {

// gRPC has a provider that reads the files itself. It is not used, as it ends the process when it finds a key beside
// another key's certificate, as they are while somebody replaces them. This one gives what the folder has checked.
//
// It lives longer than the server.
class RpcCredentials final : public grpc::ServerCredentials {
 public:
  explicit RpcCredentials(const CertificateFolder& certificates);
  ~RpcCredentials() override;
  RpcCredentials(const RpcCredentials&) = delete;
  RpcCredentials& operator=(const RpcCredentials&) = delete;

  // Nothing here looks at a call's metadata before its handler.
  void SetAuthMetadataProcessor(const std::shared_ptr<grpc::AuthMetadataProcessor>& processor) override;

 private:
  static grpc_ssl_certificate_config_reload_status Fetch(void* self, grpc_ssl_server_certificate_config** config);
  int AddPortToServer(const std::string& address, grpc_server* server) override;

  const CertificateFolder& certificates_;
  std::shared_ptr<const TlsContext> shown_;  // Fetch's, which gRPC calls under its own lock
  grpc_server_credentials* credentials_ = nullptr;
};

}  // namespace orrery::runtime
