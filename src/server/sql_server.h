// SqlServer: the PostgreSQL port. Accepts connections and gives them to a stream server, so that many of them
// share few threads.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "orrery/runtime/runtime.h"
#include "orrery/runtime/stream_server.h"
#include "orrery/sql/pgwire/gatekeeper.h"
#include "orrery/sql/session/client_session.h"
#include "server/active_clients.h"

namespace orrery::server {

class SqlServer {
 public:
  // `streams_max`: more than there may be sessions, so that the others are told why they get none.
  SqlServer(sql::SessionFactory& sessions, sql::pgwire::Gatekeeper& gate, size_t streams_max)
      : sessions_(sessions), gate_(gate), streams_max_(streams_max) {}
  Status Start(runtime::TaskGroup& group, std::string_view address);
  // No new connections; those open are told that the server stops, and ended. Any task, idempotent.
  void Stop();
  std::string address() const { return listener_->address(); }
  size_t connection_count() const { return streams_ ? streams_->stream_count() : 0; }
  ActiveClients& active_clients() { return active_clients_; }

 private:
  Status AcceptLoop(const runtime::Context& context);
  bool AwaitRoom(const runtime::Context& context);
  void Serve(const runtime::Context& context, std::unique_ptr<runtime::ByteStream> stream);

  sql::SessionFactory& sessions_;
  sql::pgwire::Gatekeeper& gate_;
  const size_t streams_max_;
  bool is_crowded_ = false;  // by connections that stay
  ActiveClients active_clients_;
  std::unique_ptr<runtime::Listener> listener_;
  std::optional<runtime::Context::Cancellable> connections_;
  std::unique_ptr<runtime::StreamServer> streams_;
};

}  // namespace orrery::server
