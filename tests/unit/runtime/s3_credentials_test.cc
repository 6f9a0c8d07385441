// Which source of credentials is chosen, and when credentials are renewed. Nothing here makes a request.
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>

#include "orrery/runtime/threads_runtime.h"
#include "runtime/threads/objects/s3_credential_cache.h"
#include "runtime/threads/objects/s3_credential_choice.h"

namespace orrery::runtime {
namespace {

class S3CredentialsTest : public testing::Test {
 protected:
  S3CredentialsTest() {
    std::ofstream(clock_file_).close();
    SetClockAhead(0s);
    runtime_ = ThreadsRuntime::Create({.wall_offset_file = clock_file_});
  }
  ~S3CredentialsTest() override {
    (void)std::remove(clock_file_.c_str());
    (void)std::remove(profile_file_.c_str());
  }
  void SetClockAhead(Duration offset) {
    const int64_t ns = offset.count();
    std::fstream(clock_file_).write(reinterpret_cast<const char*>(&ns), sizeof ns);
  }
  StatusOr<S3CredentialSource> Choose(const S3Environment& environment) {
    return ChooseCredentialSource(environment, runtime_->file_system());
  }
  StatusOr<S3CredentialSource> ChooseInConfig(const std::string& text) {
    std::ofstream(profile_file_) << text;
    return Choose({.variables = {"AWS_CONFIG_FILE=" + profile_file_, "AWS_PROFILE=db"}});
  }

  const std::string clock_file_ = testing::TempDir() + "s3_credentials_clock_" + std::to_string(getpid());
  const std::string profile_file_ = testing::TempDir() + "s3_credentials_profile_" + std::to_string(getpid());
  std::unique_ptr<ThreadsRuntime> runtime_;
};

TEST_F(S3CredentialsTest, AreRenewedBeforeTheyExpireAndOutlastAnOutage) {
  const Context context(*runtime_);
  int issued = 0;
  Status outage;
  S3CredentialCache cache([&](const Context&) -> StatusOr<FetchedCredentials> {
    RETURN_IF_ERROR(outage);
    return FetchedCredentials{{std::to_string(++issued), "hush", ""},
                              runtime_->clock().WallNowNs() + Duration(3600s).count()};
  });
  const auto key_at = [&](int minute) {
    SetClockAhead(minute * 60s);
    const auto credentials = cache.Get(context);
    return credentials.ok() ? credentials->access_key : std::string(credentials.status().message());
  };
  EXPECT_EQ(key_at(0), "1");
  EXPECT_EQ(key_at(30), "1");
  EXPECT_EQ(key_at(55), "2");
  outage = UnavailableError("away");
  EXPECT_EQ(key_at(110), "2");
  EXPECT_EQ(key_at(116), "away");
  outage = OkStatus();
  EXPECT_EQ(key_at(116), "3");
  cache.Reject({"2", "hush", ""});
  EXPECT_EQ(key_at(116), "3");
  cache.Reject({"3", "hush", ""});
  EXPECT_EQ(key_at(116), "4");
}

TEST_F(S3CredentialsTest, TheInstanceIsASourceOnlyOnRequest) {
  const std::string endpoint = "AWS_EC2_METADATA_SERVICE_ENDPOINT=http://127.0.0.1:1/";
  EXPECT_EQ(Choose({.variables = {endpoint}})->index(), 0U);
  EXPECT_EQ(Choose({.variables = {endpoint, "AWS_EC2_METADATA_DISABLED=True"}, .instance_metadata = true})->index(),
            0U);
  EXPECT_EQ(std::get<InstanceSource>(*Choose({.variables = {endpoint}, .instance_metadata = true})).endpoint,
            "http://127.0.0.1:1");
}

TEST_F(S3CredentialsTest, AContainersTokenStaysOnTheMachine) {
  const auto is_accepted = [&](const std::string& url) {
    return Choose({.variables = {"AWS_CONTAINER_CREDENTIALS_FULL_URI=" + url}}).ok();
  };
  EXPECT_TRUE(is_accepted("http://127.0.0.1:1/keys"));
  EXPECT_TRUE(is_accepted("http://[::1]:1/keys"));
  EXPECT_FALSE(is_accepted("http://127.0.0.1.invalid/keys"));
  EXPECT_FALSE(is_accepted("http://127.0.0.1:1@invalid/keys"));
}

TEST_F(S3CredentialsTest, AProfileIsUsedOrRefused) {
  const auto keys = ChooseInConfig(
      "[default]\naws_session_token = other\n; note\n[profile db] # ours\r\naws_access_key_id=a\r\n"
      "aws_secret_access_key = b/+= # note\n");
  EXPECT_TRUE(std::get<S3Credentials>(*keys) == (S3Credentials{"a", "b/+=", ""}));
  const auto identity = ChooseInConfig("[profile db]\nrole_arn = r\nweb_identity_token_file = /t\n");
  EXPECT_EQ(std::get<WebIdentitySource>(*identity).token_file, "/t");
  EXPECT_EQ(ChooseInConfig("[profile db]\nrole_arn = r\nsource_profile = x\n").status().sqlstate(), "0A000");
  EXPECT_EQ(ChooseInConfig("[profile db]\ncredential_process = x\n").status().sqlstate(), "0A000");
  EXPECT_EQ(ChooseInConfig("[profile other]\nregion = x\n").status().code(), Code::kInvalidArgument);
}

}  // namespace
}  // namespace orrery::runtime
