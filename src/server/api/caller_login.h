// CallerLogin: logs in the caller of one gRPC or HTTP request, by the authentication rules for SQL clients.
// Thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "orrery/base/status_or.h"
#include "orrery/runtime/rpc.h"
#include "orrery/runtime/tls.h"
#include "orrery/sql/pgwire/plain_login.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::server {

struct CallerCredentials {
  std::string peer;
  std::optional<runtime::TlsPeer> tls;
  std::optional<std::string> authorization;  // the value of that header
  std::string database = "postgres";
  std::string application = {};
  decltype(sql::SessionStart::parameters) settings = {};  // for the session
};
CallerCredentials CredentialsOf(const runtime::RpcCall& call);

class CallerLogin {
 public:
  // What a role's own certificate is worth where the rules ask for a password.
  enum class OwnCertificate : uint8_t { kReplacesPassword, kIsNotEnough };

  // The collaborators outlive it. `secret`: random bytes.
  CallerLogin(runtime::Clock& clock, sql::SessionFactory& sessions, sql::pgwire::Gatekeeper& gate,
              OwnCertificate own_certificate, std::string secret);

  StatusOr<std::unique_ptr<sql::ClientSession>> OpenSession(const runtime::Context& context,
                                                            const CallerCredentials& credentials);
  // Class 28: the login fails. 42501: the role is no superuser. Leaves no session open.
  Status CheckSuperuser(const runtime::Context& context, const CallerCredentials& credentials);

 private:
  StatusOr<sql::pgwire::PlainLoginResult> LogIn(const runtime::Context& context, const CallerCredentials& credentials);

  sql::SessionFactory& sessions_;
  sql::pgwire::Gatekeeper& gate_;
  const OwnCertificate own_certificate_;
  sql::pgwire::ProvenPasswords proven_;
};

}  // namespace orrery::server
