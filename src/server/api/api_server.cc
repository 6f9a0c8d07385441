#include "server/api/api_server.h"

#include <optional>

#include "orrery/sql/types/password.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/v1/sql.pb.h"
#include "server/api/result_stream.h"
#include "server/api/sql_statement.h"

namespace orrery::server {
namespace {

constexpr std::string_view kBasic = "Basic ";

struct Caller {
  std::string user;
  std::optional<std::string> password;
};

// By the header `authorization`, or else by the certificate.
StatusOr<Caller> CallerOf(const runtime::RpcCall& call) {
  const auto header = call.Header("authorization");
  if (!header) {
    if (call.tls() && !call.tls()->common_name.empty()) return Caller{call.tls()->common_name, std::nullopt};
    return Status(Code::kPermissionDenied, "28000", "the call does not say whose it is")
        .WithHint("Send the metadata \"authorization: Basic …\" with base64 of \"user:password\", or show a "
                  "certificate whose common name is the user.");
  }
  const auto words = header->starts_with(kBasic) ? sql::FromBase64(std::string_view(*header).substr(kBasic.size()))
                                                 : std::nullopt;
  const size_t colon = words ? words->find(':') : std::string::npos;
  if (colon == std::string::npos || !sql::CheckText(*words).ok()) {
    return Status(Code::kPermissionDenied, "28000",
                  "the metadata \"authorization\" are not \"Basic \" and base64 of \"user:password\"");
  }
  Caller caller{words->substr(0, colon), words->substr(colon + 1)};
  if (caller.password->empty()) caller.password.reset();
  return caller;
}

template <class Message>
StatusOr<std::optional<Message>> ReadMessage(const runtime::Context& context, runtime::RpcCall& call) {
  ASSIGN_OR_RETURN(const auto bytes, call.Read(context));
  std::optional<Message> message;
  if (!bytes) return message;
  if (!message.emplace().ParseFromString(*bytes))
    return Status(Code::kInvalidArgument, "08P01",
                  "the message cannot be read: it is none of " + message->GetTypeName());
  return message;
}

runtime::RpcEnd EndWith(const Status& status) {
  if (status.ok()) return {.status = status};
  v1::ErrorStatus told;
  told.set_code(runtime::RpcCodeOf(status));
  told.set_message(std::string(status.message()));
  told.add_details()->PackFrom(MakeError(status));
  return {.status = status,
          .details = told.SerializeAsString(),
          .trailers = {{"sqlstate", std::string(status.sqlstate())}}};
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
    auto request = ReadMessage<v1::QueryRequest>(
        patience == Duration::zero() ? waiting : waiting.WithTimeout(patience), call);
    if (request.ok() || context.cancelled()) return request;
    if (request.status().code() == Code::kDeadlineExceeded) return session.IdleTimeoutError();
    if (request.status().code() != Code::kCancelled) return request;
  }
}

}  // namespace

ApiServer::ApiServer(ApiServices services, std::string secret)
    : services_(std::move(services)), proven_(services_.runtime.clock(), std::move(secret)) {}

StatusOr<std::unique_ptr<sql::ClientSession>> ApiServer::OpenSession(const runtime::Context& context,
                                                                     const runtime::RpcCall& call) {
  ASSIGN_OR_RETURN(const Caller caller, CallerOf(call));
  ASSIGN_OR_RETURN(const auto visit, services_.gate.Admit(call.peer()));
  sql::pgwire::PlainCredentials credentials{.user = caller.user,
                                            .database = call.Header("database").value_or("postgres"),
                                            .password = caller.password,
                                            .tls = call.tls(),
                                            .client_name = {},
                                            .certificate_is_enough = true};
  ASSIGN_OR_RETURN(auto login,
                   sql::pgwire::LogInPlainly(context, services_.sessions, *visit, credentials, &proven_));
  return std::move(login.session);
}

Status ApiServer::Query(const runtime::Context& context, runtime::RpcCall& call) {
  ASSIGN_OR_RETURN(const auto session, OpenSession(context, call));
  ASSIGN_OR_RETURN(const auto request, ReadMessage<v1::QueryRequest>(context, call));
  if (!request) return Status(Code::kInvalidArgument, "08P01", "the call has no request");
  ResultStream answers(context, call);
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
    ResultStream answers(context, call);
    const Status run = RunStatement(context, *session, *request, answers);
    RETURN_IF_ERROR(session->end_reason());
    RETURN_IF_ERROR(run.ok() ? answers.Finish() : answers.FinishFailed(run));
    session->OnAnswered();
  }
}

Status ApiServer::Administer(const runtime::Context& context, runtime::RpcCall& call) {
  ASSIGN_OR_RETURN(const auto session, OpenSession(context, call));
  return ServeAdminCall(context, call, *session, services_.admin);
}

runtime::RpcEnd ApiServer::Serve(const runtime::Context& context, runtime::RpcCall& call) {
  const std::string_view method = call.method();
  Status status;
  if (method == "/orrery.v1.Sql/Query") status = Query(context, call);
  else if (method == "/orrery.v1.Sql/Session") status = Converse(context, call);
  else if (method.starts_with("/orrery.v1.Admin/")) status = Administer(context, call);
  else status = Status(Code::kUnimplemented, "0A000", "there is no method " + std::string(method));
  if (!status.ok()) services_.sessions.OnError(status.sqlstate());
  return EndWith(status);
}

}  // namespace orrery::server
