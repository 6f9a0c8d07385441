// Who is let in, by which method, and what the others are told: the connection with a gatekeeper before it.
#include <gtest/gtest.h>

#include <set>

#include "orrery/runtime/runtime.h"
#include "orrery/sql/pgwire/connection.h"
#include "runtime/seeded_random.h"
#include "scram_client.h"
#include "scripted_session.h"
#include "sql/pgwire/scram.h"

namespace orrery::sql::pgwire {
namespace {

// Time passes only while somebody sleeps.
class QuietRuntime final : public runtime::Runtime, runtime::Clock, runtime::Scheduler, runtime::Network {
 public:
  runtime::Clock& clock() override { return *this; }
  runtime::Random& random() override { return random_; }
  runtime::Scheduler& scheduler() override { return *this; }
  runtime::FileSystem& file_system() override { std::abort(); }
  runtime::Transport& transport() override { std::abort(); }
  runtime::Network& network() override { return *this; }
  runtime::ProbeRegistry& probes() override { std::abort(); }

  MonoTime MonoNow() const override { return now; }
  int64_t WallNowNs() const override { return now.ns; }
  std::unique_ptr<runtime::Task> Spawn(const runtime::Context&, runtime::TaskOptions,
                                       absl::AnyInvocable<void(const runtime::Context&)>) override {
    std::abort();
  }
  Status SleepUntil(const runtime::Context&, MonoTime when) override {
    now = when;
    return OkStatus();
  }
  void Yield() override {}
  StatusOr<std::unique_ptr<runtime::Listener>> Listen(std::string_view) override { std::abort(); }
  StatusOr<std::unique_ptr<runtime::ByteStream>> Connect(const runtime::Context&, std::string_view) override {
    std::abort();
  }
  std::unique_ptr<runtime::StreamServer> NewStreamServer(const runtime::Context&,
                                                         const runtime::StreamServerOptions&) override {
    std::abort();
  }
  bool has_tls() const override { return tls; }

  MonoTime now{1'000'000'000'000};
  bool tls = true;

 private:
  runtime::SeededRandom random_{1};
};

constexpr std::string_view kPassword = "hunter2";
constexpr std::string_view kElsewhere = "10.0.0.7:4000";

std::string Request(int32_t code) {
  std::string out;
  AppendInt32(out, 8);
  AppendInt32(out, code);
  return out;
}

std::string HelloOffering(const std::string& protocol) {
  const auto counted = [](size_t width, const std::string& bytes) {
    return std::string(width - 1, '\0') + char(bytes.size()) + bytes;
  };
  const std::string extension = std::string("\0\x10", 2) + counted(2, counted(2, counted(1, protocol)));
  const std::string fields = std::string(2 + 32 + 1 + 2 + 1, '\0');  // version, random bytes and three empty lists
  return "\x16\x03\x01" + counted(2, "\x01" + counted(3, fields + counted(2, extension)));
}

class LoginTest : public testing::Test {
 protected:
  LoginTest() {
    const std::string verifier = FormatScramVerifier(MakeScramVerifier(kPassword, "0123456789abcdef"));
    roles = {{.id = 10, .name = "postgres", .superuser = true, .login = true, .password = verifier},
             {.id = 20, .name = "ann", .login = true, .password = verifier},
             {.id = 22, .name = "late", .login = true, .password = verifier, .valid_until = FromUnixUs(1)},
             {.id = 23, .name = "open", .login = true}};
  }

  std::unique_ptr<Connection> Connect(std::string_view peer = kElsewhere) {
    auto visit = gate.Admit(peer);
    EXPECT_TRUE(visit.ok());
    return std::make_unique<Connection>(factory, ConnectionLimits(), std::move(*visit));
  }
  std::string Send(Connection& connection, std::string_view bytes) {
    EXPECT_TRUE(connection.Consume(context, bytes, flusher).ok());
    std::string out(connection.output());
    connection.ClearOutput();
    return out;
  }
  // "FATAL 28P01 text" of an ErrorResponse at the end of the output.
  static std::string ErrorIn(std::string_view out) {
    const size_t at = out.find("SFATAL");
    if (at == std::string_view::npos) return "none";
    std::string text;
    for (std::string_view rest = out.substr(at); rest.size() > 1;) {
      const size_t end = rest.find('\0');
      if (rest[0] == 'C') text += std::string(rest.substr(1, end - 1)) + " ";
      if (rest[0] == 'M') text += rest.substr(1, end - 1);
      rest.remove_prefix(end + 1);
    }
    return text;
  }
  static bool IsIn(std::string_view out) { return out.ends_with(std::string("Z\0\0\0\5I", 6)); }

  // Logs in by SCRAM-SHA-256 over the connection; the last thing the server says.
  std::string ByScram(Connection& connection, std::string_view user, std::string_view password) {
    const std::string offer = Send(connection, Startup("postgres", user));
    if (offer.find("SCRAM-SHA-256") == std::string::npos) return offer;
    const std::string first = "n=,r=abc";
    std::string body;
    AppendString(body, kScramSha256);
    AppendInt32(body, int32_t(first.size() + 3));
    const std::string challenge = Send(connection, Message('p', body + "n,," + first));
    if (ErrorIn(challenge) != "none") return challenge;
    steps.push_back(challenge.size());
    return Send(connection, Message('p', ClientFinal(password, first, std::string_view(challenge).substr(9))));
  }
  std::string ByScram(std::string_view user, std::string_view password) { return ByScram(*Connect(), user, password); }

  QuietRuntime runtime;
  runtime::Context context{runtime};
  Factory factory;
  CountingFlusher flusher;
  std::vector<RoleDescriptor> roles;
  std::string rules = "host all all all scram-sha-256";
  std::vector<std::string> reports;
  std::vector<size_t> steps;
  GatekeeperOptions options{.secret = "of the cluster", .visits_max = 30, .visits_per_address_max = 20};
  Gatekeeper gate{runtime.clock(), options,
                  [this](const runtime::Context&) -> StatusOr<AccessPtr> {
                    return InitialAccess()->WithCluster({.authentication_rules = rules}, roles);
                  },
                  [this](const LoginReport& report) {
                    reports.push_back(std::string(report.user) + ": " + std::string(report.outcome.message()) + " " +
                                      std::string(report.reason));
                  }};
};

TEST_F(LoginTest, ByScram) {
  EXPECT_TRUE(IsIn(ByScram("ann", kPassword)));
  EXPECT_EQ(reports, std::vector<std::string>{"ann:  "});
}

TEST_F(LoginTest, EveryFailureLooksTheSame) {
  const std::pair<std::string_view, std::string_view> tries[] = {
      {"ann", "wrong"}, {"nobody", kPassword}, {"late", kPassword}, {"open", ""}, {"open", kPassword}};
  for (const auto& [user, password] : tries) {
    EXPECT_EQ(ErrorIn(ByScram(user, password)),
              "28P01 password authentication failed for user \"" + std::string(user) + "\"");
  }
  EXPECT_EQ(std::set<size_t>(steps.begin(), steps.end()).size(), 1u);  // as long as each other
  EXPECT_EQ(reports[0],
            "ann: password authentication failed for user \"ann\" Password does not match for user \"ann\".");
  EXPECT_TRUE(reports[1].ends_with("Role \"nobody\" does not exist."));
  EXPECT_TRUE(reports[2].ends_with("User \"late\" has an expired password."));
  EXPECT_TRUE(reports[3].ends_with("User \"open\" has no password assigned."));
  // A second look shows the same salt, as with a user who exists.
  EXPECT_EQ(gate.MockVerifier("nobody").salt, gate.MockVerifier("nobody").salt);
  EXPECT_NE(gate.MockVerifier("nobody").salt, gate.MockVerifier("noone").salt);
}

TEST_F(LoginTest, NobodyComesInWithoutARule) {
  rules = "host all ann all reject";
  EXPECT_EQ(ErrorIn(Send(*Connect(), Startup("postgres", "ann"))),
            "28000 pg_hba.conf rejects connection for host \"10.0.0.7\", user \"ann\", database \"postgres\", no "
            "encryption");
  EXPECT_EQ(ErrorIn(Send(*Connect("unix:/run/x"), Startup("books", "bob"))),
            "28000 no pg_hba.conf entry for host \"[local]\", user \"bob\", database \"books\", no encryption");
}

TEST_F(LoginTest, DirectTlsRequiresItsProtocol) {
  auto connection = Connect();
  EXPECT_TRUE(Send(*connection, HelloOffering("http/1.1")).starts_with("\x15"));  // an alert
  EXPECT_TRUE(connection->finished());
}

TEST_F(LoginTest, TlsFirst) {
  auto connection = Connect();
  EXPECT_EQ(Send(*connection, Request(kGssEncRequestCode)), "N");
  EXPECT_EQ(Send(*connection, Request(kSslRequestCode)), "S");
  ASSERT_TRUE(connection->wants_tls());
  EXPECT_EQ(connection->TakeReceived(), "");
  connection->OnTls(runtime::TlsPeer{.version = "TLSv1.3", .common_name = "ann", .subject = "/CN=ann"});
  rules = "hostnossl all all all reject\nhostssl all all all cert";
  EXPECT_EQ(Send(*connection, Request(kSslRequestCode)), "N");  // there is one already
  EXPECT_TRUE(IsIn(Send(*connection, Startup("postgres", "ann"))));

  auto direct = Connect();
  const std::string hello = HelloOffering("postgresql");
  for (const char byte : hello) {
    ASSERT_FALSE(direct->wants_tls());
    EXPECT_EQ(Send(*direct, std::string(1, byte)), "");
  }
  ASSERT_TRUE(direct->wants_tls());
  EXPECT_EQ(direct->TakeReceived(), hello);
  direct->OnTls(runtime::TlsPeer{.common_name = "ann", .subject = "/CN=ann"});
  EXPECT_EQ(ErrorIn(Send(*direct, Startup("postgres", "postgres"))),
            "28000 certificate authentication failed for user \"postgres\"");

  auto without = Connect();
  Send(*without, Request(kSslRequestCode));
  without->OnTls(runtime::TlsPeer());
  EXPECT_EQ(ErrorIn(Send(*without, Startup("postgres", "ann"))),
            "28000 connection requires a valid client certificate");

  auto failed = Connect();
  Send(*failed, Request(kSslRequestCode));
  failed->OnTls(Status(Code::kPermissionDenied, "certificate has expired"));
  EXPECT_TRUE(failed->finished());
  EXPECT_EQ(reports.back(), ": TLS: certificate has expired ");

  runtime.tls = false;
  EXPECT_EQ(Send(*Connect(), Request(kSslRequestCode)), "N");
  EXPECT_EQ(ErrorIn(Send(*Connect(), "\x16\x03\x01 hello")), "08P01 invalid length of startup packet");
}

// What an attacker has put before the handshake must not be taken for the client's.
TEST_F(LoginTest, NothingIsHeardBeforeTheHandshake) {
  auto connection = Connect();
  const std::string out = Send(*connection, Request(kSslRequestCode) + Startup("postgres", "ann"));
  EXPECT_EQ(ErrorIn(out), "08P01 received unencrypted data after SSL request");
  EXPECT_NE(out.front(), 'S');
  EXPECT_FALSE(connection->wants_tls());
  EXPECT_TRUE(connection->finished());
}

TEST_F(LoginTest, ByPasswordWhereNobodyReadsAlong) {
  rules = "hostssl all all all password";
  const auto answer = [&](std::string_view user, std::string_view body) {
    auto connection = Connect();
    Send(*connection, Request(kSslRequestCode));
    connection->OnTls(runtime::TlsPeer{.version = "TLSv1.3"});
    EXPECT_EQ(Send(*connection, Startup("postgres", user)), std::string("R\0\0\0\x8\0\0\0\3", 9));
    return Send(*connection, Message('p', body));
  };
  EXPECT_TRUE(IsIn(answer("ann", std::string(kPassword) + '\0')));
  EXPECT_EQ(ErrorIn(answer("ann", std::string("wrong\0", 6))), "28P01 password authentication failed for user \"ann\"");
  EXPECT_EQ(ErrorIn(answer("nobody", std::string(kPassword) + '\0')),
            "28P01 password authentication failed for user \"nobody\"");
  EXPECT_EQ(ErrorIn(answer("ann", std::string(1, '\0'))), "28P01 empty password returned by client");
  EXPECT_EQ(ErrorIn(answer("ann", "hunter2")), "08P01 invalid password packet size");
}

TEST_F(LoginTest, AnythingElseThanAnAnswerIsTheEnd) {
  auto connection = Connect();
  Send(*connection, Startup("postgres", "ann"));
  EXPECT_EQ(ErrorIn(Send(*connection, Query("SELECT 1"))), "08P01 expected SASL response, got message type 81");
  EXPECT_TRUE(factory.calls.empty());
  auto flooding = Connect();
  Send(*flooding, Startup("postgres", "ann"));
  EXPECT_EQ(ErrorIn(Send(*flooding, std::string("p\x7f\0\0\0", 5))), "08P01 invalid message length");
}

TEST_F(LoginTest, WhoDoesNotFinishIsLetGo) {
  auto connection = Connect();
  Send(*connection, Startup("postgres", "ann"));
  EXPECT_EQ(connection->IdleTimeout(), 60s);
  runtime.now = runtime.now + 59s;
  Send(*connection, "p");  // a byte now and then wins nothing
  EXPECT_EQ(connection->IdleTimeout(), 1s);
  runtime.now = runtime.now + 5s;
  EXPECT_GT(connection->IdleTimeout(), Duration::zero());
  connection->OnIdleTimeout();
  EXPECT_EQ(ErrorIn(connection->output()), "57014 canceling authentication due to timeout");
  EXPECT_TRUE(connection->finished());
}

TEST_F(LoginTest, FailuresSlowTheirAddressDown) {
  const auto duration = [&](std::string_view password) {
    const MonoTime before = runtime.now;
    (void)ByScram("ann", password);
    return runtime.now - before;
  };
  for (int i = 0; i < 3; ++i) EXPECT_EQ(duration("wrong"), Duration::zero());
  EXPECT_EQ(duration("wrong"), 100ms);
  EXPECT_EQ(duration("wrong"), 200ms);
  EXPECT_EQ(duration(kPassword), Duration::zero());
  for (int i = 0; i < 20; ++i) duration("wrong");
  EXPECT_EQ(duration("wrong"), 5s);
  // Few of that address may try at once; others are not concerned.
  std::vector<std::unique_ptr<Connection>> waiting;
  for (int i = 0; i < 10; ++i) waiting.push_back(Connect());
  EXPECT_EQ(gate.Admit(kElsewhere).status().sqlstate(), "53300");
  EXPECT_TRUE(gate.Admit("10.0.0.8:1").ok());
  runtime.now = runtime.now + 3600s;
  EXPECT_TRUE(gate.Admit(kElsewhere).ok());
  EXPECT_EQ(duration("wrong"), Duration::zero());
}

TEST_F(LoginTest, FewWaitAtTheGate) {
  std::vector<std::unique_ptr<Connection>> waiting;
  for (int i = 0; i < 20; ++i) waiting.push_back(Connect("[2001:db8::1:" + std::to_string(i) + "]:1"));
  EXPECT_EQ(gate.Admit("[2001:db8::2]:1").status().message(), "sorry, too many clients already");  // the same network
  for (int i = 0; i < 10; ++i) waiting.push_back(Connect("10.1.0." + std::to_string(i) + ":1"));
  EXPECT_FALSE(gate.Admit("10.2.0.1:1").ok());
  // The administrator of the machine is never locked out, and who has come in makes room.
  for (const std::string_view own : {"127.0.0.1:1", "[::1]:1", "[::ffff:127.0.0.1]:1", "unix:/run/x"}) {
    EXPECT_TRUE(gate.Admit(own).ok()) << own;
  }
  rules = "host all all all trust";
  EXPECT_TRUE(IsIn(Send(*waiting.back(), Startup())));
  EXPECT_TRUE(gate.Admit("10.2.0.1:1").ok());
}

}  // namespace
}  // namespace orrery::sql::pgwire
