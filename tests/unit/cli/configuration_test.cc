#include "cli/configuration.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <fstream>
#include <optional>

namespace orrery::cli {
namespace {

class ConfigurationTest : public testing::Test {
 protected:
  ConfigurationTest() : path_(testing::TempDir() + "configuration_test_" + std::to_string(getpid())) {
    app_.add_option("--config", file_);
    app_.add_option("--sql-addr", sql_)->capture_default_str();
    app_.add_option("--join", join_)->delimiter(',');
    app_.add_option("--cache", cache_)->capture_default_str();
    app_.add_option("--max-memory", memory_);
    app_.add_option("--ranges", ranges_)->check(CLI::IsMember({"shared", "own"}));
    app_.add_flag("--listen", listen_);
    app_.add_option("--hidden", hidden_)->group("");
    app_.add_option("--token", token_);
    app_.add_option("--format", format_)->group(kNoSettings);
  }
  ~ConfigurationTest() override { std::remove(path_.c_str()); }

  StatusOr<std::vector<Setting>> Take(const std::string& words, const std::vector<std::string>& environment = {},
                                      const std::string& file = "") {
    std::ofstream(path_) << file;
    app_.parse(file.empty() ? words : words + " --config " + path_);
    return Configure(app_, environment);
  }
  std::string Mistake(const std::vector<std::string>& environment, const std::string& file = "") {
    const auto taken = Take("", environment, file);
    if (taken.ok()) return "none";
    std::string text(taken.status().message());
    if (const size_t at = text.find(path_); at != std::string::npos) text.replace(at, path_.size(), "FILE");
    return text;
  }

  const std::string path_;
  CLI::App app_;
  std::string file_, sql_ = "127.0.0.1:15432", ranges_, hidden_, format_, token_;
  std::vector<std::string> join_;
  uint64_t cache_ = 64;
  std::optional<uint64_t> memory_;
  bool listen_ = false;
};

TEST_F(ConfigurationTest, FlagsGoBeforeTheEnvironmentAndThatBeforeTheFile) {
  const auto taken = Take("--cache 1", {"ORRERY_CACHE=2", "ORRERY_SQL_ADDR=b:2", "HOME=/root"},
                          "cache = 3\nsql-addr = c:3\nmax-memory = 4096\n");
  ASSERT_TRUE(taken.ok()) << taken.status().ToString();
  EXPECT_EQ(cache_, 1U);
  EXPECT_EQ(sql_, "b:2");
  EXPECT_EQ(memory_, 4096U);
  EXPECT_FALSE(listen_);
  std::vector<std::string> from;
  for (const Setting& s : *taken) from.push_back(s.name + "=" + s.value + " " + s.where.substr(s.where.find(':') + 1));
  EXPECT_EQ(from, (std::vector<std::string>{"config=" + path_ + " --config", "sql-addr=b:2 ORRERY_SQL_ADDR",
                                            "join= ", "cache=1 --cache", "max-memory=4096 3",
                                            "ranges= ", "listen=false ", "token= "}));
}

TEST_F(ConfigurationTest, ReadsListsFlagsQuotesAndComments) {
  const auto taken = Take(
      "", {},
      "# a comment\n\n  join = a:1,b:2  # two\nlisten=true\nsql-addr = 'x # y'\r\nranges = \"own\" # z\nhidden = h\n");
  ASSERT_TRUE(taken.ok()) << taken.status().ToString();
  EXPECT_EQ(join_, (std::vector<std::string>{"a:1", "b:2"}));
  EXPECT_TRUE(listen_);
  EXPECT_EQ(sql_, "x # y");
  EXPECT_EQ(ranges_, "own");
  EXPECT_EQ(hidden_, "h");
}

TEST_F(ConfigurationTest, AFlagIsSwitchedOffByName) {
  ASSERT_TRUE(Take("", {"ORRERY_LISTEN=false"}, "listen = true").ok());
  EXPECT_FALSE(listen_);
}

TEST_F(ConfigurationTest, ATokenIsTakenAndNotShown) {
  const auto taken = Take("--token abc");
  ASSERT_TRUE(taken.ok());
  EXPECT_EQ(token_, "abc");
  EXPECT_EQ(taken->back().value, "(hidden)");
  EXPECT_EQ((SettingsTable(*taken) + SettingsJson(*taken)).find("abc"), std::string::npos);
}

// The variables of other tools, all or none of them.
TEST_F(ConfigurationTest, CredentialsOfS3HaveTheirUsualNames) {
  std::string key, secret, session;
  app_.add_option("--s3-access-key", key);
  app_.add_option("--s3-secret-key", secret);
  app_.add_option("--s3-session-token", session);
  const std::vector<std::string> usual = {"AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b", "AWS_SESSION_TOKEN="};
  const auto taken = Take("", usual);
  ASSERT_TRUE(taken.ok()) << taken.status().ToString();
  EXPECT_EQ(key + secret + session, "ab");
  const Setting& hidden = (*taken)[taken->size() - 2];
  EXPECT_EQ(hidden.name + " " + hidden.value + " " + hidden.where, "s3-secret-key (hidden) AWS_SECRET_ACCESS_KEY");
}

TEST_F(ConfigurationTest, CredentialsOfS3AreNotMixed) {
  std::string key, secret;
  app_.add_option("--s3-access-key", key);
  app_.add_option("--s3-secret-key", secret);
  app_.add_option("--s3-session-token", hidden_);
  ASSERT_TRUE(Take("", {"AWS_ACCESS_KEY_ID=a", "AWS_SESSION_TOKEN=c"}, "s3-access-key = k\ns3-secret-key = s\n").ok());
  EXPECT_EQ(key + " " + secret + " " + hidden_, "k s ");
}

TEST_F(ConfigurationTest, HalfOfOthersCredentialsCountsForNothing) {
  app_.add_option("--s3-access-key", hidden_);
  app_.add_option("--s3-secret-key", format_);
  app_.add_option("--s3-session-token", ranges_);
  ASSERT_TRUE(Take("", {"AWS_ACCESS_KEY_ID=a", "AWS_SESSION_TOKEN=c"}).ok());
  EXPECT_EQ(hidden_ + format_ + ranges_, "");
}

TEST_F(ConfigurationTest, TheEnvironmentCanNameTheFile) {
  std::ofstream(path_) << "cache = 5\n";
  app_.parse("");
  ASSERT_TRUE(Configure(app_, {"ORRERY_CONFIG=" + path_}).ok());
  EXPECT_EQ(cache_, 5U);
}

TEST_F(ConfigurationTest, AnEmptyVariableIsNone) {
  ASSERT_TRUE(Take("", {"ORRERY_CACHE=", "ORRERY_NONSENSE="}, "cache = 7").ok());
  EXPECT_EQ(cache_, 7U);
}

TEST_F(ConfigurationTest, WhatMeansNothingIsAnErrorWithASuggestion) {
  EXPECT_EQ(Mistake({"ORRERY_SQL_ADR=x"}),
            "the environment has ORRERY_SQL_ADR, which is not a setting. Did you mean ORRERY_SQL_ADDR?");
  EXPECT_EQ(Mistake({}, "cache = 1\ncahce = 2"), "FILE:2: there is no setting \"cahce\". Did you mean cache?");
  EXPECT_EQ(Mistake({}, "sql_addr = 2"), "FILE:1: there is no setting \"sql_addr\". Did you mean sql-addr?");
  EXPECT_EQ(Mistake({}, "frobnicate = 2"),
            "FILE:1: there is no setting \"frobnicate\". There are: sql-addr, join, cache, max-memory, ranges, listen, "
            "token");
}

TEST_F(ConfigurationTest, OtherMistakesSayWhere) {
  EXPECT_EQ(Mistake({}, "cache 1"), "FILE:1: not of the form \"setting = value\": cache 1");
  EXPECT_EQ(Mistake({}, "cache = 1\n\ncache = 2"), "FILE:3: cache is already set: " + path_ + ":1");
  EXPECT_EQ(Mistake({}, "cache = much"), "FILE:1: cache cannot be \"much\"");
  EXPECT_EQ(Mistake({"ORRERY_CACHE=-1"}), "ORRERY_CACHE: cache cannot be \"-1\"");
  EXPECT_EQ(Mistake({"ORRERY_LISTEN=perhaps"}), "ORRERY_LISTEN: listen cannot be \"perhaps\"");
  EXPECT_EQ(Mistake({}, "sql-addr = \"x"), "FILE:1: the quote is not closed");
  EXPECT_EQ(Mistake({}, "config = x").substr(0, 37), "FILE:1: there is no setting \"config\".");
  EXPECT_EQ(Mistake({}, "format = json").substr(0, 37), "FILE:1: there is no setting \"format\".");
  EXPECT_EQ(Mistake({"ORRERY_CONFIG=/nowhere/x"}), "cannot read the --config file: /nowhere/x");
}

// Kubernetes sets these in every pod beside a service "orrery" or "orrery-sql".
TEST_F(ConfigurationTest, VariablesOfServicesAreNoMistakes) {
  EXPECT_EQ(Mistake({"ORRERY_SERVICE_HOST=10.0.0.1", "ORRERY_SERVICE_PORT_SQL=1", "ORRERY_PORT=tcp://10.0.0.1:1",
                     "ORRERY_PORT_15432_TCP=x", "ORRERY_SQL_PORT_15432_TCP_ADDR=x", "ORRERY_SQL_SERVICE_HOST=x",
                     "ORRERY_TEST_SEED=1", "ORRERY_HOST=h:1"}),
            "none");
}

}  // namespace
}  // namespace orrery::cli
