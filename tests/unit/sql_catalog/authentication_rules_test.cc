// Rules of authentication: what is read of them and which one speaks of a client. Errors are those that PostgreSQL 15's
// pg_hba_file_rules has for the same lines, but for what is not supported.
#include "orrery/sql/catalog/authentication_rules.h"

#include <gtest/gtest.h>

namespace orrery::sql {
namespace {

std::string ErrorOf(std::string_view line) {
  const auto rules = ParseAuthenticationRules(line);
  return rules.size() == 1 ? rules[0].error : std::to_string(rules.size()) + " rules";
}

TEST(AuthenticationRulesTest, ErrorsArePostgresqls) {
  const std::pair<std::string_view, std::string_view> lines[] = {
      {"foo all all trust", "invalid connection type \"foo\""},
      {"host,local all all all trust", "multiple values specified for connection type"},
      {"host", "end-of-line before database specification"},
      {"host all", "end-of-line before role specification"},
      {"host all all", "end-of-line before IP address specification"},
      {"host all all 10.0.0.0/8", "end-of-line before authentication method"},
      {"host all all all,10.0.0.0/8 trust", "multiple values specified for host address"},
      {"host all all 10.0.0.0/33 md5", "invalid CIDR mask in address \"10.0.0.0/33\""},
      {"host all all 10.0.0.0/ md5", "invalid CIDR mask in address \"10.0.0.0/\""},
      {"host all all 10.0.0.0/-1 md5", "invalid CIDR mask in address \"10.0.0.0/-1\""},
      {"host all all 10.0.0.0/8x md5", "invalid CIDR mask in address \"10.0.0.0/8x\""},
      {"host all all 10.0.0.0 md5", "invalid IP mask \"md5\": Name or service not known"},
      {"host all all 10.0.0.0 255.0.0.0", "end-of-line before authentication method"},
      {"host all all 10.0.0.0 ffff:: md5", "IP address and mask do not match"},
      {"host all all 10.0.0.0 255.0.0.0,1 md5", "multiple values specified for netmask"},
      {"host all all a.example/8 md5", "specifying both host name and CIDR mask is invalid: \"a.example/8\""},
      {"host all all 10.0.0.0/8 foo", "invalid authentication method \"foo\""},
      {"host all all 10.0.0.0/8 sspi", "invalid authentication method \"sspi\": not supported by this build"},
      {"host all all all trust,reject", "multiple values specified for authentication type"},
      {"host all all all cert", "cert authentication is only supported on hostssl connections"},
      {"local all all cert", "cert authentication is only supported on hostssl connections"},
      {"host all all all trust foo=bar", "unrecognized authentication option name: \"foo\""},
      {"host all all all trust foo", "authentication option not in name=value format: foo"},
      {"host all all all trust clientcert=verify-ca", "clientcert can only be configured for \"hostssl\" rows"},
      {"hostssl all all all cert clientcert=verify-ca",
       "clientcert can only be set to \"verify-full\" when using \"cert\" authentication"},
      {"host all , all 10.0.0.0/8", "end-of-line before authentication method"},
      {"host all \"open all trust", "end-of-line before IP address specification"},
      // Of our own:
      {"host all all a.example trust", "host names are not supported: \"a.example\""},
      {"host all all samenet trust", "address \"samenet\" is not supported"},
      {"host all all all password", "password authentication is only supported on hostssl and local connections"},
      {"hostnossl all all all password", "password authentication is only supported on hostssl and local connections"},
      {"host @names all all trust", "names cannot be read from a file: \"@names\""},
  };
  for (const auto& [line, error] : lines) EXPECT_EQ(ErrorOf(line), error) << line;
}

TEST(AuthenticationRulesTest, ReadsWhatPostgresqlReads) {
  const auto rules = ParseAuthenticationRules(
      "# a comment\n\n"
      "host \"a \"\"b\",sameuser, x +grp,\"all\" 10.0.0.1/9 md5 # more\r\n"
      "host all \\\n  all \\\n  all trust\n"
      "hostssl all all 2001:db8:: ffff:ffff:: scram-sha-256 clientcert=verify-ca\n"
      "hostnogssenc all all 127.0.0.1/32 reject");
  ASSERT_EQ(rules.size(), 4u);
  EXPECT_EQ(rules[0].line_number, 3);
  ASSERT_EQ(rules[0].databases.size(), 3u);
  EXPECT_EQ(rules[0].databases[0].text, "a \"b");
  EXPECT_FALSE(rules[0].databases[0].is_keyword);
  EXPECT_TRUE(rules[0].databases[1].is_keyword);
  EXPECT_EQ(rules[0].databases[2].text, "x");
  EXPECT_FALSE(rules[0].users[1].is_keyword);
  EXPECT_EQ(ToString(*rules[0].address), "10.0.0.1");
  EXPECT_EQ(ToString(*rules[0].mask), "255.128.0.0");
  EXPECT_EQ(rules[0].method, AuthenticationMethod::kScram);
  EXPECT_EQ(rules[1].line_number, 4);
  EXPECT_EQ(rules[1].error, "");
  EXPECT_EQ(rules[2].line_number, 7);
  EXPECT_EQ(ToString(*rules[2].mask), "ffff:ffff::");
  EXPECT_EQ(rules[2].certificate, AuthenticationRule::Certificate::kAnybodys);
  EXPECT_EQ(rules[3].method, AuthenticationMethod::kReject);
}

TEST(AuthenticationRulesTest, TextsWithErrorsAreRefusedWithTheLine) {
  EXPECT_TRUE(CheckAuthenticationRules("").ok());
  EXPECT_TRUE(CheckAuthenticationRules(BuiltInAuthenticationRules({.admits_plain_others = true})).ok());
  const Status status = CheckAuthenticationRules("local all all trust\n\nhost all all all tryst\n");
  EXPECT_EQ(status.sqlstate(), "F0000");
  EXPECT_EQ(status.message(), "line 3: invalid authentication method \"tryst\"");
}

// Roles: ann is in readers, readers are in staff; postgres is a superuser in none.
AccessPtr SomeAccess() {
  std::vector<RoleDescriptor> roles = {{.id = 10, .name = "postgres", .superuser = true, .login = true}};
  roles.push_back({.id = 20, .name = "staff"});
  roles.push_back({.id = 21, .name = "readers", .member_of = {{.role = 20}}});
  roles.push_back({.id = 22, .name = "ann", .login = true, .member_of = {{.role = 21}}});
  return InitialAccess()->WithCluster({}, std::move(roles));
}

// The line of the rule that is found; 0: none is.
int LineFor(std::string_view text, std::string_view peer, std::string_view user, std::string_view database = "postgres",
            bool has_tls = false) {
  const AccessPtr access = SomeAccess();
  const auto rules = ParseAuthenticationRules(text);
  const AuthenticationRule* const rule = FindRule(
      rules, {.address = ParseIpAddress(peer), .has_tls = has_tls, .user = user, .database = database}, *access);
  return rule == nullptr ? 0 : rule->line_number;
}

TEST(AuthenticationRulesTest, TheFirstThatSpeaksOfTheClientCounts) {
  constexpr std::string_view kRules =
      "local all all trust\n"
      "hostssl all all 10.0.0.0/8 cert\n"
      "hostnossl all +staff 10.0.0.0/8 scram-sha-256\n"
      "host sameuser all 10.1.0.0/16 scram-sha-256\n"
      "host \"all\",\"sameuser\" all all trust\n"
      "host all \"+staff\" all trust\n"
      "host samerole all 2001:db8::/33 reject\n"
      "host replication all all reject\n"
      "host postgres postgres 192.168.1.0/25 reject\n";
  EXPECT_EQ(LineFor(kRules, "", "ann"), 1);
  EXPECT_EQ(LineFor(kRules, "10.2.3.4", "ann", "postgres", /*has_tls=*/true), 2);
  EXPECT_EQ(LineFor(kRules, "10.2.3.4", "ann"), 3);
  EXPECT_EQ(LineFor(kRules, "10.2.3.4", "postgres"), 0);  // a superuser is no member of what it was not put into
  EXPECT_EQ(LineFor(kRules, "10.1.3.4", "postgres"), 4);
  EXPECT_EQ(LineFor(kRules, "8.8.8.8", "postgres", "all"), 5);
  EXPECT_EQ(LineFor(kRules, "8.8.8.8", "+staff"), 6);
  EXPECT_EQ(LineFor(kRules, "2001:db8:7fff::1", "ann", "readers"), 7);
  EXPECT_EQ(LineFor(kRules, "2001:db8:8000::1", "ann", "readers"), 0);
  EXPECT_EQ(LineFor(kRules, "2001:db8::1", "readers", "ann"), 0);
  EXPECT_EQ(LineFor(kRules, "8.8.8.8", "ann", "replication"), 0);
  EXPECT_EQ(LineFor(kRules, "192.168.1.127", "postgres"), 9);
  EXPECT_EQ(LineFor(kRules, "192.168.1.128", "postgres"), 0);
}

TEST(AuthenticationRulesTest, BuiltInOnesTrustTheMachineAlone) {
  const auto method = [](BuiltInRules which, std::string_view peer, bool has_tls) {
    const auto rules = ParseAuthenticationRules(BuiltInAuthenticationRules(which));
    const AccessPtr access = SomeAccess();
    const AuthenticationRule* const rule =
        FindRule(rules, {.address = ParseIpAddress(peer), .has_tls = has_tls, .user = "ann", .database = "x"}, *access);
    return rule == nullptr ? std::string("none") : rule->method_name;
  };
  for (const std::string_view own : {"", "127.0.0.1", "127.9.9.9", "::1"}) {
    EXPECT_EQ(method(BuiltInRules(), own, false), "trust") << own;
    EXPECT_EQ(method(BuiltInRules{.requires_login = true}, own, false), "scram-sha-256") << own;
  }
  for (const std::string_view other : {"10.0.0.1", "2001:db8::1", "0.0.0.0"}) {
    EXPECT_EQ(method(BuiltInRules(), other, false), "none");
    EXPECT_EQ(method(BuiltInRules(), other, true), "scram-sha-256");
    EXPECT_EQ(method(BuiltInRules{.admits_plain_others = true}, other, false), "trust");
    EXPECT_EQ(method(BuiltInRules{.admits_plain_others = true}, other, true), "scram-sha-256");
  }
}

}  // namespace
}  // namespace orrery::sql
