// SocketStream, with TLS or without it: what its callers see.
#include <fcntl.h>
#include <poll.h>

#include <utility>

#include "orrery/base/ignore_error.h"
#include "runtime/threads/blocking.h"
#include "runtime/threads/poll_set.h"
#include "runtime/threads/socket_stream.h"

namespace orrery::runtime {

using internal::RawLock;

namespace {

constexpr size_t kReceiveBytes = 17 << 10;   // a whole record
constexpr Duration kHandshakeTimeout = 30s;  // whatever the caller's patience is

// Waits for the peer's part of a handshake. On a task of a stream server the socket is polled by its server, so that
// peers that say nothing cost no threads: under a second number, as the first one is there already, for the
// stream's own events.
class HandshakePoll {
 public:
  explicit HandshakePoll(const SocketStream& stream)
      : stream_(stream),
        second_(internal::CurrentPollSet() ? ::fcntl(stream.fd(), F_DUPFD_CLOEXEC, 0) : -1),
        polled_(second_.get()) {
    if (second_.valid()) polled_.MoveTo(internal::CurrentPollSet());
  }
  // The system forgets a socket only with its last number.
  ~HandshakePoll() { polled_.MoveTo(nullptr); }
  HandshakePoll(const HandshakePoll&) = delete;
  HandshakePoll& operator=(const HandshakePoll&) = delete;

  // Until something may be there to read. `context` has a deadline.
  Status Await(const Context& context) {
    const ShutdownOnCancel guard(context, stream_.fd(), SHUT_RD);
    if (polled_.set())
      return polled_.Await(context.deadline()) ? OkStatus() : DeadlineExceededError("deadline exceeded");
    const internal::BlockingSection section;
    return PollUntil(context, stream_.fd(), POLLIN);
  }

 private:
  const SocketStream& stream_;
  const OwnedFd second_;
  internal::PolledFd polled_;
};

}  // namespace

StatusOr<size_t> SocketStream::Read(const Context& context, char* buffer, size_t size) {
  if (!tls_) return Receive(context, buffer, size);
  while (true) {
    ASSIGN_OR_RETURN(const auto count, Decrypt(buffer, size));
    if (count) return *count;
    char received[kReceiveBytes];
    ASSIGN_OR_RETURN(const size_t n, Receive(context, received, sizeof received));
    if (n == 0) return size_t(0);
    const RawLock lock(tls_mutex_);
    tls_->Feed({received, n});
  }
}

StatusOr<std::optional<size_t>> SocketStream::TryRead(char* buffer, size_t size) {
  if (!tls_) return TryReceive(buffer, size);
  while (true) {
    ASSIGN_OR_RETURN(const auto count, Decrypt(buffer, size));
    if (count) return count;
    char received[kReceiveBytes];
    ASSIGN_OR_RETURN(const auto n, TryReceive(received, sizeof received));
    if (!n || *n == 0) return n;
    const RawLock lock(tls_mutex_);
    tls_->Feed({received, *n});
  }
}

StatusOr<std::optional<size_t>> SocketStream::Decrypt(char* buffer, size_t size) {
  const RawLock lock(tls_mutex_);
  auto read = tls_->Read(buffer, size);
  return read.ok() ? std::move(read) : read.status().Annotate("reading from " + peer_);
}

Status SocketStream::Encrypt(std::string_view& bytes) {
  const RawLock lock(tls_mutex_);
  const Status taken = tls_->Write(bytes);
  if (unsent_.empty()) unsent_ = tls_->TakeOutput();
  else unsent_ += tls_->TakeOutput();
  return taken;
}

Status SocketStream::SendUnsent(const Context& context) {
  std::string_view rest = unsent_;
  const Status sent = Send(context, rest);
  unsent_.erase(0, unsent_.size() - rest.size());
  return sent;
}

Status SocketStream::Write(const Context& context, std::string_view bytes) {
  if (!tls_) return Send(context, bytes);
  do {
    RETURN_IF_ERROR(Encrypt(bytes));
    RETURN_IF_ERROR(SendUnsent(context));
  } while (!bytes.empty());
  unsent_ = std::string();
  return OkStatus();
}

Status SocketStream::TryWrite(std::string_view& bytes) {
  if (!tls_) return SendSome(bytes, MSG_DONTWAIT);
  do {
    RETURN_IF_ERROR(Encrypt(bytes));
    std::string_view rest = unsent_;
    RETURN_IF_ERROR(SendSome(rest, MSG_DONTWAIT));
    unsent_.erase(0, unsent_.size() - rest.size());
  } while (!bytes.empty() && unsent_.empty());
  return OkStatus();
}

StatusOr<TlsPeer> SocketStream::StartTls(const Context& context, std::string_view received) {
  if (!certificates_) return FailedPreconditionError("this node has no certificate");
  RETURN_IF_ERROR(Shake(context, TlsEnd::kServer, received));
  TlsPeer peer = tls_->Peer();
  if (peer.common_name.find('\0') == std::string::npos) return peer;
  const Status hidden(Code::kPermissionDenied, "the name in the certificate holds a zero byte");
  certificates_->Refused(peer_, hidden);
  return hidden;
}

Status SocketStream::Shake(const Context& context, TlsEnd end, std::string_view received) {
  const Context limited = context.WithTimeout(kHandshakeTimeout);
  auto session = std::make_unique<TlsSession>(*certificates_->current(), end);
  if (!received.empty()) session->Feed(received);
  HandshakePoll poll(*this);
  while (true) {
    const StatusOr<bool> done = session->Shake();
    const std::string output = session->TakeOutput();
    std::string_view rest = output;
    const Status sent = Send(limited, rest);  // what went wrong, too
    if (!done.ok()) {
      if (done.status().code() != Code::kUnavailable) certificates_->Refused(peer_, done.status());
      return done.status();
    }
    RETURN_IF_ERROR(sent);
    if (*done) break;
    char bytes[kReceiveBytes];
    short_read_ = ShortRead::kIsNotLast;
    ASSIGN_OR_RETURN(auto count, TryReceive(bytes, sizeof bytes));
    while (!count) {
      RETURN_IF_ERROR(poll.Await(limited));
      ASSIGN_OR_RETURN(count, TryReceive(bytes, sizeof bytes));
    }
    RETURN_IF_ERROR(context.Check());
    if (*count == 0) return UnavailableError("the peer has gone in the middle of the TLS handshake");
    session->Feed({bytes, *count});
  }
  tls_ = std::move(session);
  return OkStatus();
}

void SocketStream::Close() {
  if (!closed_.exchange(true, std::memory_order_relaxed) && tls_) {
    std::string last;
    {
      const RawLock lock(tls_mutex_);
      tls_->End();
      last = tls_->TakeOutput();
    }
    // If another task writes, this may come into the middle: the peer takes it for damage, as it does a missing end.
    std::string_view rest = last;
    IgnoreError(SendSome(rest, MSG_DONTWAIT), "the connection is closing");
  }
  ::shutdown(fd_.get(), SHUT_RDWR);
}

}  // namespace orrery::runtime
