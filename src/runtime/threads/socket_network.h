// SocketNetwork: byte streams over TCP and unix sockets.
#pragma once

#include "orrery/runtime/transport.h"
#include "runtime/threads/name_cache.h"
#include "runtime/threads/socket_stream.h"

namespace orrery::runtime {

// As Network::Connect. Its streams, and those of a SocketNetwork's listeners, are SocketStreams. Without `names`, a host
// name is resolved again.
StatusOr<std::unique_ptr<SocketStream>> ConnectSocket(const Context& context, std::string_view address,
                                                      std::shared_ptr<const CertificateFolder> certificates = nullptr,
                                                      NameCache* names = nullptr);

class SocketNetwork final : public Network {
 public:
  // Without certificates there is no TLS.
  explicit SocketNetwork(std::shared_ptr<const CertificateFolder> certificates = nullptr)
      : certificates_(std::move(certificates)) {}
  bool has_tls() const override { return certificates_ != nullptr; }
  StatusOr<std::unique_ptr<Listener>> Listen(std::string_view address) override;
  StatusOr<std::unique_ptr<ByteStream>> Connect(const Context& context, std::string_view address) override;
  std::unique_ptr<StreamServer> NewStreamServer(const Context& context, const StreamServerOptions& options) override;

 private:
  const std::shared_ptr<const CertificateFolder> certificates_;
};

}  // namespace orrery::runtime
