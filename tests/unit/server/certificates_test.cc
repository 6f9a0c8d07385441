// What a node does with certificates: tells operators of them, and gives a new machine its own for a token.
#include <gtest/gtest.h>

#include <fstream>

#include "orrery/runtime/threads_runtime.h"
#include "server/security/certificate_desk.h"
#include "server/security/certificate_news.h"
#include "unit/runtime/test_certificates.h"

namespace orrery::server {
namespace {

class NodeCertificates : public ::testing::Test {
 protected:
  // Every condition with its reason.
  std::string Conditions() const {
    std::string all;
    for (const auto& condition : health_.Conditions()) all += condition.name + ": " + condition.reason + "\n";
    return all;
  }
  int64_t Now() { return runtime_->clock().WallNowNs() / 1'000'000'000; }
  StatusOr<std::string> Ask(const JoinToken& token) {
    const CertificateRequest request{
        .token = token.name, .secret = token.secret, .public_key = public_key_, .hosts = {"db4", "10.0.0.4"}};
    return runtime_->transport().Call(root_, NodeId(1), runtime::Method::kCertificate, wire::Encode(request));
  }

  const runtime::TestAuthority authority_;
  const std::string public_key_ = *runtime::PublicKeyOf(*runtime::MakePrivateKey());
  const std::unique_ptr<runtime::ThreadsRuntime> runtime_ = runtime::ThreadsRuntime::Create();
  const runtime::Context root_{*runtime_};
  std::string logged_;
  const std::unique_ptr<observability::LogSink> sink_ = observability::NewCallbackSink(
      [this](observability::LogLevel, std::string_view line) { logged_ += std::string(line) + "\n"; });
  observability::Logger log_{runtime_->clock(), *sink_, observability::LogFormat::kText,
                             observability::LogLevel::kInfo};
  observability::Registry metrics_;
  observability::Health health_{runtime_->clock(), log_, metrics_};
};

TEST_F(NodeCertificates, OperatorsAreToldOfThem) {
  runtime::CertificateOptions options = authority_.Write("node");
  options.plaintext_too = true;
  CertificateNews news(*runtime::Certificates::Open(options), runtime_->clock(), health_, log_, metrics_);
  EXPECT_NE(Conditions().find("plaintext: "), std::string::npos);
  EXPECT_EQ(health_.Conditions().size(), 1u) << Conditions();
  // An hour's life, of which little is left.
  authority_.Write("node", {.common_name = "db"}, runtime::TestAuthority::Life(-3000, 600));
  news.Look();
  news.Look();
  EXPECT_NE(Conditions().find("certificate_expires: the node's certificate expires in"), std::string::npos);
  runtime::TestAuthority::Put(options.folder + "/node.key", "nonsense");
  news.Look();
  news.Look();
  EXPECT_NE(Conditions().find("certificates_refused: "), std::string::npos);
  authority_.Write("node");
  news.Look();
  news.Look();
  EXPECT_EQ(health_.Conditions().size(), 1u) << Conditions();
}

TEST_F(NodeCertificates, ATokenIsGoodOnce) {
  const std::string folder = authority_.Write("node").folder;
  runtime::TestAuthority::Put(folder + "/ca.key", authority_.made().key);
  CertificateDesk desk(*runtime_, log_, folder);
  desk.Serve(runtime_->transport());
  runtime_->transport().SetIdentity(NodeId(1), "c1");

  const auto made = MakeJoinToken(runtime_->file_system(), folder, Now() + 60);
  ASSERT_TRUE(made.ok()) << made.status().ToString();
  const JoinToken token = *JoinToken::Parse(made->ToString());
  JoinToken guessed = token;
  guessed.secret.back() = guessed.secret.back() == '0' ? '1' : '0';
  EXPECT_EQ(Ask(guessed).status().code(), Code::kPermissionDenied);
  guessed.name = "../ca.key";
  EXPECT_EQ(Ask(guessed).status().code(), Code::kPermissionDenied);
  const auto answer = Ask(token);
  ASSERT_TRUE(answer.ok()) << answer.status().ToString();
  CertificateResponse response;
  ASSERT_TRUE(wire::Decode(*answer, response).ok());
  const auto facts = runtime::ReadCertificate(response.certificate);
  EXPECT_EQ(facts->kind, runtime::CertificateKind::kNode);
  EXPECT_EQ(facts->hosts, (std::vector<std::string>{"db4", "10.0.0.4"}));
  EXPECT_EQ(Ask(token).status().code(), Code::kPermissionDenied);
  EXPECT_NE(logged_.find("has been used"), std::string::npos) << logged_;

  const auto late = MakeJoinToken(runtime_->file_system(), folder, Now() - 1);
  EXPECT_NE(Ask(*late).status().message().find("expired"), std::string_view::npos);
  for (const char* bad : {"", "ab", "ab.cd", "ab..cd", "ab.cd.xy", "ab.cd.ef.01"})
    EXPECT_FALSE(JoinToken::Parse(bad).ok()) << bad;
}

}  // namespace
}  // namespace orrery::server
