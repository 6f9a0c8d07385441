#include "sql/session/contained_session.h"

#include <optional>
#include <type_traits>
#include <utility>

#include "orrery/base/containment.h"
#include "sql/session/session.h"

namespace orrery::sql {
namespace {

class ContainedSession final : public ClientSession {
 public:
  explicit ContainedSession(std::unique_ptr<Session> session) : session_(std::move(session)) {}

  StatusOr<Progress> Query(const runtime::Context& context, std::string_view text, ResultSink& sink) override {
    return Run([&] { return session_->Query(context, text, sink); });
  }
  Status Parse(const runtime::Context& context, std::string_view name, std::string_view text,
               std::span<const Oid> types, ResultSink& sink) override {
    return Run([&] { return session_->Parse(context, name, text, types, sink); });
  }
  Status Bind(const runtime::Context& context, std::string_view portal, std::string_view statement,
              const BindParameters& parameters, FormatCodes formats, ResultSink& sink) override {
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
    return Run([&] { return session_->Execute(context, portal, row_limit, after, sink); });
  }
  StatusOr<bool> ReadByKeys(const runtime::Context& context, std::string_view statement,
                            const BindParameters& parameters, size_t count, std::vector<bool>& found,
                            ResultSink& sink) override {
    return Run([&] { return session_->ReadByKeys(context, statement, parameters, count, found, sink); });
  }
  Status Sync(const runtime::Context& context) override {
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

  Status CloseStatement(std::string_view name) override { return session_->CloseStatement(name); }
  Status ClosePortal(std::string_view name) override { return session_->ClosePortal(name); }
  StatusOr<std::shared_ptr<ReplicationSender>> NewReplicationSender() override {
    return session_->NewReplicationSender();
  }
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

 private:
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
  Status failure_;
};

}  // namespace

std::unique_ptr<ClientSession> NewContainedSession(std::unique_ptr<Session> session) {
  return std::make_unique<ContainedSession>(std::move(session));
}

}  // namespace orrery::sql
