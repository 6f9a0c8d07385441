#include "server/security/directory_logins.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_split.h"
#include "orrery/runtime/directory_clients.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/session/local_sql.h"
#include "server/security/signed_token.h"

namespace orrery::server {
namespace {

using sql::pgwire::DirectoryLogin;
using GroupNames = std::vector<std::string>;

constexpr Duration kDirectoryTimeout = 5s;  // for each server
constexpr int kLdapRequestsMax = 8;         // at a time to one server; each occupies a thread
constexpr Duration kSilenceMax = 2s;
constexpr Duration kKeysFreshFor = 5min;
constexpr Duration kKeysUsableFor = 1h;  // while the provider is unreachable
constexpr Duration kKeyFetchPause = 1s;  // forged tokens must not flood the provider

StatusOr<nlohmann::json> FetchJson(const runtime::Context& context, const std::string& url) {
  if (!sql::IsProtectedUrl(url)) return UnavailableError("the provider's keys are not at an https URL");
  ASSIGN_OR_RETURN(const std::string body, runtime::FetchDocument(context, url));
  auto document = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (!document.is_object()) return UnavailableError(url + " does not return a JSON object");
  return StatusOr<nlohmann::json>(std::move(document));
}

StatusOr<std::shared_ptr<const nlohmann::json>> FetchKeys(const runtime::Context& context,
                                                          const sql::AuthenticationRule& rule) {
  std::string url = rule.Option("jwks_url");
  if (url.empty()) {
    const std::string issuer = rule.Option("issuer");
    ASSIGN_OR_RETURN(const nlohmann::json provider, FetchJson(context, issuer + (issuer.ends_with('/') ? "" : "/") +
                                                                           ".well-known/openid-configuration"));
    if (StringMember(provider, "issuer") != issuer) return UnavailableError("the provider states another issuer");
    url = StringMember(provider, "jwks_uri");
  }
  ASSIGN_OR_RETURN(nlohmann::json set, FetchJson(context, url));
  if (!set["keys"].is_array()) return UnavailableError(url + " does not return a key set");
  return std::make_shared<const nlohmann::json>(std::move(set["keys"]));
}

class DirectoryLogins {
 public:
  DirectoryLogins(sql::SessionFactory& sessions, sql::pgwire::Gatekeeper::FindAccess find_access)
      : sessions_(sessions), find_access_(std::move(find_access)) {}

  Status Check(const runtime::Context& context, const DirectoryLogin& login) {
    const bool is_ldap = login.rule.method == sql::AuthenticationMethod::kLdap;
    ASSIGN_OR_RETURN(const GroupNames groups, is_ldap ? CheckLdap(context, login) : CheckToken(context, login));
    const Status status = UpdateRoles(context.WithTimeout(15s), login, groups);
    return status.ok() ? status : UnavailableError("cannot apply the user's groups: " + std::string(status.message()));
  }

 private:
  struct KeySet {
    std::shared_ptr<const nlohmann::json> keys;
    MonoTime fetched;
    MonoTime next_fetch;
    Status failure;  // of the last fetch
  };

  struct Requests {
    int count = 0;
    std::optional<MonoTime> silent_since;  // the start of the first request after the last response
  };

  // Further requests to that server wait without a thread, and those to others do not wait at all. None waits for a
  // silent server, because each occupies a connection or a slot of the console that other logins need.
  Status WithSlot(const runtime::Context& context, const std::string& server, int slots,
                  absl::FunctionRef<Status()> request) {
    runtime::Clock& clock = context.runtime().clock();
    {
      const runtime::MutexLock lock(mutex_);
      for (Requests& running = requests_[server]; running.count >= slots;) {
        const MonoTime end = running.silent_since.value_or(clock.MonoNow()) + kSilenceMax;
        if (clock.MonoNow() >= end) return UnavailableError("the server does not respond");
        if (!slot_freed_.Wait(context.WithDeadline(end), mutex_).ok()) RETURN_IF_ERROR(context.Check());
      }
      Requests& running = requests_[server];
      ++running.count;
      if (!running.silent_since) running.silent_since = clock.MonoNow();
    }
    const MonoTime start = clock.MonoNow();
    Status status = request();
    const bool is_quick = clock.MonoNow() - start < kSilenceMax;
    const runtime::MutexLock lock(mutex_);
    --requests_[server].count;
    if (is_quick || status.ok() || status.code() == Code::kPermissionDenied) requests_[server].silent_since.reset();
    slot_freed_.NotifyAll();
    return status;
  }

  StatusOr<GroupNames> CheckLdap(const runtime::Context& context, const DirectoryLogin& login) {
    const sql::AuthenticationRule& rule = login.rule;
    const std::string by_attribute = "(" + rule.Option("ldapsearchattribute", "uid") + "=$username)";
    runtime::LdapLogin request{.url = "",
                               .starts_tls = rule.Option("ldaptls") == "1",
                               .user = std::string(login.user),
                               .password = std::string(login.password),
                               .prefix = rule.Option("ldapprefix"),
                               .suffix = rule.Option("ldapsuffix"),
                               .search_base = rule.Option("ldapbasedn"),
                               .search_filter = rule.Option("ldapsearchfilter", by_attribute),
                               .search_dn = rule.Option("ldapbinddn"),
                               .search_password = rule.Option("ldapbindpasswd"),
                               .group_base = rule.Option("ldapgroupbasedn")};
    const std::string scheme = rule.Option("ldapscheme", "ldap");
    const std::vector<std::string> hosts = absl::StrSplit(rule.Option("ldapserver"), ' ', absl::SkipEmpty());
    Status status = UnavailableError("the rule names no server");
    for (const std::string& host : hosts) {
      request.url = scheme + "://" + host + ":" + rule.Option("ldapport", scheme == "ldap" ? "389" : "636");
      const runtime::Context limited = context.WithTimeout(kDirectoryTimeout);
      GroupNames groups;
      status = WithSlot(limited, request.url, kLdapRequestsMax, [&]() -> Status {
        ASSIGN_OR_RETURN(groups, runtime::LogInToLdap(limited, request));
        return OkStatus();
      });
      if (status.ok()) return groups;
      if (status.code() == Code::kPermissionDenied) break;
    }
    return status.Annotate(request.url);
  }

  KeySet KnownKeys(const std::string& source) {
    const runtime::MutexLock lock(mutex_);
    return key_sets_[source];
  }

  // Precondition: the caller has the source's only slot.
  Status RefreshKeys(const runtime::Context& context, const sql::AuthenticationRule& rule, const std::string& source) {
    runtime::Clock& clock = context.runtime().clock();
    {
      const runtime::MutexLock lock(mutex_);
      KeySet& set = key_sets_[source];
      if (clock.MonoNow() < set.next_fetch) return set.failure;
      set.next_fetch = MonoTime::Infinite();
    }
    const auto keys = FetchKeys(context, rule);
    const runtime::MutexLock lock(mutex_);
    KeySet& set = key_sets_[source];
    if (keys.ok()) set = {*keys, clock.MonoNow(), {}, {}};
    set.next_fetch = clock.MonoNow() + kKeyFetchPause;
    set.failure = keys.status();
    return set.failure;
  }

  StatusOr<GroupNames> CheckToken(const runtime::Context& context, const DirectoryLogin& login) {
    runtime::Clock& clock = context.runtime().clock();
    ASSIGN_OR_RETURN(const SignedToken token, SignedToken::Parse(login.password));
    RETURN_IF_ERROR(token.CheckClaims(login, clock.WallNowNs() / 1'000'000'000));
    const GroupNames groups = token.Strings(login.rule.Option("groups_claim", "groups"));
    const std::string source = login.rule.Option("issuer") + " " + login.rule.Option("jwks_url");
    const auto verifies = [&](const KeySet& set) {
      return set.keys && clock.MonoNow() < set.fetched + kKeysUsableFor && token.IsSignedBy(*set.keys);
    };
    const KeySet known = KnownKeys(source);
    if (clock.MonoNow() < std::max(known.fetched + kKeysFreshFor, known.next_fetch) && verifies(known)) return groups;
    const runtime::Context limited = context.WithTimeout(kDirectoryTimeout);
    const Status refreshed = WithSlot(limited, source, 1, [&] { return RefreshKeys(limited, login.rule, source); });
    if (verifies(KnownKeys(source))) return groups;
    RETURN_IF_ERROR(refreshed);
    return Status(Code::kPermissionDenied, "28P01", "the token is not signed by a key of the provider");
  }

  Status UpdateRoles(const runtime::Context& context, const DirectoryLogin& login, const GroupNames& groups) {
    std::map<std::string, bool> wanted;  // by role
    for (const auto& [name, value] : login.rule.options) {
      const size_t colon = value.rfind(':');
      if (name == "group") wanted[value.substr(colon + 1)] |= std::ranges::count(groups, value.substr(0, colon)) > 0;
    }
    ASSIGN_OR_RETURN(const sql::AccessPtr access, find_access_(context));
    const sql::RoleDescriptor* const user = access->Find(login.user);
    if (user == nullptr || !user->login) return OkStatus();  // its session is refused
    std::string changes;
    for (const auto& [name, is_wanted] : wanted) {
      const sql::RoleDescriptor* const role = access->Find(name);
      const bool is_member =
          role != nullptr && std::ranges::count(user->member_of, role->id, &sql::Membership::role) > 0;
      if (is_member == is_wanted) continue;
      changes += (is_wanted ? "GRANT " : "REVOKE ") + sql::QuoteIdentifier(name) + (is_wanted ? " TO " : " FROM ") +
                 sql::QuoteIdentifier(user->name) + ";";
    }
    if (changes.empty()) return OkStatus();
    const sql::NodeSession start{.role = sql::kRoleOid, .database = "postgres", .purpose = "directory groups"};
    ASSIGN_OR_RETURN(const auto session, sessions_.Open(context, sql::NodeSessionStart(start)));
    return sql::LocalSql(context, *session).Run(changes);
  }

  sql::SessionFactory& sessions_;
  const sql::pgwire::Gatekeeper::FindAccess find_access_;
  runtime::Mutex mutex_{"directory logins"};
  runtime::CondVar slot_freed_;
  // Both have an entry for each server that a rule has named.
  std::map<std::string, Requests> requests_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, KeySet> key_sets_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

sql::pgwire::CheckInDirectory NewDirectoryCheck(sql::SessionFactory& sessions,
                                                sql::pgwire::Gatekeeper::FindAccess find_access) {
  const auto logins = std::make_shared<DirectoryLogins>(sessions, std::move(find_access));
  return
      [logins](const runtime::Context& context, const DirectoryLogin& login) { return logins->Check(context, login); };
}

}  // namespace orrery::server
