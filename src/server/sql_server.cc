#include "server/sql_server.h"

#include "orrery/base/stack_limit.h"
#include "orrery/sql/pgwire/connection.h"

namespace orrery::server {

Status SqlServer::Start(runtime::TaskGroup& group, std::string_view address) {
  runtime::Network& network = group.context().runtime().network();
  ASSIGN_OR_RETURN(listener_, network.Listen(address));
  connections_.emplace(group.context().WithCancel());
  streams_ = network.NewStreamServer(
      connections_->context, {.name = "sql", .stack_bytes = kSqlStackBytes, .first_timeout = gate_.login_timeout()});
  group.Spawn({.name = "sql accept"}, [this](const runtime::Context& context) { return AcceptLoop(context); });
  return OkStatus();
}

void SqlServer::Stop() {
  if (listener_) listener_->Close();
  if (connections_) connections_->Cancel();
}

// Those that a session's Open refuses with 53300 leave as soon as they have read that: the next wait for their place.
bool SqlServer::AwaitRoom(const runtime::Context& context) {
  constexpr Duration kPatience = 1s;
  constexpr Duration kStep = 2ms;
  runtime::Runtime& runtime = context.runtime();
  const MonoTime until = runtime.clock().MonoNow() + (is_crowded_ ? Duration(0) : kPatience);
  while (streams_->stream_count() >= streams_max_) {
    is_crowded_ = runtime.clock().MonoNow() >= until;
    if (is_crowded_ || !runtime.scheduler().SleepFor(context, kStep).ok()) return false;
  }
  is_crowded_ = false;
  return true;
}

void SqlServer::Serve(const runtime::Context& context, std::unique_ptr<runtime::ByteStream> stream) {
  constexpr Duration kLastWordTimeout = 100ms;  // a new stream has room for it
  auto visit = gate_.Admit(stream->peer());
  if (!visit.ok()) {
    (void)stream->Write(context.WithTimeout(kLastWordTimeout), sql::pgwire::FatalMessage(visit.status()));
    stream->Close();
    return;
  }
  auto handler = sql::pgwire::NewStreamHandler(sessions_, {}, std::move(*visit));
  streams_->Add(std::move(stream), active_clients_.Counted(std::move(handler)));
}

Status SqlServer::AcceptLoop(const runtime::Context& context) {
  for (;;) {
    auto stream = listener_->Accept(context);
    if (!stream.ok()) break;  // closed or cancelled: the node stops
    if (!AwaitRoom(context)) {
      (*stream)->Close();
      continue;
    }
    Serve(context, std::move(*stream));
  }
  connections_->Cancel();
  streams_->Join();
  return OkStatus();
}

}  // namespace orrery::server
