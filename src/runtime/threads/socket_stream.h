// SocketStream: a connected socket as a ByteStream, and what sockets share.
//
// How waits are interrupted: sockets are blocking, so that an idle reader costs one system call a request.
// Cancellation and Close shut the socket down, which ends a blocked recv, send or accept at once; the
// descriptor itself is closed only by the owner's destructor, so its number cannot be re-used under a waiter.
//
// TLS, once it has begun, stands between the stream's callers and the socket: a TlsSession turns one side's bytes into the
// other's, and all waiting is done here, as it is without it.
#pragma once

#include <sys/socket.h>

#include <atomic>
#include <string>

#include "orrery/runtime/runtime.h"
#include "runtime/cancel_scope.h"
#include "runtime/raw_mutex.h"
#include "runtime/threads/fd.h"
#include "runtime/threads/tls/certificate_folder.h"
#include "runtime/threads/tls/tls_session.h"

namespace orrery::runtime {

struct Keepalive;  // stream_server.h

// While it lives, cancellation of the context shuts the socket down.
class ShutdownOnCancel final : public CancelScope::Listener {
 public:
  ShutdownOnCancel(const Context& context, int fd, int how) : scope_(CancelScope::Of(context)), fd_(fd), how_(how) {
    registered_ = scope_ && scope_->Register(*this);
    if (scope_ && !registered_) OnCancelled();
  }
  ~ShutdownOnCancel() {
    if (registered_) scope_->Unregister(*this);
  }
  void OnCancelled() override { ::shutdown(fd_, how_); }

 private:
  CancelScope* scope_;
  const int fd_;
  const int how_;
  bool registered_ = false;
};

inline bool HasDeadline(const Context& context) { return context.deadline() != MonoTime::Infinite(); }
// OK when `events` of poll(2) came (or the socket was shut down), DeadlineExceeded when the deadline did.
Status PollUntil(const Context& context, int fd, short events);

class SocketStream final : public ByteStream {
 public:
  // `certificates`: null where there is no TLS.
  SocketStream(OwnedFd fd, std::string peer, std::shared_ptr<const CertificateFolder> certificates = nullptr);

  StatusOr<size_t> Read(const Context& context, char* buffer, size_t size) override;
  StatusOr<std::optional<size_t>> TryRead(char* buffer, size_t size) override;
  Status Write(const Context& context, std::string_view bytes) override;
  bool Readable() override;
  std::string peer() const override { return peer_; }
  StatusOr<TlsPeer> StartTls(const Context& context, std::string_view received) override;
  void Close() override;
  void SetKeepalive(const Keepalive& keepalive);
  // Writes what the socket takes at once and drops it from `bytes`. Never blocks. With TLS some of it may stay here, until
  // the next Write, of nothing perhaps.
  Status TryWrite(std::string_view& bytes);
  bool has_unsent() const { return !unsent_.empty(); }

  // As StartTls, for either end.
  Status Shake(const Context& context, TlsEnd end, std::string_view received);
  // Null before.
  const TlsSession* tls() const { return tls_.get(); }
  const CertificateFolder* certificates() const { return certificates_.get(); }

  // For the stream server, whose polling is edge-triggered: bytes that come later are a new event.
  // May a read that fills less than its buffer be taken for the last one? Not if the end of the stream can
  // stand behind it (epoll(7), "Possible pitfalls": it says nothing about EOF).
  enum class ShortRead { kIsLast, kIsNotLast };
  void StartEvent(ShortRead short_read) {
    exhausted_ = false;
    short_read_ = short_read;
  }
  // All there was when the event came has been read.
  bool exhausted() const { return exhausted_ && !has_input(); }
  // There are bytes to read of which the socket knows nothing any more.
  bool has_input() const { return tls_ && tls_->has_input(); }
  int fd() const { return fd_.get(); }

 private:
  // Read, TryRead and Write of what the socket carries. Those that write drop what was sent from `bytes`.
  StatusOr<size_t> Receive(const Context& context, char* buffer, size_t size);
  StatusOr<std::optional<size_t>> TryReceive(char* buffer, size_t size);
  Status Send(const Context& context, std::string_view& bytes);
  // Sends until all is sent or the socket would block, and drops what was sent from `bytes`.
  Status SendSome(std::string_view& bytes, int flags);
  StatusOr<std::optional<size_t>> Decrypt(char* buffer, size_t size);
  // Adds some of `bytes` to what is unsent.
  Status Encrypt(std::string_view& bytes);
  Status SendUnsent(const Context& context);

  OwnedFd fd_;
  const std::string peer_;
  const std::shared_ptr<const CertificateFolder> certificates_;
  std::atomic<bool> closed_{false};
  bool exhausted_ = false;  // the reader's
  ShortRead short_read_ = ShortRead::kIsNotLast;
  internal::RawMutex tls_mutex_;     // the session is one for who reads and who writes; never held over a wait
  std::unique_ptr<TlsSession> tls_;  // set once; used under tls_mutex_
  std::string unsent_;               // the writer's: encrypted
};

}  // namespace orrery::runtime
