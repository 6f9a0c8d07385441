// PlainLogin: whether a client that says its password in plain text may come in as a role, by the rules that hold for
// those of PostgreSQL's wire, and its SQL session then. Such a password counts only where nobody else can read it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/base/status_or.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/tls.h"
#include "orrery/sql/pgwire/gatekeeper.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::sql::pgwire {

// Passwords that were right a while ago: to find that out costs a few milliseconds of CPU, which is much for a client
// that shows its own with every call. None can be read from it. Thread-safe.
class ProvenPasswords {
 public:
  // `secret`: random bytes.
  ProvenPasswords(runtime::Clock& clock, std::string secret) : clock_(clock), secret_(std::move(secret)) {}
  // False: it was not seen lately, or the role has another verifier since.
  bool Has(std::string_view user, std::string_view password, const ScramVerifier& verifier);
  void Add(std::string_view user, std::string_view password, const ScramVerifier& verifier);

 private:
  std::string KeyOf(std::string_view user, std::string_view password, const ScramVerifier& verifier) const;

  runtime::Clock& clock_;
  const std::string secret_;
  runtime::Mutex mutex_{"proven_passwords"};
  std::map<std::string, MonoTime, std::less<>> until_ ABSL_GUARDED_BY(mutex_);
};

struct PlainCredentials {
  std::string user;
  std::string database;
  std::optional<std::string_view> password;  // absent: the client has not shown any
  std::string proof = {};                    // of the earlier login of this role on this connection
  std::optional<runtime::TlsPeer> tls;
  std::string client_name;
  // Where rules want a password, the role's own certificate does as well, unless they ask for a certificate beside it.
  bool certificate_is_enough = false;
  RoleId role = 0;  // unless zero, the role that has logged in on this connection before; it replaces `user`
  decltype(SessionStart::parameters) settings = {};  // for the session
};

struct PlainLoginResult {
  std::unique_ptr<ClientSession> session;
  std::string proof;  // names what has checked the password; empty: nothing has
  RoleId role = 0;
};
// 28P01 without a password where one is needed: NeedsPassword tells that from a wrong one. Waits after wrong ones.
// `proven` may be null.
StatusOr<PlainLoginResult> LogInPlainly(const runtime::Context& context, SessionFactory& sessions, Visit& visit,
                                        const PlainCredentials& credentials, ProvenPasswords* proven = nullptr);
// Of a client that has said no password yet.
bool NeedsPassword(const Status& status);

}  // namespace orrery::sql::pgwire
