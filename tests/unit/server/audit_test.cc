// The audit's lines, as another program reads them.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "server/audit_file.h"

namespace orrery::server {
namespace {

class StillClock final : public runtime::Clock {
 public:
  MonoTime MonoNow() const override { return {}; }
  int64_t WallNowNs() const override { return 1'700'000'000'000'000'000; }
};

class AuditTest : public testing::Test {
 protected:
  StatusOr<std::unique_ptr<AuditFile>> Open(std::string_view classes) {
    return AuditFile::Open(clock, log, AuditFile::kInLog, classes, NodeId(3));
  }
  StillClock clock;
  std::vector<std::string> lines;
  std::unique_ptr<observability::LogSink> sink = observability::NewCallbackSink(
      [this](observability::LogLevel, std::string_view line) { lines.emplace_back(line); });
  observability::Logger log{clock, *sink, observability::LogFormat::kJson, observability::LogLevel::kInfo};
};

TEST_F(AuditTest, LinesAreJson) {
  const auto audit = Open(AuditFile::kAllClasses);
  ASSERT_TRUE(audit.ok());
  (*audit)->Write({.what = sql::AuditClass::kWrite,
                   .user = "ann",
                   .database = "postgres",
                   .application = "a \"b\"\n",
                   .address = "10.0.0.7:1",
                   .pid = 12,
                   .command = "UPDATE",
                   .tables = "public.t",
                   .statement = "UPDATE t SET a = 'x\ty'",
                   .outcome = Status(Code::kPermissionDenied, "42501", "no")});
  (*audit)->Write({.what = sql::AuditClass::kLogin, .statement = std::string(9'999, 'a') + "ää"});
  ASSERT_EQ(lines.size(), 2u);
  const auto json = nlohmann::json::parse(lines[0]);
  const std::pair<const char*, std::string_view> wanted[] = {{"event", "audit"},
                                                             {"class", "write"},
                                                             {"user", "ann"},
                                                             {"application", "a \"b\"\n"},
                                                             {"address", "10.0.0.7:1"},
                                                             {"command", "UPDATE"},
                                                             {"tables", "public.t"},
                                                             {"statement", "UPDATE t SET a = 'x\ty'"},
                                                             {"outcome", "42501"},
                                                             {"error", "no"},
                                                             {"time", "2023-11-14T22:13:20.000000Z"}};
  for (const auto& [name, value] : wanted) EXPECT_EQ(json.at(name).get<std::string>(), value) << name;
  EXPECT_EQ(json.at("pid").get<int>(), 12);
  const auto login = nlohmann::json::parse(lines[1]);
  EXPECT_EQ(login.at("outcome").get<std::string>(), "ok");
  EXPECT_EQ(login.at("statement").get<std::string>(), std::string(9'999, 'a') + "…");  // not half a character
  EXPECT_FALSE(login.contains("user"));
}

TEST_F(AuditTest, ClassesAreChosen) {
  const auto audit = Open("role,login");
  ASSERT_TRUE(audit.ok());
  EXPECT_TRUE((*audit)->Wants(sql::AuditClass::kLogin));
  EXPECT_TRUE((*audit)->Wants(sql::AuditClass::kRole));
  for (const auto other :
       {sql::AuditClass::kSchema, sql::AuditClass::kSetting, sql::AuditClass::kRead, sql::AuditClass::kWrite}) {
    EXPECT_FALSE((*audit)->Wants(other));
  }
  EXPECT_EQ(Open("role,logins").status().message(),
            "audit class \"logins\" is not one of login,schema,role,setting,read,write");
}

}  // namespace
}  // namespace orrery::server
