#include "sql/pgwire/login.h"

#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/types/eval_context.h"
#include "sql/pgwire/codec.h"
#include "sql/pgwire/errors.h"

namespace orrery::sql::pgwire {
namespace {

// Authentication requests (PostgreSQL documentation, section 55.7).
constexpr int32_t kCleartextPassword = 3;
constexpr int32_t kSasl = 10;
constexpr int32_t kSaslContinue = 11;
constexpr int32_t kSaslFinal = 12;

constexpr size_t kNonceBytes = 18;

Status Forbidden(std::string_view message) { return {Code::kPermissionDenied, "28000", message}; }

void AppendRequest(std::string& out, int32_t request, std::string_view body = {}) {
  const size_t message = BeginMessage(out, 'R');
  AppendInt32(out, request);
  out += body;
  EndMessage(out, message);
}

std::string NewNonce(runtime::Random& random) {
  std::string bytes;
  while (bytes.size() < kNonceBytes) {
    for (uint64_t word = random.Next(), i = 0; i < sizeof word; ++i) bytes += char(word >> 8 * i);
  }
  return ToBase64(std::string_view(bytes).substr(0, kNonceBytes));
}

}  // namespace

Status Login::FindRule(const runtime::Context& context) {
  const auto access = visit_.gate().Access(context.WithTimeout(kAccessTimeout));
  if (!access.ok()) {
    return {Code::kUnavailable, "57P03",
            "could not read the authentication rules: " + std::string(access.status().message())};
  }
  access_ = *access;
  rules_ = visit_.gate().RulesOf(*access_);
  rule_ = sql::FindRule(*rules_,
                        {.address = visit_.address(),
                         .has_tls = start_.tls.has_value(),
                         .user = start_.user,
                         .database = start_.database},
                        *access_);
  if (rule_ != nullptr && rule_->method != AuthenticationMethod::kReject) return OkStatus();
  const std::string host = visit_.address() ? ToString(*visit_.address()) : "[local]";
  return Forbidden(std::string(rule_ ? "pg_hba.conf rejects connection for host " : "no pg_hba.conf entry for host ") +
                   Quoted(host) + ", user " + Quoted(start_.user) + ", database " + Quoted(start_.database) + ", " +
                   (start_.tls ? "SSL encryption" : "no encryption"));
}

Status Login::CheckCertificate() const {
  if (rule_->certificate == AuthenticationRule::Certificate::kNotAsked) return OkStatus();
  if (start_.tls && !start_.tls->subject.empty()) return OkStatus();
  return Forbidden("connection requires a valid client certificate");
}

StatusOr<Login::Step> Login::Begin(const runtime::Context& context, std::string& out) {
  RETURN_IF_ERROR(FindRule(context));
  RETURN_IF_ERROR(CheckCertificate());
  switch (rule_->method) {
    case AuthenticationMethod::kScram:
    case AuthenticationMethod::kPassword:
      FindVerifier(context);
      AskForProof(context, out);
      return Step::kAsks;
    case AuthenticationMethod::kLdap:
    case AuthenticationMethod::kOidc:
      if (!start_.tls && !visit_.is_local())
        return Forbidden("a password must not be sent in plain text from another machine: connect with TLS");
      AppendRequest(out, kCleartextPassword);
      return Step::kAsks;
    case AuthenticationMethod::kTrust:
    case AuthenticationMethod::kCert:
    case AuthenticationMethod::kReject: break;
  }
  return Enter();
}

// Whoever cannot come in is asked all the same, and needs as long.
void Login::FindVerifier(const runtime::Context& context) {
  const std::string name = Quoted(start_.user);
  const RoleDescriptor* const role = access_->Find(start_.user);
  const auto own = role == nullptr ? std::nullopt : ParseScramVerifier(role->password);
  const ScramVerifier mock = visit_.gate().MockVerifier(start_.user);
  const TimestampUs now = FromUnixUs(context.runtime().clock().WallNowNs() / 1000);
  const bool has_expired = role != nullptr && role->valid_until && *role->valid_until < now;
  if (role == nullptr) reason_ = "Role " + name + " does not exist.";
  else if (!own) reason_ = "User " + name + " has no password assigned.";
  else if (has_expired) reason_ = "User " + name + " has an expired password.";
  else proof_ = ScramServer::Access::kWithProof;
  verifier_ = own ? *own : mock;
}

void Login::AskForProof(const runtime::Context& context, std::string& out) {
  if (rule_->method == AuthenticationMethod::kPassword) return AppendRequest(out, kCleartextPassword);
  scram_.emplace(verifier_, proof_, NewNonce(context.runtime().random()), std::string(tls_binding()));
  std::string mechanisms;
  for (const std::string_view mechanism : scram_->Mechanisms()) AppendString(mechanisms, mechanism);
  AppendRequest(out, kSasl, mechanisms + '\0');
}

StatusOr<Login::Step> Login::Answer(const runtime::Context& context, std::string_view body, std::string& out) {
  return scram_ ? AnswerScram(context, body, out) : AnswerPassword(context, body);
}

StatusOr<Login::Step> Login::AnswerScram(const runtime::Context& context, std::string_view body, std::string& out) {
  if (!std::exchange(has_begun_, true)) {
    FieldReader in(body);
    const std::string_view mechanism = in.String();
    const int32_t size = in.Int32();
    const std::string_view message = size < 0 ? std::string_view() : in.Bytes(size_t(size));
    if (!in.AtEnd()) return ProtocolViolation("invalid message format");
    ASSIGN_OR_RETURN(const std::string answer, scram_->Begin(mechanism, message));
    AppendRequest(out, kSaslContinue, answer);
    return Step::kAsks;
  }
  ASSIGN_OR_RETURN(const std::optional<std::string> answer, scram_->Finish(body));
  if (!answer) return Refuse(context);
  AppendRequest(out, kSaslFinal, *answer);
  return Enter();
}

StatusOr<Login::Step> Login::AnswerPassword(const runtime::Context& context, std::string_view body) {
  FieldReader in(body);
  const std::string_view password = in.String();
  if (!in.AtEnd()) return ProtocolViolation("invalid password packet size");
  if (password.empty()) return Status(Code::kPermissionDenied, "28P01", "empty password returned by client");
  if (rule_->uses_directory()) {
    RETURN_IF_ERROR(visit_.gate().AskDirectory(context, visit_, {*rule_, start_.user, password}, reason_));
    return Enter();
  }
  const ScramVerifier given = MakeScramVerifier(password, verifier_.salt, verifier_.iterations);
  const bool is_right = IsSameSecret(given.stored_key, verifier_.stored_key);
  return is_right && proof_ == ScramServer::Access::kWithProof ? Enter() : Refuse(context);
}

Status Login::Refuse(const runtime::Context& context) {
  if (reason_.empty()) reason_ = "Password does not match for user " + Quoted(start_.user) + ".";
  const Duration pause = visit_.gate().NoteFailure(visit_);
  if (pause > Duration::zero())
    IgnoreError(context.runtime().scheduler().SleepFor(context, pause), "the login is refused either way");
  return {Code::kPermissionDenied, "28P01", "password authentication failed for user " + Quoted(start_.user)};
}

StatusOr<Login::Step> Login::Enter() {
  const bool must_be_own = rule_->certificate == AuthenticationRule::Certificate::kOwn;
  if (must_be_own && start_.tls->common_name != start_.user) {
    reason_ = "The certificate is that of " + Quoted(start_.tls->common_name) + ".";
    const bool by_certificate = rule_->method == AuthenticationMethod::kCert;
    return Status(Code::kPermissionDenied, by_certificate ? "28000" : "28P01",
                  std::string(by_certificate ? "certificate" : "password") + " authentication failed for user " +
                      Quoted(start_.user));
  }
  return Step::kDone;  // whether the role may come in at all, its session says
}

std::string Login::SystemUser() const {
  if (rule_->method == AuthenticationMethod::kTrust) return {};
  return rule_->method_name + ":" + (rule_->method == AuthenticationMethod::kCert ? start_.tls->subject : start_.user);
}

void Login::Tell(const Status& outcome) const {
  std::string_view application;
  for (const auto& [name, value] : start_.parameters) {
    if (name == "application_name") application = value;
  }
  visit_.gate().Tell({.user = start_.user,
                      .database = start_.database,
                      .application = application,
                      .peer = visit_.peer(),
                      .method = rule_ ? std::string_view(rule_->method_name) : "",
                      .tls = start_.tls ? std::string_view(start_.tls->version) : "",
                      .outcome = outcome,
                      .reason = reason_});
}

}  // namespace orrery::sql::pgwire
