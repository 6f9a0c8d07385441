// The example of RFC 7677, and what a client may not say. Texts are those of PostgreSQL 15.
#include "sql/pgwire/scram.h"

#include <gtest/gtest.h>

#include "scram_client.h"

namespace orrery::sql::pgwire {
namespace {

constexpr std::string_view kClientFirst = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
constexpr std::string_view kServerNonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
constexpr std::string_view kServerFirst =
    "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
constexpr std::string_view kClientFinal =
    "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
constexpr std::string_view kServerFinal = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";
constexpr std::string_view kEndPoint = "hash of the certificate";

using Proof = ScramServer::Access;

ScramVerifier PencilVerifier() { return MakeScramVerifier("pencil", *FromBase64("W22ZaJ0SNY7soEsUEjb6gQ==")); }
ScramServer Server(Proof access = Proof::kWithProof, std::string_view end_point = "") {
  return {PencilVerifier(), access, std::string(kServerNonce), std::string(end_point)};
}

std::string ErrorOf(const Status& status) {
  return std::string(status.sqlstate()) + " " + std::string(status.message()) + " | " + status.fields().detail;
}

TEST(ScramTest, SpeaksAsTheRfc) {
  ScramServer server = Server();
  EXPECT_EQ(server.Mechanisms(), std::vector<std::string_view>{"SCRAM-SHA-256"});
  EXPECT_EQ(*server.Begin(kScramSha256, kClientFirst), kServerFirst);
  EXPECT_EQ(*server.Finish(kClientFinal), std::optional<std::string>(kServerFinal));
}

TEST(ScramTest, WhoMayNotComeInIsAnsweredAsAWrongProof) {
  ScramServer closed = Server(Proof::kNever);
  EXPECT_EQ(*closed.Begin(kScramSha256, kClientFirst), kServerFirst);
  EXPECT_EQ(*closed.Finish(kClientFinal), std::nullopt);

  // Any other letter in the proof: the same, or no proof at all.
  const size_t proof = kClientFinal.find("p=") + 2;
  for (size_t i = proof; i < kClientFinal.size() - 2; ++i) {
    ScramServer server = Server();
    ASSERT_TRUE(server.Begin(kScramSha256, kClientFirst).ok());
    std::string tampered(kClientFinal);
    tampered[i] = tampered[i] == 'A' ? 'B' : 'A';
    const auto answer = server.Finish(tampered);
    ASSERT_TRUE(answer.ok());
    EXPECT_EQ(*answer, std::nullopt) << i;
  }
}

TEST(ScramTest, BindsToTheCertificate) {
  const std::string binding = "p=tls-server-end-point,,";
  const std::string bound = binding + std::string(kEndPoint);
  ScramServer server = Server(Proof::kWithProof, kEndPoint);
  EXPECT_EQ(server.Mechanisms(), (std::vector<std::string_view>{"SCRAM-SHA-256-PLUS", "SCRAM-SHA-256"}));
  const auto first = server.Begin(kScramSha256Plus, binding + "n=,r=abc");
  ASSERT_TRUE(first.ok());
  EXPECT_TRUE(server.Finish(ClientFinal("pencil", "n=,r=abc", *first, bound))->has_value());

  ScramServer other = Server(Proof::kWithProof, "hash of another certificate");  // somebody stands between the two
  ASSERT_TRUE(other.Begin(kScramSha256Plus, binding + "n=,r=abc").ok());
  EXPECT_EQ(ErrorOf(other.Finish(ClientFinal("pencil", "n=,r=abc", *first, bound)).status()),
            "28000 SCRAM channel binding check failed | ");

  ScramServer hidden = Server(Proof::kWithProof, kEndPoint);  // or has taken PLUS off the offer
  EXPECT_EQ(ErrorOf(hidden.Begin(kScramSha256, "y,,n=,r=abc").status()),
            "28000 SCRAM channel binding negotiation error | The client supports SCRAM channel binding but thinks the "
            "server does not.  However, this server does support channel binding.");
}

struct BadMessage {
  std::string_view mechanism;
  std::string_view message;
  std::string_view error;
};

TEST(ScramTest, RefusesWrongFirstMessages) {
  const BadMessage bad[] = {
      {"SCRAM-SHA-1", kClientFirst, "08P01 client selected an invalid SASL authentication mechanism | "},
      {kScramSha256Plus, kClientFirst, "08P01 client selected an invalid SASL authentication mechanism | "},
      {kScramSha256, "", "08P01 malformed SCRAM message | The message is empty."},
      {kScramSha256,
       {"n,,n=\0,r=a", 10},
       "08P01 malformed SCRAM message | Message length does not match input length."},
      {kScramSha256, "x,,n=,r=a", "08P01 malformed SCRAM message | Unexpected channel-binding flag \"x\"."},
      {kScramSha256, "n;,n=,r=a", "08P01 malformed SCRAM message | Comma expected, but found character \";\"."},
      {kScramSha256, "n", "08P01 malformed SCRAM message | Comma expected, but found character \"0x00\"."},
      {kScramSha256, "n,a=ann,n=,r=a", "0A000 client uses authorization identity, but it is not supported | "},
      {kScramSha256, "n,n=,r=a", "08P01 malformed SCRAM message | Unexpected attribute \"n\" in client-first-message."},
      {kScramSha256, "n,,m=x,n=,r=a", "0A000 client requires an unsupported SCRAM extension | "},
      {kScramSha256, "n,,r=a", "08P01 malformed SCRAM message | Expected attribute \"n\" but found \"r\"."},
      {kScramSha256, "n,,n,r=a", "08P01 malformed SCRAM message | Expected character \"=\" for attribute \"n\"."},
      {kScramSha256, "n,,n=,r=a b", "08P01 non-printable characters in SCRAM nonce | "},
      {kScramSha256, "n,,n=,r=a,1=b",
       "08P01 malformed SCRAM message | Attribute expected, but found invalid character \"1\"."},
      {kScramSha256, "p=tls-server-end-point,,n=,r=a",
       "08P01 malformed SCRAM message | The client selected SCRAM-SHA-256 without channel binding, but the SCRAM "
       "message includes channel binding data."},
  };
  for (const BadMessage& b : bad) EXPECT_EQ(ErrorOf(Server().Begin(b.mechanism, b.message).status()), b.error);

  const BadMessage bound[] = {
      {kScramSha256Plus, "n,,n=,r=a",
       "08P01 malformed SCRAM message | The client selected SCRAM-SHA-256-PLUS, but the SCRAM message does not include "
       "channel binding data."},
      {kScramSha256Plus, "p=tls-unique,,n=,r=a", "08P01 unsupported SCRAM channel-binding type \"tls-unique\" | "},
  };
  for (const BadMessage& b : bound) {
    EXPECT_EQ(ErrorOf(Server(Proof::kWithProof, kEndPoint).Begin(b.mechanism, b.message).status()), b.error);
  }
}

TEST(ScramTest, RefusesWrongFinalMessages) {
  const std::string nonce = "r=rOprNGfwEbeRWgbNEkqO" + std::string(kServerNonce);
  const std::string proof(kClientFinal.substr(kClientFinal.find(",p=")));
  const std::pair<std::string, std::string_view> bad[] = {
      {"", "08P01 malformed SCRAM message | The message is empty."},
      {"c=eSws," + nonce + proof, "08P01 unexpected SCRAM channel-binding attribute in client-final-message | "},
      {"c=biws," + nonce, "08P01 malformed SCRAM message | Attribute expected, but found end of string."},
      {"c=biws," + nonce + ",p=AAAA", "08P01 malformed SCRAM message | Malformed proof in client-final-message."},
      {"c=biws," + nonce + proof + ",x=1",
       "08P01 malformed SCRAM message | Garbage found at the end of client-final-message."},
      {"c=biws,r=rOprNGfwEbeRWgbNEkqO" + proof, "08P01 invalid SCRAM response | Nonce does not match."},
      {"c=biws," + nonce + "x" + proof, "08P01 invalid SCRAM response | Nonce does not match."},
  };
  for (const auto& [message, error] : bad) {
    ScramServer server = Server();
    ASSERT_TRUE(server.Begin(kScramSha256, kClientFirst).ok());
    EXPECT_EQ(ErrorOf(server.Finish(message).status()), error);
  }
}

}  // namespace
}  // namespace orrery::sql::pgwire
