#include "runtime/threads/rpc/rpc_server.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "orrery/runtime/client_hello.h"
#include "runtime/threads/socket_stream.h"

namespace orrery::runtime {
namespace {

using AcceptorType = grpc::ServerBuilder::experimental_type::ExternalConnectionType;

constexpr int kIdleMs = 10 * 60 * 1000;  // a connection without a call; clients connect anew by themselves
constexpr int kStreamsMax = 200;         // of a connection

}  // namespace

StatusOr<std::unique_ptr<RpcServer>> RpcServer::Start(grpc::CallbackGenericService& service,
                                                      const CertificateFolder* certificates, size_t message_bytes_max) {
  auto made = std::make_unique<RpcServer>();
  grpc::ServerBuilder builder;
  builder.RegisterCallbackGenericService(&service);
  builder.SetMaxReceiveMessageSize(int(message_bytes_max));
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 500);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PING_STRIKES, 0);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS, kIdleMs);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, kStreamsMax);
  made->plain_ =
      builder.experimental().AddExternalConnectionAcceptor(AcceptorType::FROM_FD, grpc::InsecureServerCredentials());
  if (certificates) {
    made->credentials_ = std::make_shared<RpcCredentials>(*certificates);
    made->tls_ = builder.experimental().AddExternalConnectionAcceptor(AcceptorType::FROM_FD, made->credentials_);
  }
  made->server_ = builder.BuildAndStart();
  if (!made->server_) return InternalError("gRPC does not start");
  return made;
}

void RpcServer::Take(int fd, Wire wire) {
  Acceptor::NewConnectionParameters connection;
  connection.fd = ::fcntl(fd, F_DUPFD_CLOEXEC, 0);  // gRPC's own
  if (connection.fd < 0) return;
  ::fcntl(connection.fd, F_SETFL, ::fcntl(connection.fd, F_GETFL) | O_NONBLOCK);
  (wire == Wire::kTls ? tls_ : plain_)->HandleNewConnection(&connection);
}

void RpcServer::Stop() {
  server_->Shutdown(std::chrono::system_clock::time_point());  // long past: cancels every stream at once
  server_->Wait();
}

bool RpcServer::IsPlain(const grpc::CallbackServerContext& context) {
  const auto peer = context.auth_context();
  if (!peer) return false;
  const auto types = peer->FindPropertyValues("transport_security_type");
  return types.size() == 1 && types.front() == "insecure";
}

bool SpeaksHttp2(const Context& context, int fd) {
  constexpr size_t kHelloBytesMax = 16 << 10;
  std::string hello(kTlsHeaderBytes, '\0');
  const auto peek = [&] {
    const int wanted = int(hello.size());
    ::setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &wanted, sizeof wanted);  // poll waits for all of it
    return PollUntil(context, fd, POLLIN).ok() &&
           ::recv(fd, hello.data(), hello.size(), MSG_PEEK | MSG_DONTWAIT) == ssize_t(hello.size());
  };
  bool offers = false;
  while (peek()) {
    const size_t needed = std::min(HelloBytes(hello), kHelloBytesMax);
    if (needed <= hello.size()) {
      offers = OffersProtocol(hello, "h2");
      break;
    }
    hello.resize(needed);
  }
  const int any = 1;
  ::setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &any, sizeof any);
  return offers;
}

}  // namespace orrery::runtime
