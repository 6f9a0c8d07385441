#include "orrery/sql/pgwire/plain_login.h"

#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/password.h"

namespace orrery::sql::pgwire {
namespace {

constexpr Duration kProvenFor = 600s;
constexpr size_t kProvenMax = 10'000;
constexpr std::string_view kNoPassword = "no password was given";

class Attempt {
 public:
  Attempt(SessionFactory& sessions, Visit& visit, PlainCredentials credentials, ProvenPasswords* proven)
      : sessions_(sessions), visit_(visit), credentials_(std::move(credentials)), proven_(proven) {}

  StatusOr<PlainLoginResult> Run(const runtime::Context& context) {
    auto result = Enter(context);
    // Who has not said a password was only asked for one: nobody failed.
    if (result.ok() || !NeedsPassword(result.status())) Tell(result.status());
    return result;
  }

 private:
  StatusOr<PlainLoginResult> Enter(const runtime::Context& context) {
    RETURN_IF_ERROR(FindRule(context));
    const bool needs_certificate = rule_->certificate != AuthenticationRule::Certificate::kNotAsked;
    const bool has_certificate = credentials_.tls && !credentials_.tls->subject.empty();
    if (needs_certificate && !has_certificate)
      return Status(Code::kPermissionDenied, "28000", "connection requires a valid client certificate");
    const bool wants =
        rule_->method == AuthenticationMethod::kScram || rule_->method == AuthenticationMethod::kPassword;
    const bool is_known = has_certificate && !needs_certificate && credentials_.certificate_is_enough &&
                          credentials_.tls->common_name == credentials_.user;
    const bool asks = (wants && !is_known) || rule_->uses_directory();
    if (asks && credentials_.proof != Proof()) RETURN_IF_ERROR(CheckPassword(context));
    if (rule_->certificate == AuthenticationRule::Certificate::kOwn &&
        credentials_.tls->common_name != credentials_.user) {
      reason_ = "The certificate is that of \"" + credentials_.tls->common_name + "\".";
      return Wrong();
    }
    const RoleDescriptor* const role = access_->Find(credentials_.user);
    if (role == nullptr)
      return Status(Code::kPermissionDenied, "28000", "role \"" + credentials_.user + "\" does not exist");
    SessionStart start{.user = credentials_.user,
                       .database = credentials_.database,
                       .parameters = credentials_.settings,
                       .peer = visit_.peer(),
                       .tls = credentials_.tls,
                       .role = role->id};
    start.parameters.emplace_back("application_name", credentials_.client_name);
    visit_.LeaveGate();
    ASSIGN_OR_RETURN(auto session, sessions_.Open(context, start));
    return PlainLoginResult{std::move(session), asks ? Proof() : credentials_.proof, role->id};
  }

  // A password that one directory has accepted says nothing to the rule of another database.
  std::string Proof() const {
    std::string proof = rule_->uses_directory() ? rule_->method_name : "password";
    for (const auto& [name, value] : rule_->options) proof += '\n' + name + '=' + value;
    return proof;
  }

  Status FindRule(const runtime::Context& context) {
    const auto access = visit_.gate().Access(context.WithTimeout(kAccessTimeout));
    if (!access.ok()) {
      return {Code::kUnavailable, "57P03",
              "could not read the authentication rules: " + std::string(access.status().message())};
    }
    access_ = *access;
    if (credentials_.role != 0) {
      const RoleDescriptor* const role = access_->Find(credentials_.role);
      if (role == nullptr) return {Code::kPermissionDenied, "28000", "the role of this connection has been dropped"};
      credentials_.user = role->name;
    }
    rules_ = visit_.gate().RulesOf(*access_);
    rule_ = sql::FindRule(*rules_,
                          {.address = visit_.address(),
                           .has_tls = credentials_.tls.has_value(),
                           .user = credentials_.user,
                           .database = credentials_.database},
                          *access_);
    if (rule_ != nullptr && rule_->method != AuthenticationMethod::kReject) return OkStatus();
    const std::string host = visit_.address() ? ToString(*visit_.address()) : "[local]";
    return {Code::kPermissionDenied, "28000",
            "no rule of authentication lets user \"" + credentials_.user + "\" in from host \"" + host + "\", " +
                (credentials_.tls ? "with TLS" : "without TLS")};
  }

  // Whoever cannot come in needs as long to hear that.
  Status CheckPassword(const runtime::Context& context) {
    if (!credentials_.password) return {Code::kPermissionDenied, "28P01", kNoPassword};
    if (!credentials_.tls && !visit_.is_local()) {
      return {Code::kPermissionDenied, "28000",
              "a password must not be sent in plain text from another machine: connect with TLS"};
    }
    if (rule_->uses_directory())
      return visit_.gate().AskDirectory(context, visit_, {*rule_, credentials_.user, *credentials_.password}, reason_);
    const RoleDescriptor* const role = access_->Find(credentials_.user);
    const auto own = role == nullptr ? std::nullopt : ParseScramVerifier(role->password);
    const ScramVerifier verifier = own ? *own : visit_.gate().MockVerifier(credentials_.user);
    const TimestampUs now = FromUnixUs(context.runtime().clock().WallNowNs() / 1000);
    const bool has_expired = role != nullptr && role->valid_until && *role->valid_until < now;
    const bool is_right = IsRight(verifier);
    if (is_right && own && !has_expired) return OkStatus();
    if (role == nullptr) reason_ = "The role does not exist.";
    else if (!own) reason_ = "The role has no password.";
    else reason_ = has_expired ? "The password has expired." : "The password does not match.";
    const Duration pause = visit_.gate().NoteFailure(visit_);
    if (pause > Duration::zero())
      IgnoreError(context.runtime().scheduler().SleepFor(context, pause), "the login is refused either way");
    return Wrong();
  }

  bool IsRight(const ScramVerifier& verifier) const {
    const std::string_view password = *credentials_.password;
    if (proven_ != nullptr && proven_->Has(credentials_.user, password, verifier)) return true;
    const ScramVerifier given = MakeScramVerifier(password, verifier.salt, verifier.iterations);
    const bool is_right = IsSameSecret(given.stored_key, verifier.stored_key);
    if (is_right && proven_ != nullptr) proven_->Add(credentials_.user, password, verifier);
    return is_right;
  }

  Status Wrong() const {
    return {Code::kPermissionDenied, "28P01", "password authentication failed for user \"" + credentials_.user + "\""};
  }

  void Tell(const Status& outcome) const {
    visit_.gate().Tell({.user = credentials_.user,
                        .database = credentials_.database,
                        .application = credentials_.client_name,
                        .peer = visit_.peer(),
                        .method = rule_ ? std::string_view(rule_->method_name) : "",
                        .tls = credentials_.tls ? std::string_view(credentials_.tls->version) : "",
                        .outcome = outcome,
                        .reason = reason_});
  }

  SessionFactory& sessions_;
  Visit& visit_;
  PlainCredentials credentials_;
  ProvenPasswords* const proven_;  // may be null
  AccessPtr access_;
  Gatekeeper::Rules rules_;
  const AuthenticationRule* rule_ = nullptr;  // of rules_
  std::string reason_;                        // why it failed, for the server's own eyes
};

}  // namespace

std::string ProvenPasswords::KeyOf(std::string_view user, std::string_view password,
                                   const ScramVerifier& verifier) const {
  std::string text(user);
  text += '\0';
  text += password;
  text += '\0';
  return HmacSha256(secret_, text + verifier.salt + verifier.stored_key);
}

bool ProvenPasswords::Has(std::string_view user, std::string_view password, const ScramVerifier& verifier) {
  const std::string key = KeyOf(user, password, verifier);
  const runtime::MutexLock lock(mutex_);
  const auto found = until_.find(key);
  return found != until_.end() && clock_.MonoNow() < found->second;
}

void ProvenPasswords::Add(std::string_view user, std::string_view password, const ScramVerifier& verifier) {
  const std::string key = KeyOf(user, password, verifier);
  const runtime::MutexLock lock(mutex_);
  if (until_.size() >= kProvenMax) until_.clear();
  until_.insert_or_assign(key, clock_.MonoNow() + kProvenFor);
}

StatusOr<PlainLoginResult> LogInPlainly(const runtime::Context& context, SessionFactory& sessions, Visit& visit,
                                        const PlainCredentials& credentials, ProvenPasswords* proven) {
  return Attempt(sessions, visit, credentials, proven).Run(context);
}

bool NeedsPassword(const Status& status) { return status.sqlstate() == "28P01" && status.message() == kNoPassword; }

}  // namespace orrery::sql::pgwire
