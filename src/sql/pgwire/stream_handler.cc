// The stream handler: from a stream's events to the connection and back.
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/pgwire/connection.h"

namespace orrery::sql::pgwire {
namespace {

using runtime::ByteStream;
using runtime::Context;
using runtime::StreamEvent;
using runtime::StreamNext;

constexpr size_t kReadBytes = 16 << 10;
constexpr int kReadsMax = 64;             // at one go, of a client that sends without end
constexpr Duration kLastWordTimeout = 2s;  // for a client that does not read why the server ends the conversation

class StreamFlusher final : public Flusher {
 public:
  explicit StreamFlusher(ByteStream& stream) : stream_(stream) {}
  Status Flush(const Context& context, std::string_view bytes) override { return stream_.Write(context, bytes); }

 private:
  ByteStream& stream_;
};

class ConnectionHandler final : public runtime::StreamHandler {
 public:
  template <class Peer>  // its name, or its visit
  ConnectionHandler(SessionFactory& sessions, const ConnectionLimits& limits, Peer peer)
      : connection_(sessions, limits, std::move(peer)) {}

  void SetWaker(std::shared_ptr<runtime::StreamWaker> waker) override {
    connection_.SetWaker([waker = std::move(waker)] { waker->Wake(); });
  }

  StreamNext Handle(const Context& context, ByteStream& stream, StreamEvent event) override {
    switch (event) {
      case StreamEvent::kIdleTimeout:
        connection_.OnIdleTimeout();
        break;
      case StreamEvent::kStopping:
        connection_.Shutdown({Code::kUnavailable, "57P01", "terminating connection due to administrator command"});
        break;
      case StreamEvent::kReadable:
        return OnReadable(context, stream);
      case StreamEvent::kWoken:
        connection_.OnWoken();
        if (!connection_.finished() && Answer(context, stream).ok()) return OnReadable(context, stream);
        break;
    }
    IgnoreError(Answer(context, stream), "the connection is closed anyway");
    return {StreamNext::Action::kClose};
  }

 private:
  StreamNext OnReadable(const Context& context, ByteStream& stream) {
    StreamFlusher flusher(stream);
    char buffer[kReadBytes];
    bool has_spoken = false;  // the client
    for (int i = 0; i < kReadsMax && !context.cancelled(); ++i) {
      const auto count = stream.TryRead(buffer, sizeof buffer);
      if (!count.ok() || (*count && **count == 0)) return {StreamNext::Action::kClose};  // the client has gone
      if (!*count) break;
      has_spoken = true;
      if (!connection_.Consume(context, std::string_view(buffer, **count), flusher).ok() ||
          !Answer(context, stream).ok() || connection_.finished()) {
        return {StreamNext::Action::kClose};
      }
      if (connection_.wants_tls() && !ShakeHands(context, stream)) return {StreamNext::Action::kClose};
    }
    connection_.Shrink();
    StreamNext next{.idle_timeout = Silence(context, has_spoken)};
    if (const auto keepalive = connection_.keepalive(); keepalive != keepalive_)
      next.keepalive = keepalive_ = keepalive;
    return next;
  }

  // For how long the client may be silent from now on. What it is told meanwhile does not count.
  Duration Silence(const Context& context, bool has_spoken) {
    if (connection_.IdleTimeout() == Duration::zero()) return Duration::zero();  // mostly, and without the clock
    const MonoTime now = context.runtime().clock().MonoNow();
    if (has_spoken) silent_since_ = now;
    return connection_.IdleTimeout(now - silent_since_);
  }

  bool ShakeHands(const Context& context, ByteStream& stream) {
    const std::string received = connection_.TakeReceived();
    connection_.OnTls(stream.StartTls(context.WithTimeout(connection_.IdleTimeout()), received));
    return !connection_.finished();
  }

  Status Answer(const Context& context, ByteStream& stream) {
    if (connection_.output().empty()) return OkStatus();
    // A stopping server still tells its clients why: that write must not see the cancelled context.
    const Status written = stream.Write(
        connection_.finished() ? context.Detached().WithTimeout(kLastWordTimeout) : connection_.OutputContext(context),
        connection_.output());
    connection_.ClearOutput();
    return written;
  }

  Connection connection_;
  MonoTime silent_since_;
  std::optional<runtime::Keepalive> keepalive_;  // the stream's
};

}  // namespace

std::unique_ptr<runtime::StreamHandler> NewStreamHandler(SessionFactory& sessions, const ConnectionLimits& limits,
                                                         std::string peer) {
  return std::make_unique<ConnectionHandler>(sessions, limits, std::move(peer));
}
std::unique_ptr<runtime::StreamHandler> NewStreamHandler(SessionFactory& sessions, const ConnectionLimits& limits,
                                                         std::unique_ptr<Visit> visit) {
  return std::make_unique<ConnectionHandler>(sessions, limits, std::move(visit));
}

}  // namespace orrery::sql::pgwire
