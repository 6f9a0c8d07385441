#include "orrery/cache/resp_server.h"

#include <utility>

#include "cache/connection.h"
#include "cache/expiry_sweeper.h"
#include "cache/key_place.h"
#include "cache/key_watch.h"
#include "cache/row_keys.h"
#include "cache/sql_function.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/stack_limit.h"
#include "orrery/cache/key_name.h"
#include "orrery/sql/types/version_19.h"

namespace orrery::cache {
namespace {

using runtime::ByteStream;
using runtime::Context;
using runtime::StreamEvent;
using runtime::StreamNext;

constexpr size_t kReadBytes = 16 << 10;
constexpr int kReadsMax = 64;                 // at one go, of a client that sends without end
constexpr Duration kLastWordTimeout = 100ms;  // for a client that is sent away; a new stream has room for it

class ClientHandler final : public runtime::StreamHandler {
 public:
  ClientHandler(ServerState& state, std::unique_ptr<sql::pgwire::Visit> visit) : connection_(state, std::move(visit)) {}

  void SetWaker(std::shared_ptr<runtime::StreamWaker> waker) override {
    waker_ = std::move(waker);
    connection_.SetWaker(waker_);
  }

  StreamNext Handle(const Context& context, ByteStream& stream, StreamEvent event) override {
    if (event == StreamEvent::kIdleTimeout || event == StreamEvent::kStopping) return {StreamNext::Action::kClose};
    connection_.memory().OnActive();
    if (event == StreamEvent::kWoken) connection_.OnWoken();
    return connection_.finished() ? StreamNext{StreamNext::Action::kClose} : OnReadable(context, stream, event);
  }

 private:
  StreamNext OnReadable(const Context& context, ByteStream& stream, StreamEvent event) {
    if (event == StreamEvent::kWoken && !connection_.GoOn(context, stream).ok()) return {StreamNext::Action::kClose};
    char buffer[kReadBytes];
    for (int i = 0; i < kReadsMax && !context.cancelled(); ++i) {
      const auto count = stream.TryRead(buffer, sizeof buffer);
      if (!count.ok() || (*count && **count == 0)) return {StreamNext::Action::kClose};  // the client has gone
      if (!*count) break;
      if (!connection_.Consume(context, std::string_view(buffer, **count), stream).ok())
        return {StreamNext::Action::kClose};
      if (!connection_.Flush(context, stream).ok()) return {StreamNext::Action::kClose};
      if (connection_.wants_tls()) {
        const std::string received = connection_.TakeReceived();
        connection_.OnTls(stream.StartTls(context.WithTimeout(connection_.IdleTimeout()), received));
      }
      if (connection_.finished()) return {StreamNext::Action::kClose};
    }
    connection_.tracking().AppendNews();
    if (connection_.channels().count() > 0 && connection_.channels().AppendMessages()) waker_->Wake();
    if (!connection_.Flush(context, stream).ok() || connection_.finished()) return {StreamNext::Action::kClose};
    connection_.Shrink();
    connection_.memory().OnIdle();
    StreamNext next{.idle_timeout = connection_.IdleTimeout()};
    if (const auto keepalive = connection_.keepalive(); keepalive != keepalive_)
      next.keepalive = keepalive_ = keepalive;
    return next;
  }

  Connection connection_;
  std::shared_ptr<runtime::StreamWaker> waker_;
  std::optional<runtime::Keepalive> keepalive_;  // the stream's
};

class RespServerImpl final : public RespServer {
 public:
  RespServerImpl(const RespServices& services, RespOptions options) : state_(services, std::move(options)) {}

  Status ReadNamespace() {
    const std::string& name = state_.options.default_namespace;
    if (name.empty()) {
      state_.namespace_schema = "redis";
      state_.namespace_table = "keys";
      state_.makes_namespace = true;
      return OkStatus();
    }
    const auto row = ParseRowKey(name + ":");
    if (!row || !row->index.empty())
      return InvalidArgumentError("the default namespace must be given as [database.]schema.table, not \"" + name +
                                  "\"");
    state_.namespace_schema = row->schema;
    state_.namespace_table = row->table;
    return OkStatus();
  }

  Status Start(runtime::TaskGroup& group, std::string_view address) override {
    runtime::Network& network = group.context().runtime().network();
    ASSIGN_OR_RETURN(listener_, network.Listen(address));
    state_.address = listener_->address();
    connections_.emplace(group.context().WithCancel());
    streams_ = network.NewStreamServer(
        connections_->context,
        {.name = "resp", .stack_bytes = kSqlStackBytes, .first_timeout = state_.services.gate.login_timeout()});
    state_.services.metrics.AddCallbackGauge("orrery_resp_connections", "Open connections of Redis clients.",
                                             [this] { return double(connection_count()); });
    group.Spawn({.name = "expired strings"}, [this](const Context& context) {
      ExpirySweeper(state_).Run(context);
      return OkStatus();
    });
    group.Spawn({.name = "tracked keys"}, [this](const Context& context) {
      KeyWatch(state_).Run(context);
      return OkStatus();
    });
    group.Spawn({.name = "resp accept"}, [this](const Context& context) { return AcceptLoop(context); });
    return OkStatus();
  }

  void Stop() override {
    if (listener_) listener_->Close();
    if (connections_) connections_->Cancel();
  }

  std::string address() const override { return state_.address; }
  size_t connection_count() const override { return streams_ ? streams_->stream_count() : 0; }

  StatusOr<std::string> ServeChannels(std::string_view request) override { return state_.channels.Serve(request); }
  StatusOr<std::string> ServeScripts(std::string_view request) override { return state_.scripts.Serve(request); }
  // Older nodes change elements without locking their key, on which the caller's isolation depends.
  StatusOr<std::string> ServeSql(const Context& context, sql::RedisCall& call) override {
    if (!state_.is_upgraded()) return sql::AwaitsUpgrade("orrery.redis()");
    return RunFromSql(context, state_, call);
  }

  RespCounts counts() const override {
    return {.clients = state_.clients.count(), .hits = state_.hits.value(), .misses = state_.misses.value()};
  }

  std::vector<HotKey> HottestKeys(const Context& context, size_t count) override {
    TableDirectory directory(state_.services.catalog);
    std::vector<HotKey> keys;
    for (auto& [name, reads] : state_.hot_keys.Hottest(count, state_.services.runtime.clock().MonoNow())) {
      std::string row = RowOf(context, directory, name).value_or("");
      keys.push_back({.name = std::move(name), .reads = reads, .row = std::move(row)});
    }
    return keys;
  }

 private:
  std::optional<std::string> RowOf(const Context& context, TableDirectory& directory, const std::string& name) const {
    auto place = PlaceOf(context, state_, directory, name);
    if (!place.ok()) return std::nullopt;
    const auto found = FindInTable(context, state_, directory, *std::move(place), name);
    return found.ok() && found->table->table != nullptr && found->table->is_primary
               ? RowKeyOf(*found->table->table, found->parts)
               : std::nullopt;
  }

  static void SendAway(const Context& context, ByteStream& stream) {
    IgnoreError(stream.Write(context.WithTimeout(kLastWordTimeout), "-ERR max number of clients reached\r\n"),
                "the connection is closed anyway");
    stream.Close();
  }

  Status AcceptLoop(const Context& context) {
    for (;;) {
      auto stream = listener_->Accept(context);
      if (!stream.ok()) break;  // closed or cancelled: the node stops
      ++state_.connections_total;
      auto visit = state_.services.gate.Admit((*stream)->peer());
      if (!visit.ok() || streams_->stream_count() >= state_.options.clients_max) {
        SendAway(context, **stream);
        continue;
      }
      auto handler = std::make_unique<ClientHandler>(state_, std::move(*visit));
      streams_->Add(std::move(*stream), std::move(handler));
    }
    connections_->Cancel();
    streams_->Join();
    return OkStatus();
  }

  ServerState state_;
  std::unique_ptr<runtime::Listener> listener_;
  std::optional<Context::Cancellable> connections_;
  std::unique_ptr<runtime::StreamServer> streams_;
};

}  // namespace

StatusOr<std::unique_ptr<RespServer>> RespServer::Create(const RespServices& services, RespOptions options) {
  if (const auto row = ParseRowKey(options.default_namespace + ":"); row && !row->database.empty())
    options.database = row->database;
  auto server = std::make_unique<RespServerImpl>(services, std::move(options));
  RETURN_IF_ERROR(server->ReadNamespace());
  return std::unique_ptr<RespServer>(std::move(server));
}

}  // namespace orrery::cache
