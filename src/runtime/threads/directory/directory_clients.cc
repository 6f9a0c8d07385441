#include "orrery/runtime/directory_clients.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "orrery/base/ignore_error.h"
#include "orrery/runtime/kernel_wait.h"
#include "orrery/runtime/runtime.h"
#include "runtime/threads/directory/late_ldap.h"
#include "runtime/threads/objects/http_client.h"

namespace orrery::runtime {
namespace {

Status LdapRefusal(std::string_view reason) { return {Code::kPermissionDenied, "28P01", reason}; }

// Filters (RFC 4515) and DNs (RFC 4514) both accept a backslash with two hexadecimal digits.
std::string EscapedForLdap(std::string_view text) {
  constexpr std::string_view kSpecial = "*()\\,+\"<>;=# ";
  std::string escaped;
  for (const char c : text) {
    if (uint8_t(c) >= ' ' && kSpecial.find(c) == std::string_view::npos) escaped += c;
    else escaped += "\\" + absl::BytesToHexString(std::string(1, c));
  }
  return escaped;
}

class LdapConnection {
 public:
  struct Entry {
    std::string dn;
    std::vector<std::string> common_names;
  };

  explicit LdapConnection(const Context& context) : context_(context), watchdog_(context, "ldap") {}
  ~LdapConnection() {
    handle_.reset();
    watchdog_.Cancel();
    IgnoreError(watchdog_.Join(), "the task cannot fail");
  }
  LdapConnection(const LdapConnection&) = delete;
  LdapConnection& operator=(const LdapConnection&) = delete;

  Status Open(const LdapLogin& login) {
    // The library's first call initializes it, and is not thread-safe.
    static const bool kIsLoaded =
        ldap::kSetOption.IsThere() && ldap::kSetOption(nullptr, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) == LDAP_OPT_SUCCESS;
    if (!kIsLoaded) return UnavailableError("libldap is not installed");
    LDAP* opened = nullptr;
    const std::string plain_url = "ldap" + login.url.substr(login.url.find(':'));
    RETURN_IF_ERROR(StatusOf(ldap::kInitialize(&opened, plain_url.c_str())));
    handle_.reset(opened);
    const int version = LDAP_VERSION3;
    RETURN_IF_ERROR(StatusOf(ldap::kSetOption(opened, LDAP_OPT_PROTOCOL_VERSION, &version)));
    RETURN_IF_ERROR(Connect());
    if (login.url != plain_url) return StatusOf(ldap::kInstallTls(opened));
    return login.starts_tls ? StatusOf(ldap::kStartTlsS(opened, nullptr, nullptr)) : OkStatus();
  }

  Status Bind(const std::string& dn, std::string password) {
    berval secret{password.size(), password.data()};
    const int code = ldap::kSaslBindS(handle_.get(), dn.c_str(), LDAP_SASL_SIMPLE, &secret, nullptr, nullptr, nullptr);
    const bool is_refused = code > 0 && code != LDAP_BUSY && code != LDAP_UNAVAILABLE;
    return is_refused ? LdapRefusal(ldap::kErr2String(code)) : StatusOf(code);
  }

  StatusOr<std::vector<Entry>> Search(const std::string& base, const std::string& filter) {
    constexpr int kEntriesMax = 10'000;
    std::string name = "cn";
    char* attributes[] = {name.data(), nullptr};
    LDAP* const handle = handle_.get();
    LDAPMessage* result = nullptr;
    const int code = ldap::kSearchExtS(handle, base.c_str(), LDAP_SCOPE_SUBTREE, filter.c_str(), attributes, 0, nullptr,
                                       nullptr, nullptr, kEntriesMax, &result);
    const std::unique_ptr<LDAPMessage, void (*)(LDAPMessage*)> owned(result, [](LDAPMessage* m) { ldap::kMsgfree(m); });
    RETURN_IF_ERROR(StatusOf(code));
    std::vector<Entry> entries;
    for (LDAPMessage* at = ldap::kFirstEntry(handle, result); at != nullptr; at = ldap::kNextEntry(handle, at)) {
      char* const dn = ldap::kGetDn(handle, at);
      entries.push_back({dn != nullptr ? dn : "", {}});
      ldap::kMemfree(dn);
      berval** const values = ldap::kGetValuesLen(handle, at, name.c_str());
      for (berval** value = values; value != nullptr && *value != nullptr; ++value)
        entries.back().common_names.emplace_back((*value)->bv_val, (*value)->bv_len);
      ldap::kValueFreeLen(values);
    }
    return entries;
  }

 private:
  static Status StatusOf(int code) {
    return code == LDAP_SUCCESS ? OkStatus() : UnavailableError(ldap::kErr2String(code));
  }

  // The library's timeouts do not end a TLS handshake, so a task shuts the socket down when the context ends.
  Status Connect() {
    RETURN_IF_ERROR(context_.Check());
    const Duration left = std::clamp<Duration>(context_.deadline() - context_.runtime().clock().MonoNow(), 1ms, 1min);
    const timeval timeout{left / 1s, left % 1s / 1us};
    RETURN_IF_ERROR(StatusOf(ldap::kSetOption(handle_.get(), LDAP_OPT_NETWORK_TIMEOUT, &timeout)));
    RETURN_IF_ERROR(StatusOf(ldap::kConnect(handle_.get())));
    const timeval none{-1, 0};  // with a timeout, the handshake would spin
    RETURN_IF_ERROR(StatusOf(ldap::kSetOption(handle_.get(), LDAP_OPT_NETWORK_TIMEOUT, &none)));
    int descriptor = -1;
    RETURN_IF_ERROR(StatusOf(ldap::kGetOption(handle_.get(), LDAP_OPT_DESC, &descriptor)));
    const int copy = ::fcntl(descriptor, F_DUPFD_CLOEXEC, 0);  // the library closes its own after an error
    if (copy < 0) return UnavailableError("there is no free file descriptor");
    watchdog_.Spawn({.name = "ldap"}, [copy, left](const Context& context) {
      IgnoreError(context.runtime().scheduler().SleepFor(context, left), "the connection ends either way");
      ::shutdown(copy, SHUT_RDWR);
      ::close(copy);
      return OkStatus();
    });
    return OkStatus();
  }

  const Context& context_;
  TaskGroup watchdog_;
  std::unique_ptr<LDAP, void (*)(LDAP*)> handle_{nullptr,
                                                 [](LDAP* handle) { ldap::kUnbindExtS(handle, nullptr, nullptr); }};
};

Status BindForSearch(LdapConnection& connection, const LdapLogin& login) {
  const Status status = connection.Bind(login.search_dn, login.search_password);
  return status.ok() ? status : UnavailableError("the bind for the search failed: " + std::string(status.message()));
}

StatusOr<std::string> FindUserDn(LdapConnection& connection, const LdapLogin& login) {
  const std::string user = EscapedForLdap(login.user);
  if (login.search_base.empty()) return login.prefix + user + login.suffix;
  RETURN_IF_ERROR(BindForSearch(connection, login));
  const std::string filter = absl::StrReplaceAll(login.search_filter, {{"$username", user}});
  ASSIGN_OR_RETURN(const auto found, connection.Search(login.search_base, filter));
  if (found.size() == 1 && !found[0].dn.empty()) return found[0].dn;
  return LdapRefusal("the search has found " + std::to_string(found.size()) + " users");
}

std::string FirstVariable(std::initializer_list<const char*> names) {
  for (const char* const name : names)
    if (const char* const value = std::getenv(name)) return value;
  return "";
}

}  // namespace

StatusOr<std::vector<std::string>> LogInToLdap(const Context& context, const LdapLogin& login) {
  // A server may take these for an anonymous bind, which succeeds.
  if (login.user.empty() || login.password.empty() || login.password[0] == '\0')
    return LdapRefusal("the user or the password is empty");
  const KernelWait blocking;
  LdapConnection connection(context);
  RETURN_IF_ERROR(connection.Open(login));
  ASSIGN_OR_RETURN(const std::string dn, FindUserDn(connection, login));
  RETURN_IF_ERROR(connection.Bind(dn, login.password));
  std::vector<std::string> names;
  if (login.group_base.empty()) return names;
  if (!login.search_dn.empty()) RETURN_IF_ERROR(BindForSearch(connection, login));
  const std::string member = EscapedForLdap(dn);
  const std::string filter =
      "(|(member=" + member + ")(uniqueMember=" + member + ")(memberUid=" + EscapedForLdap(login.user) + "))";
  ASSIGN_OR_RETURN(const auto groups, connection.Search(login.group_base, filter));
  for (const auto& group : groups) names.insert(names.end(), group.common_names.begin(), group.common_names.end());
  return names;
}

StatusOr<std::string> FetchDocument(const Context& context, const std::string& url) {
  HttpClient client({.http_proxy = "",
                     .https_proxy = FirstVariable({"https_proxy", "HTTPS_PROXY"}),
                     .no_proxy = FirstVariable({"no_proxy", "NO_PROXY"}),
                     .ca_file = FirstVariable({"SSL_CERT_FILE"})});
  const HttpRequest request{
      .method = "GET", .url = url, .headers = {}, .body = {}, .answer_bytes_max = size_t{1} << 20};
  ASSIGN_OR_RETURN(HttpAnswer answer, client.Call(context, request));
  if (answer.status != 200) return UnavailableError(url + " returns the status " + std::to_string(answer.status));
  return std::move(answer.body);
}

}  // namespace orrery::runtime
