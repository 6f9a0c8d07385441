#include "server/api/caller_login.h"

#include <string_view>
#include <utility>

#include "orrery/sql/types/password.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::server {
namespace {

constexpr std::string_view kBasic = "Basic ";

struct Caller {
  std::string user;
  std::optional<std::string> password;
};

// By the header `authorization`, or else by the certificate.
StatusOr<Caller> CallerOf(const CallerCredentials& credentials) {
  const auto& header = credentials.authorization;
  if (!header) {
    if (credentials.tls && !credentials.tls->common_name.empty())
      return Caller{credentials.tls->common_name, std::nullopt};
    return Status(Code::kPermissionDenied, "28000", "the call has no credentials")
        .WithHint(
            "Send the metadata \"authorization: Basic …\" with base64 of \"user:password\", or present a "
            "certificate whose common name is the user.");
  }
  const auto words =
      header->starts_with(kBasic) ? sql::FromBase64(std::string_view(*header).substr(kBasic.size())) : std::nullopt;
  const size_t colon = words ? words->find(':') : std::string::npos;
  if (colon == std::string::npos || !sql::CheckText(*words).ok()) {
    return Status(Code::kPermissionDenied, "28000",
                  "the metadata \"authorization\" are not \"Basic \" and base64 of \"user:password\"");
  }
  Caller caller{words->substr(0, colon), words->substr(colon + 1)};
  if (caller.password->empty()) caller.password.reset();
  return caller;
}

}  // namespace

CallerCredentials CredentialsOf(const runtime::RpcCall& call) {
  return {.peer = call.peer(),
          .tls = call.tls(),
          .authorization = call.Header("authorization"),
          .database = call.Header("database").value_or("postgres")};
}

CallerLogin::CallerLogin(runtime::Clock& clock, sql::SessionFactory& sessions, sql::pgwire::Gatekeeper& gate,
                         OwnCertificate own_certificate, std::string secret)
    : sessions_(sessions), gate_(gate), own_certificate_(own_certificate), proven_(clock, std::move(secret)) {}

StatusOr<std::unique_ptr<sql::ClientSession>> CallerLogin::OpenSession(const runtime::Context& context,
                                                                       const CallerCredentials& credentials) {
  ASSIGN_OR_RETURN(auto login, LogIn(context, credentials));
  return std::move(login.session);
}

StatusOr<sql::pgwire::PlainLoginResult> CallerLogin::LogIn(const runtime::Context& context,
                                                           const CallerCredentials& credentials) {
  ASSIGN_OR_RETURN(const Caller caller, CallerOf(credentials));
  ASSIGN_OR_RETURN(const auto visit, gate_.Admit(credentials.peer));
  const sql::pgwire::PlainCredentials plain{
      .user = caller.user,
      .database = credentials.database,
      .password = caller.password,
      .tls = credentials.tls,
      .client_name = credentials.application,
      .certificate_is_enough = own_certificate_ == OwnCertificate::kReplacesPassword,
      .settings = credentials.settings};
  return sql::pgwire::LogInPlainly(context, sessions_, *visit, plain, &proven_);
}

Status CallerLogin::CheckSuperuser(const runtime::Context& context, const CallerCredentials& credentials) {
  ASSIGN_OR_RETURN(const auto login, LogIn(context, credentials));
  ASSIGN_OR_RETURN(const sql::AccessPtr access, gate_.Access(context.WithTimeout(sql::pgwire::kAccessTimeout)));
  const sql::RoleDescriptor* const role = access->Find(login.role);
  if (role != nullptr && role->superuser) return OkStatus();
  return {Code::kPermissionDenied, "42501", "must be superuser to administer the cluster"};
}

}  // namespace orrery::server
