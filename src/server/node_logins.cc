// Who may come in to SQL, and who is told of it.
#include <algorithm>
#include <string>
#include <utility>

#include "server/administration.h"
#include "server/api/public_status.h"
#include "server/health/returning_primary.h"
#include "server/node.h"
#include "server/security/directory_logins.h"

namespace orrery::server {
namespace {

constexpr Duration kResetInterval = 2s;  // between looks at the files of LoginSetup
constexpr size_t kVisitsMax = 1000;
// As clients are told that the node is full; a role or a database that is has other words.
constexpr std::string_view kNodeIsFull = "sorry, too many clients already";
constexpr std::string_view kOnlyReserveIsLeft = "remaining connection slots are reserved";

Status LoginRequired() {
  return Status(Code::kPermissionDenied, kLoginRequiredState, "this node requires the login of a superuser")
      .WithHint("Use the dbctl of the node's release, with --user and PGPASSWORD or --password-file.");
}

std::string MakeApiSecret(runtime::Random& random) {
  std::string secret;
  for (int word = 0; word < 4; ++word) secret += std::to_string(random.Next());
  return secret;
}

// As in a rolling restart: a promoted standby has had time to reach the other nodes.
bool HasLastingMajority(const std::vector<kv::NodeState>& nodes, NodeId self, int64_t wall_ns) {
  const auto lasts = [&](const kv::NodeState& node) {
    return node.live && node.descriptor.node != self && Duration(wall_ns - node.descriptor.started_at_ns) > 1min;
  };
  return 2 * size_t(std::ranges::count_if(nodes, lasts)) > nodes.size();
}

}  // namespace

Status NodeImpl::OpenAudit() {
  if (options_.audit_log.empty()) return OkStatus();
  ASSIGN_OR_RETURN(audit_,
                   AuditFile::Open(runtime_.clock(), log_, options_.audit_log, options_.audit_classes, self_.node));
  return OkStatus();
}

Status NodeImpl::BuildGate(const runtime::Context& context, runtime::TaskGroup& group) {
  login_setup_ = std::make_unique<LoginSetup>(client_->database(), *sessions_, log_, options_.store_folder);
  std::string secret;
  RETURN_IF_ERROR(UntilItCanBeRead(context, [&](const runtime::Context& waiting) -> Status {
    ASSIGN_OR_RETURN(secret, login_setup_->FindSecret(waiting, options_.first_password));
    return OkStatus();
  }));
  const auto find_access = [this](const runtime::Context& c) { return FindLoginAccess(c, sql::kDatabaseId); };
  gate_ = std::make_unique<sql::pgwire::Gatekeeper>(
      runtime_.clock(),
      sql::pgwire::GatekeeperOptions{.built_in_rules = ChooseBuiltInRules(),
                                     .secret = std::move(secret),
                                     .visits_max = std::min(kVisitsMax, options_.sql_streams_max / 2),
                                     .directory = NewDirectoryCheck(*sessions_, find_access)},
      find_access, [this](const sql::pgwire::LoginReport& report) { TellLogin(report); });
  CheckLoginSettings(context);
  auto returning = std::make_unique<ReturningPrimary>(client_->database(), *catalog_, *sessions_);
  if (hooks_.connect && !HasLastingMajority(membership_->Nodes(), self_.node, runtime_.clock().WallNowNs())) {
    const Status begun = returning->Begin(context.WithTimeout(ReturningPrimary::kPatience));
    if (!begun.ok()) log_.Warning("clients do not wait for the standbys", {{"cause", begun}});
    group.Spawn({.name = "returning primary"}, [this, &primary = *returning](const runtime::Context& c) {
      const Status heard = primary.Watch(c, health_);
      if (!heard.ok()) log_.Warning("clients are admitted although a standby has not responded", {{"cause", heard}});
      return OkStatus();
    });
  }
  client_sessions_ = std::move(returning);
  group.Spawn({.name = "resets"}, [this](const runtime::Context& c) {
    while (runtime_.scheduler().SleepFor(c, kResetInterval).ok()) login_setup_->LookForResets(c);
    return OkStatus();
  });
  return OkStatus();
}

sql::BuiltInRules NodeImpl::ChooseBuiltInRules() const {
  return {.admits_plain_others = options_.trusts_others, .requires_login = options_.requires_login};
}

// Warns where the settings protect less, or lock out more, than the administrator is likely to expect.
void NodeImpl::CheckLoginSettings(const runtime::Context& context) {
  if (options_.requires_login && (!options_.certificates || options_.certificates->plaintext_too())) {
    log_.Warning(
        "without TLS (--certs) a program that reaches the node-to-node address can act as a node, and read "
        "and change all data without a login",
        {{"rpc", options_.rpc_address}});
  }
  const auto access = catalog_->FindAccess(context.WithTimeout(sql::pgwire::kAccessTimeout));
  if (!access.ok()) return;  // other conditions report that the cluster does not answer
  const bool has_rules = !(*access)->cluster().authentication_rules.empty();
  const bool has_password =
      std::ranges::any_of((*access)->roles(), [](const auto& role) { return !role.password.empty(); });
  if (has_rules || has_password) return WarnOfOptionalLogins();
  if (!options_.requires_login) return;
  log_.Warning("no role has a password, so no client can log in: write a password for postgres into this file",
               {{"file", options_.store_folder + "/" + std::string(LoginSetup::kPasswordFile)}});
}

void NodeImpl::WarnOfOptionalLogins() {
  if (options_.requires_login || warned_of_logins_.exchange(true)) return;
  log_.Warning(
      "passwords do not protect this node: start it with --require-login. Without that option the built-in "
      "rules trust every client on this machine, dbctl backs up and restores without a login, and gRPC "
      "accepts a certificate in place of a password");
}

void NodeImpl::ServeAdministration(runtime::Method method, runtime::CallHandler handler) {
  auto guarded = [this, method, handler = std::move(handler)](const runtime::Context& context, NodeId from,
                                                              std::string_view bytes) -> StatusOr<std::string> {
    if (!from && options_.requires_login) return LoginRequired();
    // Passwords and rules may have been set since the start.
    if (!from && method == runtime::Method::kStartJob && ready_ && !warned_of_logins_) CheckLoginSettings(context);
    return handler(context, from, bytes);
  };
  runtime_.transport().Serve(method, std::move(guarded));
}

// The state of the nodes needs no login: it is wanted most when the cluster cannot check one.
StatusOr<std::string> NodeImpl::HandleStatus(const runtime::Context& context, NodeId from, std::string_view bytes) {
  StatusRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  const bool is_anonymous = !from && options_.requires_login;
  if (is_anonymous && request.with_ranges) return LoginRequired();
  StatusResponse status = status_->Collect(context, request);
  if (is_anonymous) HideRowData(status);
  return wire::Encode(status);
}

void NodeImpl::StartApi() {
  using OwnCertificate = CallerLogin::OwnCertificate;
  caller_login_ = std::make_unique<CallerLogin>(
      runtime_.clock(), *client_sessions_, *gate_,
      options_.requires_login ? OwnCertificate::kIsNotEnough : OwnCertificate::kReplacesPassword,
      MakeApiSecret(runtime_.random()));
  if (!options_.rpc) return;
  if (options_.requires_login) {
    // As a call of this node, which passes ServeAdministration.
    const auto run = [this](const runtime::Context& context, runtime::Method method, std::string_view request) {
      return runtime_.transport().Call(context, self_.node, method, request);
    };
    dbctl_calls_ = std::make_unique<DbctlCalls>(*caller_login_, run, MakeApiSecret(runtime_.random()));
  }
  AdminSources sources{.status = [this](const runtime::Context& context,
                                        const StatusRequest& request) { return status_->Collect(context, request); },
                       .certificate_folder = options_.certificate_folder,
                       .hides_row_data = options_.requires_login};
  api_ = std::make_unique<ApiServer>(ApiServices{
      .sessions = *sessions_, .login = *caller_login_, .dbctl = dbctl_calls_.get(), .admin = std::move(sources)});
  options_.rpc->Open(
      [this](const runtime::Context& context, runtime::RpcCall& call) { return api_->Serve(context, call); });
}

void NodeImpl::TellLogin(const sql::pgwire::LoginReport& report) {
  if (!report.method.empty() && report.method != "trust") WarnOfOptionalLogins();
  if (!report.outcome.ok()) {
    if (report.outcome.message() == kNodeIsFull || report.outcome.message().starts_with(kOnlyReserveIsLeft))
      crowd_refusals_.fetch_add(1, std::memory_order_relaxed);
    log_.Info("a client was refused", {{"peer", report.peer},
                                       {"user", report.user},
                                       {"database", report.database},
                                       {"method", report.method},
                                       {"cause", report.outcome},
                                       {"reason", report.reason}});
  }
  if (!audit_ || !audit_->Wants(sql::AuditClass::kLogin)) return;
  audit_->Write({.what = sql::AuditClass::kLogin,
                 .user = report.user,
                 .database = report.database,
                 .application = report.application,
                 .address = report.peer,
                 .command = report.method,
                 .tables = {},
                 .statement = {},
                 .reason = report.reason,
                 .outcome = report.outcome});
}

}  // namespace orrery::server
