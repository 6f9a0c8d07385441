#include "server/api/api_server.h"

#include <optional>

#include "orrery/sql/session/local_sql.h"
#include "orrery/v1/sql.pb.h"
#include "server/administration.h"
#include "server/api/result_stream.h"
#include "server/api/sql_statement.h"

namespace orrery::server {
namespace {

template <class Message>
StatusOr<std::optional<Message>> ReadMessage(const runtime::Context& context, runtime::RpcCall& call) {
  ASSIGN_OR_RETURN(const auto bytes, call.Read(context));
  std::optional<Message> message;
  if (!bytes) return message;
  if (!message.emplace().ParseFromString(*bytes))
    return Status(Code::kInvalidArgument, "08P01",
                  "the message cannot be read: it is not a valid " + message->GetTypeName());
  return message;
}

void ShortenErrorTexts(v1::Error& error, size_t bytes_max) {
  for (std::string* const text : {error.mutable_message(), error.mutable_detail(), error.mutable_hint(),
                                  error.mutable_where(), error.mutable_schema(), error.mutable_table(),
                                  error.mutable_column(), error.mutable_data_type(), error.mutable_constraint()}) {
    if (text->size() <= bytes_max) continue;
    size_t end = bytes_max;
    while (end > 0 && (uint8_t((*text)[end]) & 0xC0) == 0x80) --end;  // not inside a character
    text->erase(end).append("...");
  }
}

// gRPC sends the message percent-encoded, and the details in base64.
size_t EncodedTrailerBytes(const runtime::RpcEnd& end) {
  size_t bytes = end.details.size() * 4 / 3;
  for (const char c : end.status.message()) bytes += c < ' ' || c > '~' || c == '%' ? 3 : 1;
  return bytes;
}

// By default, a client discards trailers of more than 8 KiB, and may close the connection with all its other calls.
runtime::RpcEnd EndWith(const Status& status) {
  constexpr size_t kTrailerBytesMax = 7680;  // the rest is for the other headers
  if (status.ok()) return {.status = status};
  v1::Error error = MakeError(status);
  for (size_t text_bytes_max = kTrailerBytesMax;; text_bytes_max /= 2) {
    ShortenErrorTexts(error, text_bytes_max);
    v1::ErrorStatus told;
    told.set_code(runtime::RpcCodeOf(status));
    told.set_message(error.message());
    told.add_details()->PackFrom(error);
    runtime::RpcEnd end{.status = Status(status.code(), status.sqlstate(), error.message()),
                        .details = told.SerializeAsString(),
                        .trailers = {{"sqlstate", std::string(status.sqlstate())}}};
    if (EncodedTrailerBytes(end) <= kTrailerBytesMax) return end;
  }
}

// Wakes a task that waits for its client when its session has something to say. Outlives the session.
class Alarm {
 public:
  explicit Alarm(const runtime::Context& context) : context_(context), scope_(context.WithCancel()) {}
  void Ring() {
    const runtime::Context::Cancellable scope = [this] {
      const runtime::MutexLock lock(mutex_);
      return scope_;
    }();
    scope.Cancel();
  }
  // Cancelled by the next ring.
  runtime::Context Set() {
    const runtime::MutexLock lock(mutex_);
    if (scope_.context.cancelled()) scope_ = context_.WithCancel();
    return scope_.context;
  }

 private:
  const runtime::Context context_;
  runtime::Mutex mutex_{"api_alarm"};
  runtime::Context::Cancellable scope_ ABSL_GUARDED_BY(mutex_);
};

// The client's next request. Nothing: it has said all. An error ends the conversation: the session's own, or of a
// client that is silent for too long.
StatusOr<std::optional<v1::QueryRequest>> AwaitRequest(const runtime::Context& context, runtime::RpcCall& call,
                                                       sql::ClientSession& session, Alarm& alarm) {
  const runtime::Clock& clock = context.runtime().clock();
  for (const MonoTime silent_since = clock.MonoNow();;) {
    const runtime::Context waiting = alarm.Set();
    RETURN_IF_ERROR(session.end_reason());
    const Duration patience = session.IdleTimeout(clock.MonoNow() - silent_since);
    auto request =
        ReadMessage<v1::QueryRequest>(patience == Duration::zero() ? waiting : waiting.WithTimeout(patience), call);
    if (request.ok() || context.cancelled()) return request;
    if (request.status().code() == Code::kDeadlineExceeded) return session.IdleTimeoutError();
    if (request.status().code() != Code::kCancelled) return request;
  }
}

}  // namespace

ApiServer::ApiServer(ApiServices services) : services_(std::move(services)) {}

StatusOr<std::unique_ptr<sql::ClientSession>> ApiServer::OpenSession(const runtime::Context& context,
                                                                     const runtime::RpcCall& call) {
  return services_.login.OpenSession(context, CredentialsOf(call));
}

Status ApiServer::Query(const runtime::Context& context, runtime::RpcCall& call) {
  ASSIGN_OR_RETURN(const auto session, OpenSession(context, call));
  ASSIGN_OR_RETURN(const auto request, ReadMessage<v1::QueryRequest>(context, call));
  if (!request) return Status(Code::kInvalidArgument, "08P01", "the call has no request");
  ResultStream answers(context, call, *session);
  RETURN_IF_ERROR(RunStatement(context, *session, *request, answers));
  return answers.Finish();
}

Status ApiServer::Converse(const runtime::Context& context, runtime::RpcCall& call) {
  const auto alarm = std::make_shared<Alarm>(context);
  ASSIGN_OR_RETURN(const auto session, OpenSession(context, call));
  session->SetWaker([alarm] { alarm->Ring(); });
  for (;;) {
    ASSIGN_OR_RETURN(const auto request, AwaitRequest(context, call, *session, *alarm));
    if (!request) return session->end_reason();
    ResultStream answers(context, call, *session);
    const Status run = RunStatement(context, *session, *request, answers);
    RETURN_IF_ERROR(session->end_reason());
    RETURN_IF_ERROR(run.ok() ? answers.Finish() : answers.FinishFailed(run));
    session->OnAnswered();
  }
}

Status ApiServer::Administer(const runtime::Context& context, runtime::RpcCall& call) {
  CallerCredentials credentials = CredentialsOf(call);
  // The server writes these statements. That of ListSettings must show the caller's path, and does not depend on it.
  if (call.method() != "/orrery.v1.Admin/ListSettings")
    credentials.settings.emplace_back("search_path", sql::kCatalogSearchPath);
  if (call.method() == "/orrery.v1.Admin/SetSetting") {  // no default may prevent its own removal
    for (const char* name :
         {"default_transaction_read_only", "orrery.max_staleness", "orrery.exact_staleness", "statement_timeout"})
      credentials.settings.emplace_back(name, "0");
  }
  ASSIGN_OR_RETURN(const auto session, services_.login.OpenSession(context, credentials));
  return ServeAdminCall(context, call, *session, services_.admin);
}

runtime::RpcEnd ApiServer::Serve(const runtime::Context& context, runtime::RpcCall& call) {
  const std::string_view method = call.method();
  Status status;
  if (method == "/orrery.v1.Sql/Query") status = Query(context, call);
  else if (method == "/orrery.v1.Sql/Session") status = Converse(context, call);
  else if (method.starts_with("/orrery.v1.Admin/")) status = Administer(context, call);
  else if (method.starts_with(kDbctlService) && services_.dbctl) status = services_.dbctl->Serve(context, call);
  else status = Status(Code::kUnimplemented, "0A000", "there is no method " + std::string(method));
  if (!status.ok()) services_.sessions.OnError(status);
  return EndWith(status);
}

}  // namespace orrery::server
