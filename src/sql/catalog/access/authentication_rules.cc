#include "orrery/sql/catalog/authentication_rules.h"

#include <arpa/inet.h>

#include <algorithm>
#include <charconv>
#include <set>

#include "sql/catalog/access/directory_options.h"

namespace orrery::sql {
namespace {

using Rule = AuthenticationRule;

struct Token {
  std::string text;
  bool is_quoted = false;  // from its first character on
};
using Field = std::vector<Token>;  // words with commas between them

bool IsBlank(char c) { return c == ' ' || c == '\t' || c == '\r'; }

// Takes a line's words apart as hba.c's next_token does: blanks end a field, commas a word, double quotes hold both.
class LineReader {
 public:
  explicit LineReader(std::string_view line) : rest_(line) {}

  std::vector<Field> Fields() {
    std::vector<Field> fields;
    while (!rest_.empty()) {
      Field field;
      bool has_more = true;
      while (has_more) {
        Token token;
        if (!Next(token, has_more)) break;
        field.push_back(std::move(token));
      }
      if (!field.empty()) fields.push_back(std::move(field));
    }
    return fields;
  }

 private:
  bool Next(Token& token, bool& ends_with_comma) {
    ends_with_comma = false;
    while (!rest_.empty() && (IsBlank(rest_[0]) || rest_[0] == ',')) rest_.remove_prefix(1);
    bool in_quotes = false;
    bool after_quote = false;
    bool had_quote = false;
    for (; !rest_.empty() && (in_quotes || !IsBlank(rest_[0])); rest_.remove_prefix(1)) {
      const char c = rest_[0];
      if (c == '#' && !in_quotes) {
        rest_ = {};
        break;
      }
      if (c == ',' && !in_quotes) {
        rest_.remove_prefix(1);
        ends_with_comma = true;
        break;
      }
      if (c != '"' || after_quote) token.text += c;
      after_quote = in_quotes && c == '"' && !after_quote;  // two of them are one
      if (c != '"') continue;
      in_quotes = !in_quotes;
      had_quote = true;
      if (token.text.empty()) token.is_quoted = true;
    }
    return had_quote || !token.text.empty();
  }

  std::string_view rest_;
};

IpAddress MaskOf(bool is_v6, size_t bits) {
  IpAddress mask{.is_v6 = is_v6};
  for (size_t i = 0; i < bits; ++i) mask.bytes[i / 8] = uint8_t(mask.bytes[i / 8] | 0x80 >> i % 8);
  return mask;
}

// Reads one line; the first thing that is wrong stands in its error, in PostgreSQL's words.
class RuleReader {
 public:
  RuleReader(int line_number, const std::vector<Field>& fields) : fields_(fields) { rule_.line_number = line_number; }

  Rule Read() {
    const bool is_right = ReadType() && ReadNames() && ReadAddress() && ReadMethod() && ReadOptions() && CheckWhole();
    if (is_right) return std::move(rule_);
    return {.line_number = rule_.line_number, .error = std::move(rule_.error)};
  }

 private:
  bool Fail(std::string error) {
    rule_.error = std::move(error);
    return false;
  }
  const Field* Next() { return next_ < fields_.size() ? &fields_[next_++] : nullptr; }
  // One word alone.
  const std::string* NextWord(const char* missing, const char* what) {
    const Field* const field = Next();
    if (field == nullptr) {
      Fail(std::string("end-of-line before ") + missing);
    } else if (field->size() > 1) {
      Fail(std::string("multiple values specified for ") + what);
    } else {
      return &field->front().text;
    }
    return nullptr;
  }

  bool ReadType() {
    const std::string* const type = NextWord("connection type", "connection type");
    if (type == nullptr) return false;
    rule_.type_name = *type;
    if (*type == "local") rule_.type = Rule::Type::kLocal;
    else if (*type == "host" || *type == "hostnogssenc") rule_.type = Rule::Type::kHost;
    else if (*type == "hostssl") rule_.type = Rule::Type::kHostSsl;
    else if (*type == "hostnossl") rule_.type = Rule::Type::kHostNoSsl;
    else if (*type == "hostgssenc")
      return Fail("hostgssenc record cannot match because GSSAPI is not supported by this build");
    else return Fail("invalid connection type \"" + *type + "\"");
    return true;
  }

  bool ReadNames() {
    for (auto [names, missing] :
         {std::pair(&rule_.databases, "database specification"), std::pair(&rule_.users, "role specification")}) {
      const Field* const field = Next();
      if (field == nullptr) return Fail(std::string("end-of-line before ") + missing);
      for (const Token& token : *field) {
        if (!token.is_quoted && token.text.size() > 1 && token.text[0] == '@') {
          return Fail("names cannot be read from a file: \"" + token.text + "\"");
        }
        names->push_back({token.text, !token.is_quoted});
      }
    }
    return true;
  }

  bool ReadAddress() {
    if (rule_.type == Rule::Type::kLocal) return true;
    const std::string* const word = NextWord("IP address specification", "host address");
    if (word == nullptr) return false;
    if (*word == "all") return true;
    if (*word == "samehost" || *word == "samenet") return Fail("address \"" + *word + "\" is not supported");
    const size_t slash = word->find('/');
    const std::string host = word->substr(0, slash);
    rule_.address = ParseIpAddress(host);
    if (!rule_.address) {
      if (slash != std::string::npos) {
        return Fail("specifying both host name and CIDR mask is invalid: \"" + *word + "\"");
      }
      return Fail("host names are not supported: \"" + host + "\"");
    }
    return slash == std::string::npos ? ReadMask() : ReadBits(*word, std::string_view(*word).substr(slash + 1));
  }

  bool ReadBits(const std::string& address, std::string_view digits) {
    size_t bits = 0;
    const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), bits);
    if (error != std::errc() || end != digits.data() + digits.size() || bits > rule_.address->size() * 8) {
      return Fail("invalid CIDR mask in address \"" + address + "\"");
    }
    rule_.mask = MaskOf(rule_.address->is_v6, bits);
    return true;
  }

  bool ReadMask() {
    const Field* const field = Next();
    if (field == nullptr) return Fail("end-of-line before netmask specification");
    if (field->size() > 1) return Fail("multiple values specified for netmask");
    const std::string& mask = field->front().text;
    rule_.mask = ParseIpAddress(mask);
    if (!rule_.mask) return Fail("invalid IP mask \"" + mask + "\": Name or service not known");
    return rule_.mask->is_v6 == rule_.address->is_v6 || Fail("IP address and mask do not match");
  }

  bool ReadMethod() {
    const std::string* const word = NextWord("authentication method", "authentication type");
    if (word == nullptr) return false;
    rule_.method_name = *word;
    const std::string& name = *word;
    if (name == "trust") rule_.method = AuthenticationMethod::kTrust;
    else if (name == "reject") rule_.method = AuthenticationMethod::kReject;
    else if (name == "scram-sha-256" || name == "md5") rule_.method = AuthenticationMethod::kScram;
    else if (name == "password") rule_.method = AuthenticationMethod::kPassword;
    else if (name == "cert") rule_.method = AuthenticationMethod::kCert;
    else if (name == "ldap") rule_.method = AuthenticationMethod::kLdap;
    else if (name == "oidc") rule_.method = AuthenticationMethod::kOidc;
    else return Fail(WhyNot(name));
    return true;
  }

  static std::string WhyNot(const std::string& method) {
    std::string why = "invalid authentication method \"" + method + "\"";
    for (const std::string_view known : {"ident", "peer", "gss", "sspi", "pam", "bsd", "radius"}) {
      if (method == known) why += ": not supported by this build";
    }
    return why;
  }

  bool ReadOptions() {
    while (const Field* const field = Next()) {
      for (const Token& token : *field) {
        const size_t equals = token.text.find('=');
        if (equals == std::string::npos) {
          return Fail("authentication option not in name=value format: " + token.text);
        }
        if (!ReadOption(token.text.substr(0, equals), token.text.substr(equals + 1))) return false;
      }
    }
    return true;
  }

  bool ReadOption(const std::string& name, const std::string& value) {
    if (name == "map" || name == "clientname") return Fail("authentication option \"" + name + "\" is not supported");
    if (rule_.uses_directory() && name != "clientcert") {
      rule_.options.emplace_back(name, value);
      return true;
    }
    if (name != "clientcert") return Fail("unrecognized authentication option name: \"" + name + "\"");
    if (rule_.type != Rule::Type::kHostSsl) return Fail("clientcert can only be configured for \"hostssl\" rows");
    if (value == "verify-full") {
      rule_.certificate = Rule::Certificate::kOwn;
    } else if (value != "verify-ca") {
      return Fail("invalid value for clientcert: \"" + value + "\"");
    } else if (rule_.method == AuthenticationMethod::kCert) {
      return Fail("clientcert can only be set to \"verify-full\" when using \"cert\" authentication");
    } else {
      rule_.certificate = Rule::Certificate::kAnybodys;
    }
    return true;
  }

  bool CheckWhole() {
    if (std::string fault = FaultOfDirectoryOptions(rule_); !fault.empty()) return Fail(std::move(fault));
    if (rule_.method == AuthenticationMethod::kCert) {
      if (rule_.type != Rule::Type::kHostSsl) {
        return Fail("cert authentication is only supported on hostssl connections");
      }
      rule_.certificate = Rule::Certificate::kOwn;
    }
    const bool is_readable = rule_.type == Rule::Type::kHost || rule_.type == Rule::Type::kHostNoSsl;
    if (rule_.method == AuthenticationMethod::kPassword && is_readable) {
      return Fail("password authentication is only supported on hostssl and local connections");
    }
    return true;
  }

  const std::vector<Field>& fields_;
  size_t next_ = 0;
  Rule rule_;
};

// A role is a member of itself; a superuser is one of nothing else than it was made a member of.
bool IsMemberOf(const Access& access, std::string_view user, std::string_view group) {
  const RoleDescriptor* const member = access.Find(user);
  const RoleDescriptor* const wanted = access.Find(group);
  if (member == nullptr || wanted == nullptr) return false;
  std::vector<RoleId> reached = {member->id};
  for (size_t i = 0; i < reached.size(); ++i) {
    if (reached[i] == wanted->id) return true;
    const RoleDescriptor* const role = access.Find(reached[i]);
    if (role == nullptr) continue;
    for (const Membership& membership : role->member_of) {
      if (std::find(reached.begin(), reached.end(), membership.role) == reached.end()) {
        reached.push_back(membership.role);
      }
    }
  }
  return false;
}

bool FitsUser(const Rule::Name& name, const LoginAttempt& attempt, const Access& access) {
  if (name.is_keyword && name.text == "all") return true;
  if (name.is_keyword && name.text.starts_with('+')) return IsMemberOf(access, attempt.user, name.text.substr(1));
  return name.text == attempt.user;
}

bool FitsDatabase(const Rule::Name& name, const LoginAttempt& attempt, const Access& access) {
  if (!name.is_keyword) return name.text == attempt.database;
  if (name.text == "all") return true;
  if (name.text == "sameuser") return attempt.user == attempt.database;
  if (name.text == "samerole" || name.text == "samegroup") return IsMemberOf(access, attempt.user, attempt.database);
  return name.text != "replication" && name.text == attempt.database;  // of those connections there are none
}

bool FitsAddress(const Rule& rule, const LoginAttempt& attempt) {
  using Type = Rule::Type;
  if (!attempt.address) return rule.type == Type::kLocal;
  if (rule.type == Type::kLocal) return false;
  if (rule.type == (attempt.has_tls ? Type::kHostNoSsl : Type::kHostSsl)) return false;
  if (!rule.address) return true;
  if (rule.address->is_v6 != attempt.address->is_v6) return false;
  for (size_t i = 0; i < rule.address->size(); ++i) {
    if (((rule.address->bytes[i] ^ attempt.address->bytes[i]) & rule.mask->bytes[i]) != 0) return false;
  }
  return true;
}

constexpr std::string_view kBuiltIn =
    "local all all trust\n"
    "host all all 127.0.0.0/8 trust\n"
    "host all all ::1/128 trust\n"
    "hostssl all all all scram-sha-256\n"
    "hostnossl all all all trust\n";
constexpr std::string_view kBuiltInWithLogin =
    "local all all scram-sha-256\n"
    "host all all 127.0.0.0/8 scram-sha-256\n"
    "host all all ::1/128 scram-sha-256\n"
    "hostssl all all all scram-sha-256\n"
    "hostnossl all all all scram-sha-256\n";

}  // namespace

std::optional<IpAddress> ParseIpAddress(std::string_view text) {
  IpAddress address{.is_v6 = text.find(':') != std::string_view::npos};
  const int family = address.is_v6 ? AF_INET6 : AF_INET;
  if (::inet_pton(family, std::string(text).c_str(), address.bytes.data()) != 1) return std::nullopt;
  return address;
}

std::string ToString(const IpAddress& address) {
  char text[INET6_ADDRSTRLEN] = {};
  ::inet_ntop(address.is_v6 ? AF_INET6 : AF_INET, address.bytes.data(), text, sizeof text);
  return text;
}

std::vector<AuthenticationRule> ParseAuthenticationRules(std::string_view text) {
  std::vector<Rule> rules;
  int line_number = 0;
  while (!text.empty()) {
    std::string line;
    const int first_line = line_number + 1;
    for (bool goes_on = true; goes_on && !text.empty();) {  // a backslash at its end takes the next line in
      const size_t end = std::min(text.find('\n'), text.size());
      line += text.substr(0, end);
      text.remove_prefix(std::min(end + 1, text.size()));
      ++line_number;
      if (line.ends_with('\r')) line.pop_back();
      goes_on = line.ends_with('\\');
      if (goes_on) line.pop_back();
    }
    const std::vector<Field> fields = LineReader(line).Fields();
    if (!fields.empty()) rules.push_back(RuleReader(first_line, fields).Read());
  }
  return rules;
}

Status CheckAuthenticationRules(std::string_view text) {
  for (const Rule& rule : ParseAuthenticationRules(text)) {
    if (rule.error.empty()) continue;
    return Status(Code::kInvalidArgument, "F0000", "line " + std::to_string(rule.line_number) + ": " + rule.error);
  }
  return OkStatus();
}

std::string_view BuiltInAuthenticationRules(BuiltInRules which) {
  const std::string_view rules = which.requires_login ? kBuiltInWithLogin : kBuiltIn;
  return which.admits_plain_others ? rules : rules.substr(0, rules.find("hostnossl"));
}

const AuthenticationRule* FindRule(std::span<const AuthenticationRule> rules, const LoginAttempt& attempt,
                                   const Access& access) {
  for (const Rule& rule : rules) {
    const auto user = [&](const Rule::Name& name) { return FitsUser(name, attempt, access); };
    const auto database = [&](const Rule::Name& name) { return FitsDatabase(name, attempt, access); };
    const bool fits = rule.error.empty() && FitsAddress(rule, attempt) &&
                      std::any_of(rule.databases.begin(), rule.databases.end(), database) &&
                      std::any_of(rule.users.begin(), rule.users.end(), user);
    if (fits) return &rule;
  }
  return nullptr;
}

}  // namespace orrery::sql
