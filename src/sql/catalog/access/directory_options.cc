#include "sql/catalog/access/directory_options.h"

#include <algorithm>
#include <charconv>
#include <span>
#include <string_view>

namespace orrery::sql {
namespace {

constexpr std::string_view kLdapOptions[] = {
    "ldapserver",       "ldapport",        "ldapscheme", "ldaptls",        "ldapprefix",
    "ldapsuffix",       "ldapbasedn",      "ldapbinddn", "ldapbindpasswd", "ldapsearchattribute",
    "ldapsearchfilter", "ldapgroupbasedn", "group"};
constexpr std::string_view kOidcOptions[] = {"issuer", "audience", "jwks_url", "user_claim", "groups_claim", "group"};

std::string FaultOfLdapOptions(const AuthenticationRule& rule) {
  const auto has = [&](std::string_view name) {
    return std::ranges::any_of(rule.options, [&](const auto& option) { return option.first == name; });
  };
  if (rule.Option("ldapserver").find_first_not_of(' ') == std::string::npos)
    return "the method ldap requires ldapserver";
  const std::string port = rule.Option("ldapport", "389");
  uint16_t number = 0;
  if (std::from_chars(port.data(), port.data() + port.size(), number).ptr != port.data() + port.size() || number == 0)
    return "ldapport must be a port number";
  const std::string scheme = rule.Option("ldapscheme", "ldap"), tls = rule.Option("ldaptls", "0");
  if (scheme != "ldap" && scheme != "ldaps") return "ldapscheme must be ldap or ldaps";
  if (tls != "0" && tls != "1") return "ldaptls must be 0 or 1";
  const bool binds_directly = has("ldapprefix") || has("ldapsuffix");
  if (binds_directly != rule.Option("ldapbasedn").empty())
    return "the method ldap requires either ldapbasedn, or ldapprefix and ldapsuffix";
  if (binds_directly &&
      (has("ldapbinddn") || has("ldapbindpasswd") || has("ldapsearchattribute") || has("ldapsearchfilter")))
    return "the options of a search require ldapbasedn";
  if (has("ldapsearchattribute") && has("ldapsearchfilter"))
    return "ldapsearchattribute and ldapsearchfilter exclude each other";
  if (rule.Option("ldapsearchfilter", "$username").find("$username") == std::string::npos)
    return "ldapsearchfilter must contain $username";
  return has("group") && rule.Option("ldapgroupbasedn").empty() ? "the option group requires ldapgroupbasedn" : "";
}

std::string FaultOfOidcOptions(const AuthenticationRule& rule) {
  if (rule.Option("issuer").empty() || rule.Option("audience").empty())
    return "the method oidc requires issuer and audience";
  return IsProtectedUrl(rule.Option("jwks_url", rule.Option("issuer")))
             ? ""
             : "the provider's keys must be fetched with https";
}

}  // namespace

std::string AuthenticationRule::Option(std::string_view name, std::string_view otherwise) const {
  for (auto option = options.rbegin(); option != options.rend(); ++option)
    if (option->first == name) return option->second;
  return std::string(otherwise);
}

bool IsProtectedUrl(std::string_view url) {
  for (const std::string_view local : {"http://127.0.0.1", "http://[::1]", "http://localhost"}) {
    if (!url.starts_with(local)) continue;
    const std::string_view port = url.substr(local.size(), url.find('/', local.size()) - local.size());
    return port.empty() || (port[0] == ':' && port.find_first_not_of("0123456789", 1) == std::string_view::npos);
  }
  return url.starts_with("https://");
}

std::string FaultOfDirectoryOptions(const AuthenticationRule& rule) {
  if (!rule.uses_directory()) return "";
  const bool is_ldap = rule.method == AuthenticationMethod::kLdap;
  using Names = std::span<const std::string_view>;
  const Names known = is_ldap ? Names(kLdapOptions) : Names(kOidcOptions);
  for (const auto& [name, value] : rule.options) {
    if (name == "ldapurl") return "authentication option \"ldapurl\" is not supported";
    if (std::ranges::count(known, name) == 0) return "unrecognized authentication option name: \"" + name + "\"";
    const size_t colon = value.rfind(':');
    if (name == "group" && (colon == 0 || colon == std::string::npos || colon + 1 == value.size()))
      return "the option group must have the form group:role";
  }
  return is_ldap ? FaultOfLdapOptions(rule) : FaultOfOidcOptions(rule);
}

}  // namespace orrery::sql
