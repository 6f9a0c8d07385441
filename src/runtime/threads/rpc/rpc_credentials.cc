#include "runtime/threads/rpc/rpc_credentials.h"

#include <grpc/grpc.h>

#include <utility>

#include "orrery/base/assert.h"

namespace orrery::runtime {

// A client's certificate is asked for and not judged: CertificateFolder::Examine does that, which knows the authorities
// of the moment, and the client and the log are told why it does not count.
RpcCredentials::RpcCredentials(const CertificateFolder& certificates)
    : certificates_(certificates),
      credentials_(grpc_ssl_server_credentials_create_with_options(
          grpc_ssl_server_credentials_create_options_using_config_fetcher(
              GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_BUT_DONT_VERIFY, Fetch, this))) {}

RpcCredentials::~RpcCredentials() { grpc_server_credentials_release(credentials_); }

void RpcCredentials::SetAuthMetadataProcessor(const std::shared_ptr<grpc::AuthMetadataProcessor>&) {
  ORRERY_ASSERT(false, "RpcCredentials: no metadata processor is set");
}

grpc_ssl_certificate_config_reload_status RpcCredentials::Fetch(void* self,
                                                                grpc_ssl_server_certificate_config** config) {
  auto& credentials = *static_cast<RpcCredentials*>(self);
  std::shared_ptr<const TlsContext> current = credentials.certificates_.current();
  if (current == credentials.shown_) return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_UNCHANGED;
  const grpc_ssl_pem_key_cert_pair pair{current->key_pem.c_str(), current->certificate_pem.c_str()};
  *config = grpc_ssl_server_certificate_config_create(current->authorities_pem.c_str(), &pair, 1);
  credentials.shown_ = std::move(current);
  return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_NEW;
}

int RpcCredentials::AddPortToServer(const std::string& address, grpc_server* server) {
  return grpc_server_add_http2_port(server, address.c_str(), credentials_);
}

}  // namespace orrery::runtime
