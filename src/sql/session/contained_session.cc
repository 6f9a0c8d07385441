#include "sql/session/contained_session.h"

#include <optional>
#include <type_traits>
#include <utility>

#include "orrery/base/containment.h"
#include "orrery/sql/session/front_end.h"
#include "orrery/sql/session/no_answer.h"
#include "sql/session/session.h"

namespace orrery::sql {
namespace {

// Stores the first notices of login triggers until the client can receive them.
class LoginNotices final : public NoAnswer {
 public:
  void SendNotice(const ClientNotice& notice) override {
    constexpr size_t kNoticesMax = 100;
    if (notices_.size() < kNoticesMax) notices_.push_back(notice);
  }
  bool Rewind(uint64_t) override {
    notices_.clear();
    return true;
  }
  void PassTo(ResultSink& sink) {
    for (const ClientNotice& notice : std::exchange(notices_, {})) sink.SendNotice(notice);
  }

 private:
  std::vector<ClientNotice> notices_;
};

class ContainedSession final : public TerminableSession {
 public:
  explicit ContainedSession(std::unique_ptr<Session> session) : session_(std::move(session)) {}

  Status FireLoginTriggers() {
    return Run([&] { return session_->FireLoginTriggers(login_notices_); });
  }
  void SendLoginNotices(ResultSink& sink) override { login_notices_.PassTo(sink); }

  StatusOr<Progress> Query(const runtime::Context& context, std::string_view text, ResultSink& sink) override {
    if (Logs()) {
      return Log(
          {Kind::kQuery, text.size(), "",
           [this, kept = std::string(text)](const auto& c, ResultSink& out) { return session_->Query(c, kept, out); }},
          sink);
    }
    return Run([&] { return session_->Query(context, text, sink); });
  }
  Status Parse(const runtime::Context& context, std::string_view name, std::string_view text,
               std::span<const Oid> types, ResultSink& sink) override {
    if (Logs()) {
      auto parse = [this, name = std::string(name), text = std::string(text),
                    types = std::vector(types.begin(), types.end())](const auto& c, ResultSink& out) {
        return AsProgress(session_->Parse(c, name, text, types, out));
      };
      return Log({Kind::kSetUp, name.size() + text.size() + types.size_bytes(), std::string(name), std::move(parse)},
                 sink)
          .status();
    }
    return Run([&] { return session_->Parse(context, name, text, types, sink); });
  }
  Status Bind(const runtime::Context& context, std::string_view portal, std::string_view statement,
              const BindParameters& parameters, FormatCodes formats, ResultSink& sink) override {
    if (Logs()) {
      size_t bytes = portal.size() + statement.size();
      std::vector<std::optional<std::string>> values(parameters.values.begin(), parameters.values.end());
      for (const auto& value : values) bytes += sizeof value + (value ? value->size() : 0);
      auto bind = [this, portal = std::string(portal), statement = std::string(statement), codes = parameters.formats,
                   values = std::move(values), formats](const auto& c, ResultSink& out) {
        return AsProgress(session_->Bind(c, portal, statement, {codes, {values.begin(), values.end()}}, formats, out));
      };
      return Log({Kind::kSetUp, bytes, std::nullopt, std::move(bind)}, sink).status();
    }
    return Run([&] { return session_->Bind(context, portal, statement, parameters, std::move(formats), sink); });
  }
  StatusOr<StatementDescription> DescribeStatement(const runtime::Context& context, std::string_view name) override {
    return Run([&] { return session_->DescribeStatement(context, name); });
  }
  StatusOr<StatementDescription> DescribePortal(const runtime::Context& context, std::string_view name,
                                                FormatCodes& formats) override {
    return Run([&] { return session_->DescribePortal(context, name, formats); });
  }
  StatusOr<Progress> Execute(const runtime::Context& context, std::string_view portal, uint64_t row_limit,
                             AfterExecute after, ResultSink& sink) override {
    if (Logs()) {
      auto execute = [this, portal = std::string(portal), row_limit, after](const auto& c, ResultSink& out) {
        return session_->Execute(c, portal, row_limit, after, out);
      };
      return Log({Kind::kExecute, portal.size(), std::nullopt, std::move(execute)}, sink);
    }
    return Run([&] { return session_->Execute(context, portal, row_limit, after, sink); });
  }
  StatusOr<bool> ReadByKeys(const runtime::Context& context, std::string_view statement,
                            const BindParameters& parameters, size_t count, std::vector<bool>& found,
                            ResultSink& sink) override {
    return Run([&] { return session_->ReadByKeys(context, statement, parameters, count, found, sink); });
  }
  Status Sync(const runtime::Context& context) override {
    if (Logs())
      return Log({Kind::kExecute, 0, std::nullopt,
                  [this](const auto& c, ResultSink&) { return AsProgress(session_->Sync(c)); }});
    return Run([&] { return session_->Sync(context); });
  }
  Status CopyData(const runtime::Context& context, std::string_view bytes) override {
    return Run([&] { return session_->CopyData(context, bytes); });
  }
  StatusOr<Progress> CopyDone(const runtime::Context& context, ResultSink& sink) override {
    return Run([&] { return session_->CopyDone(context, sink); });
  }
  Status CopyFail(const runtime::Context& context, std::string_view reason) override {
    return Run([&] { return session_->CopyFail(context, reason); });
  }
  Status RunInBlock(const std::function<Status(kv::Txn&)>& body) override {
    return Run([&] { return session_->RunInBlock(body); });
  }

  Status CloseStatement(std::string_view name) override {
    if (!Logs()) return session_->CloseStatement(name);
    auto close = [this, name = std::string(name)](const auto&, ResultSink&) {
      return AsProgress(session_->CloseStatement(name));
    };
    return Log({Kind::kSetUp, name.size(), std::string(name), std::move(close)});
  }
  Status ClosePortal(std::string_view name) override {
    if (!Logs()) return session_->ClosePortal(name);
    auto close = [this, name = std::string(name)](const auto&, ResultSink&) {
      return AsProgress(session_->ClosePortal(name));
    };
    return Log({Kind::kSetUp, name.size(), std::nullopt, std::move(close)});
  }
  StatusOr<std::shared_ptr<ReplicationSender>> NewReplicationSender() override {
    return session_->NewReplicationSender();
  }
  void ExpectRetries() override { session_->ExpectRetries(); }
  void FailTransaction(const runtime::Context& context) override { session_->FailTransaction(context); }
  TransactionStatus transaction_status() const override { return session_->transaction_status(); }
  Encoding client_encoding() const override { return session_->client_encoding(); }
  Status HoldOutput(uint64_t bytes) override { return session_->HoldOutput(bytes); }
  std::vector<std::pair<std::string, std::string>> TakeReportedParameters() override {
    return session_->TakeReportedParameters();
  }
  void OnAnswered() override { session_->OnAnswered(); }
  void SetWaker(std::function<void()> wake) override { session_->SetWaker(std::move(wake)); }
  Status end_reason() const override { return session_->end_reason(); }
  std::vector<Notification> TakeNotifications() override { return session_->TakeNotifications(); }
  Duration IdleTimeout(Duration silent_for) const override { return session_->IdleTimeout(silent_for); }
  Status IdleTimeoutError() const override { return session_->IdleTimeoutError(); }
  runtime::Keepalive keepalive() const override { return session_->keepalive(); }
  int32_t backend_pid() const override { return session_->backend_pid(); }
  int32_t cancel_secret() const override { return session_->cancel_secret(); }
  Status UseForCommands(const bool& is_removing) { return session_->UseForCommands(is_removing); }
  runtime::Context OutputContext() const override { return session_->OutputContext(); }
  Duration statement_timeout() const { return session_->statement_timeout(); }

 private:
  using Kind = ReplayedRequest::Kind;

  static StatusOr<Progress> AsProgress(const Status& status) {
    RETURN_IF_ERROR(status);
    return Progress::kDone;
  }
  bool Logs() const { return session_->replay().IsWanted(); }
  StatusOr<Progress> Log(ReplayedRequest request, ResultSink& sink) {
    return Run([&] { return session_->replay().Run(std::move(request), sink); });
  }
  Status Log(ReplayedRequest request) {
    NoAnswer none;
    return Log(std::move(request), none).status();
  }

  template <class Request>
  std::invoke_result_t<Request> Run(const Request& request) {
    RETURN_IF_ERROR(failure_);
    std::optional<std::invoke_result_t<Request>> result;
    failure_ = Contain([&] { result.emplace(request()); });
    if (result) return std::move(*result);
    session_->Abandon(failure_);
    return failure_;
  }

  const std::unique_ptr<Session> session_;
  LoginNotices login_notices_;
  Status failure_;
};

}  // namespace

StatusOr<std::unique_ptr<ClientSession>> NewContainedSession(std::unique_ptr<Session> session) {
  auto contained = std::make_unique<ContainedSession>(std::move(session));
  RETURN_IF_ERROR(contained->FireLoginTriggers());
  return std::unique_ptr<ClientSession>(std::move(contained));
}

Status UseForCommands(ClientSession& session, const bool& is_removing) {
  auto* const contained = dynamic_cast<ContainedSession*>(&session);
  return contained != nullptr ? contained->UseForCommands(is_removing) : OkStatus();
}

Duration StatementTimeoutOf(const ClientSession& session) {
  const auto* const contained = dynamic_cast<const ContainedSession*>(&session);
  return contained != nullptr ? contained->statement_timeout() : Duration::zero();
}

}  // namespace orrery::sql
