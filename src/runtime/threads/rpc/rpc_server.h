// RpcServer: gRPC's server without a port of its own: the transport gives it the connections that speak HTTP/2. Private
// to the gRPC transport.
#pragma once

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>

#include <cstddef>
#include <cstdint>
#include <memory>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "runtime/threads/rpc/rpc_credentials.h"
#include "runtime/threads/tls/certificate_folder.h"

namespace orrery::runtime {

class RpcServer {
 public:
  enum class Wire : uint8_t { kPlain, kTls };

  // `certificates`: null where there is no TLS.
  static StatusOr<std::unique_ptr<RpcServer>> Start(grpc::CallbackGenericService& service,
                                                    const CertificateFolder* certificates, size_t message_bytes_max);
  // Goes on with a connection of which nothing has been read; `fd` stays the caller's.
  void Take(int fd, Wire wire);
  // Cancels every call, and returns when gRPC is done with all.
  void Stop();
  // Whether nothing stands between this end and the other's socket. False if it is not known.
  static bool IsPlain(const grpc::CallbackServerContext& context);

 private:
  using Acceptor = grpc::experimental::ExternalConnectionAcceptor;
  std::unique_ptr<Acceptor> plain_;
  std::unique_ptr<Acceptor> tls_;                // null: there is none
  std::shared_ptr<RpcCredentials> credentials_;  // null, too
  std::unique_ptr<grpc::Server> server_;         // last: it uses the rest
};

// Whether the TLS client at the other end of a socket, of which nothing has been read, is going to speak HTTP/2.
bool SpeaksHttp2(const Context& context, int fd);

}  // namespace orrery::runtime
