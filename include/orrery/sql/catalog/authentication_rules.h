// Rules of authentication: who may connect from where, and how they show who they are. Written as pg_hba.conf is
// (PostgreSQL documentation, section 21.1); AccessDescriptor keeps their text. Pure functions.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/catalog/access.h"

namespace orrery::sql {

struct IpAddress {
  std::array<uint8_t, 16> bytes{};  // of version 4: the first four
  bool is_v6 = false;
  size_t size() const { return is_v6 ? 16 : 4; }
  friend bool operator==(const IpAddress&, const IpAddress&) = default;
};
// "10.0.0.1", "2001:db8::1". One of version 4 that is written as version 6 (::ffff:10.0.0.1) stays so.
std::optional<IpAddress> ParseIpAddress(std::string_view text);
std::string ToString(const IpAddress& address);

enum class AuthenticationMethod : uint8_t {
  kTrust,
  kReject,
  kScram,     // scram-sha-256, and md5: whose passwords are kept as SCRAM needs them
  kPassword,  // in plain text, where nobody else can read it
  kCert,
  kLdap,
  kOidc,  // the password is a signed token
};

struct AuthenticationRule {
  enum class Type : uint8_t { kLocal, kHost, kHostSsl, kHostNoSsl };
  enum class Certificate : uint8_t { kNotAsked, kAnybodys, kOwn };  // clientcert
  struct Name {
    std::string text;
    bool is_keyword = false;  // all, sameuser, +group: not in quotes
  };

  int line_number = 0;
  std::string error;  // not empty: the line says nothing else
  Type type = Type::kLocal;
  std::string type_name;  // as written: there are two more that mean the same
  std::vector<Name> databases;
  std::vector<Name> users;
  std::optional<IpAddress> address;  // absent: all
  std::optional<IpAddress> mask;
  AuthenticationMethod method = AuthenticationMethod::kReject;
  std::string method_name;  // as written
  Certificate certificate = Certificate::kNotAsked;
  std::vector<std::pair<std::string, std::string>> options = {};  // of kLdap and kOidc, as written

  bool uses_directory() const { return method == AuthenticationMethod::kLdap || method == AuthenticationMethod::kOidc; }
  std::string Option(std::string_view name, std::string_view otherwise = "") const;
};

// Whether an http or https URL is safe from other machines: it has TLS or a loopback address.
bool IsProtectedUrl(std::string_view url);

// All lines that are no comments, wrong ones with their error.
std::vector<AuthenticationRule> ParseAuthenticationRules(std::string_view text);
// F0000 with the first error and its line.
Status CheckAuthenticationRules(std::string_view text);

// Selects the rules that apply while the cluster has none of its own.
struct BuiltInRules {
  bool admits_plain_others = false;  // clients of other machines may connect without TLS
  bool requires_login = false;       // no client is trusted
};
std::string_view BuiltInAuthenticationRules(BuiltInRules which);

struct LoginAttempt {
  std::optional<IpAddress> address;  // absent: a unix socket
  bool has_tls = false;
  std::string_view user;
  std::string_view database;
};
// The first rule that speaks of it; null: none does.
const AuthenticationRule* FindRule(std::span<const AuthenticationRule> rules, const LoginAttempt& attempt,
                                   const Access& access);

}  // namespace orrery::sql
