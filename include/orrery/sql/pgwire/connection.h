// Connection: the server's side of PostgreSQL's protocol 3.0 as an incremental state machine, and the stream
// handler that drives one (docs/formats/pgwire.md; PostgreSQL documentation, chapter 55).
//
// Give it bytes, call Consume, send what stands in output(). All complete messages are processed in one call
// and answered together, so a pipeline costs one write. Not thread-safe: one task at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/stream_server.h"
#include "orrery/runtime/tls.h"
#include "orrery/sql/pgwire/gatekeeper.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::sql::pgwire {

struct ConnectionLimits {
  size_t message_bytes_max = size_t{64} << 20;    // a longer Query, Parse, Bind is skipped: ERROR 54000
  size_t small_message_bytes_max = 10'000;        // of Sync, Execute, Describe, …: FATAL 08P01 (as PostgreSQL)
  size_t startup_bytes_max = 10'000;              // PostgreSQL's MAX_STARTUP_PACKET_LENGTH
  // Output beyond this is sent while a statement still runs; until then it can be taken back (B40).
  size_t output_bytes_max = size_t{256} << 10;
};

// Sends bytes of a running statement. Called by Consume when output() is over its bound.
class Flusher {
 public:
  virtual ~Flusher() = default;
  virtual Status Flush(const runtime::Context& context, std::string_view bytes) = 0;
};

class Connection {
 public:
  // Whoever comes is believed.
  Connection(SessionFactory& sessions, ConnectionLimits limits, std::string peer);
  // Whoever comes has to show who it is.
  Connection(SessionFactory& sessions, ConnectionLimits limits, std::unique_ptr<Visit> visit);
  ~Connection();

  // Appends the client's bytes and processes what is complete. Errors of statements go to the client; an
  // error here means that the flusher failed: the client has gone.
  Status Consume(const runtime::Context& context, std::string_view bytes, Flusher& flusher);
  // What to send now. ClearOutput once it is sent.
  std::string_view output() const;
  void ClearOutput();
  // The context in which to send it (front_end.h).
  runtime::Context OutputContext(const runtime::Context& context) const;
  // Once the output is sent, the stream has to start TLS, with the bytes that were taken for the client's first ones;
  // OnTls says how that went.
  bool wants_tls() const;
  std::string TakeReceived();
  void OnTls(const StatusOr<runtime::TlsPeer>& peer);
  // The client is silent: gives back memory that only a large message or result had needed.
  void Shrink();
  // The conversation is over: send output(), then close.
  bool finished() const;
  // How long from now on to wait for the client's next bytes; zero: for ever. OnIdleTimeout when it passes.
  Duration IdleTimeout(Duration silent_for = Duration::zero()) const;
  void OnIdleTimeout();
  // Gets OnWoken called while the client is silent: any task may use it until the connection is destroyed.
  void SetWaker(std::function<void()> wake);
  void OnWoken();
  // For the stream; the system's own until a session is open.
  std::optional<runtime::Keepalive> keepalive() const;
  // FATAL with that error, for a server that stops (57P01).
  void Shutdown(const Status& error);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

// Reads, consumes and writes whenever the client has sent something. What is kept between two messages (a block,
// a COPY under way) stands in the connection, so a silent client needs no task.
std::unique_ptr<runtime::StreamHandler> NewStreamHandler(SessionFactory& sessions, const ConnectionLimits& limits,
                                                         std::string peer);
std::unique_ptr<runtime::StreamHandler> NewStreamHandler(SessionFactory& sessions, const ConnectionLimits& limits,
                                                         std::unique_ptr<Visit> visit);
// What a client is told that gets no handler.
std::string FatalMessage(const Status& status);

}  // namespace orrery::sql::pgwire
