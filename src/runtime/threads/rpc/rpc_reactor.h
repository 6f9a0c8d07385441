// RpcReactor: a call of a program that is no node, between gRPC's threads and the task that serves it. Private to the
// gRPC transport.
//
// No mutex of ours is held while gRPC is called: it may run a reaction on the calling thread.
#pragma once

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/runtime/rpc.h"
#include "orrery/runtime/sync.h"
#include "runtime/threads/tls/certificate_folder.h"

namespace orrery::runtime {

class RpcReactor final : public grpc::ServerGenericBidiReactor,
                         public RpcCall,
                         public std::enable_shared_from_this<RpcReactor> {
 public:
  // `scope` is cancelled when the client has gone, or has had enough.
  RpcReactor(grpc::GenericCallbackServerContext& context, Context::Cancellable scope, size_t message_bytes_max);
  // It lives until gRPC and its task are done with it.
  void Start() { self_reference_ = shared_from_this(); }
  // What the certificate of a TLS client says, if this authority has signed it. The last word to be said otherwise.
  Status CheckPeer(const CertificateFolder* certificates);
  // Once, by the task that has served the call.
  void End(const RpcEnd& end);
  const Context& context() const { return scope_.context; }

  std::string_view method() const override { return method_; }
  const std::string& peer() const override { return peer_; }
  const std::optional<TlsPeer>& tls() const override { return tls_; }
  std::optional<std::string> Header(std::string_view name) const override;
  StatusOr<std::optional<std::string>> Read(const Context& context) override;
  Status Write(const Context& context, std::string message) override;

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnCancel() override { scope_.Cancel(); }
  void OnDone() override { self_reference_.reset(); }

 private:
  grpc::GenericCallbackServerContext& call_;
  const Context::Cancellable scope_;
  const size_t message_bytes_max_;
  const std::string method_;
  const std::string peer_;
  std::optional<TlsPeer> tls_;
  std::shared_ptr<RpcReactor> self_reference_;  // until OnDone
  grpc::ByteBuffer read_buffer_;
  grpc::ByteBuffer write_buffer_;

  Mutex mutex_{"rpc_reactor"};
  CondVar changed_;
  bool reading_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_message_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_more_ ABSL_GUARDED_BY(mutex_) = true;  // the client may say something yet
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_gone_ ABSL_GUARDED_BY(mutex_) = false;  // a write has failed
};

// "ipv4:127.0.0.1:40312", "ipv6:%5B::1%5D:40312" as ByteStream::peer() has them.
std::string PeerOfUri(std::string_view uri);

}  // namespace orrery::runtime
