// Gatekeeper: what the connections of a node share before their clients are known: the rules of authentication, how
// many wait at the gate and from where, whose passwords fail. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/runtime/clock.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/authentication_rules.h"
#include "orrery/sql/types/password.h"

namespace orrery::sql::pgwire {

inline constexpr Duration kAccessTimeout = 5s;  // for the roles, when the cluster does not answer

struct DirectoryLogin {
  const AuthenticationRule& rule;
  std::string_view user;
  std::string_view password;
};
// PermissionDenied if the directory refuses the login. No error is shown to the client.
using CheckInDirectory = std::function<Status(const runtime::Context&, const DirectoryLogin&)>;

struct GatekeeperOptions {
  BuiltInRules built_in_rules = {};
  // Of the cluster, the same on all nodes, known to nobody else: users who do not exist are asked for their passwords
  // as those who do, and must look the same everywhere.
  std::string secret;
  Duration login_timeout = 60s;
  // Connections whose clients are not known yet. Those of the node's own machine do not count.
  size_t visits_max = 1000;
  size_t visits_per_address_max = 500;
  CheckInDirectory directory = {};  // empty: the methods ldap and oidc admit no client
};

// How a client was let in or sent away, for log and audit. Valid during the call.
struct LoginReport {
  std::string_view user;
  std::string_view database;
  std::string_view application;
  std::string_view peer;
  std::string_view method;  // of the rule; empty: none was found
  std::string_view tls;     // its version; empty: none
  Status outcome;           // what the client is told
  std::string_view reason;  // what it is not told
};

class Gatekeeper;

// A connection's place at the gate; given back with the object, or before. One task at a time.
class Visit {
 public:
  ~Visit();
  Visit(const Visit&) = delete;
  Visit& operator=(const Visit&) = delete;

  Gatekeeper& gate() const { return gate_; }
  const std::string& peer() const { return peer_; }                     // as ByteStream::peer()
  const std::optional<IpAddress>& address() const { return address_; }  // absent: a unix socket
  MonoTime deadline() const { return deadline_; }                       // for the login
  bool is_local() const { return origin_.empty(); }                     // the client is on the node's machine
  // The client is known, and waits no more.
  void LeaveGate();

 private:
  friend class Gatekeeper;
  Visit(Gatekeeper& gate, std::string_view peer);

  Gatekeeper& gate_;
  const std::string peer_;
  std::optional<IpAddress> address_;
  std::string origin_;  // whom failures and limits count for; empty: the node's own machine
  MonoTime deadline_;
  bool is_at_gate_ = false;
};

class Gatekeeper {
 public:
  using FindAccess = std::function<StatusOr<AccessPtr>(const runtime::Context&)>;
  using Report = std::function<void(const LoginReport&)>;
  // `clock` outlives it, and it all its visits.
  Gatekeeper(runtime::Clock& clock, GatekeeperOptions options, FindAccess find_access, Report report)
      : clock_(clock), options_(std::move(options)), find_access_(std::move(find_access)), report_(std::move(report)) {}

  // 53300: too many wait already, in all or from that address.
  StatusOr<std::unique_ptr<Visit>> Admit(std::string_view peer);

  // Of this moment. May wait for KV.
  StatusOr<AccessPtr> Access(const runtime::Context& context) const { return find_access_(context); }
  using Rules = std::shared_ptr<const std::vector<AuthenticationRule>>;
  Rules RulesOf(const sql::Access& access);
  // One that nobody has the password of, but always the same for a name.
  ScramVerifier MockVerifier(std::string_view user) const;
  // A wrong password came from there: how long to keep its sender waiting.
  Duration NoteFailure(const Visit& visit);
  // Returns what the client is told, and sets `reason` for the log. Waits after wrong passwords.
  Status AskDirectory(const runtime::Context& context, const Visit& visit, const DirectoryLogin& login,
                      std::string& reason);
  void Tell(const LoginReport& report) const {
    if (report_) report_(report);
  }
  MonoTime Now() const { return clock_.MonoNow(); }
  Duration login_timeout() const { return options_.login_timeout; }

 private:
  friend class Visit;
  struct Origin {
    size_t visits = 0;      // at the gate
    uint32_t failures = 0;  // lately
    MonoTime last_failure;
  };
  uint32_t FailuresLately(const Origin& origin) const;
  void ForgetOldFailures() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  runtime::Clock& clock_;
  const GatekeeperOptions options_;
  const FindAccess find_access_;
  const Report report_;
  runtime::Mutex mutex_{"gatekeeper"};
  size_t visits_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<std::string, Origin, std::less<>> origins_ ABSL_GUARDED_BY(mutex_);
  std::string rules_text_ ABSL_GUARDED_BY(mutex_);
  Rules rules_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::sql::pgwire
