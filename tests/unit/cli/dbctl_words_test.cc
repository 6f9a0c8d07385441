#include "cli/dbctl_words.h"

#include <gtest/gtest.h>

#include <CLI/CLI.hpp>

namespace orrery::cli {
namespace {

class Words : public ::testing::Test {
 protected:
  Words() {
    app_.set_version_flag("--version", "1");
    AddLeaf(app_, "init");
    auto* node = app_.add_subcommand("node");
    AddLeaf(*node, "status");
    auto* range = app_.add_subcommand("range");
    AddLeaf(*range, "list");
    AddLeaf(*range, "split")->add_option("keys", keys_);
  }
  CLI::App* AddLeaf(CLI::App& parent, const char* name) {
    auto* leaf = parent.add_subcommand(name);
    leaf->add_option("--host", host_);
    return leaf;
  }

  CLI::App app_;
  std::string host_;
  std::vector<std::string> keys_;
};

TEST_F(Words, SaysNothingWhereNothingIsWrong) {
  EXPECT_EQ(WrongWords(app_, {"node", "status"}), "");
  EXPECT_EQ(WrongWords(app_, {"range", "split", "a", "--host", "--x", "b", "--host=y", "--", "--z"}), "");
  EXPECT_EQ(WrongWords(app_, {"--version"}), "");
  EXPECT_EQ(WrongWords(app_, {"node", "--help"}), "");
  EXPECT_EQ(WrongWords(app_, {"node", "status", "-h"}), "");
}

TEST_F(Words, NamesTheNearestCommand) {
  EXPECT_EQ(WrongWords(app_, {"node", "statsu", "--host", "x"}),
            "there is no command \"node statsu\". Did you mean node status?");
  EXPECT_EQ(WrongWords(app_, {"nodes", "status"}), "there is no command \"nodes status\". Did you mean node status?");
  EXPECT_EQ(WrongWords(app_, {"status"}), "there is no command \"status\". Did you mean node status?");
  EXPECT_EQ(WrongWords(app_, {"ranges"}), "there is no command \"ranges\". Did you mean range list or range split?");
  EXPECT_EQ(WrongWords(app_, {"frobnicate"}),
            "there is no command \"frobnicate\". There are: init, node status, range list, range split");
  EXPECT_EQ(WrongWords(app_, {"range"}), "a command is missing: range list, range split");
}

TEST_F(Words, NamesTheNearestOption) {
  EXPECT_EQ(WrongWords(app_, {"node", "status", "--hots=x"}), "node status has no option --hots. Did you mean --host?");
  EXPECT_EQ(WrongWords(app_, {"node", "status", "--verbose"}),
            "node status has no option --verbose. It has: --help, --host");
  EXPECT_EQ(WrongWords(app_, {"--host", "x", "init"}), "options must follow the command: dbctl COMMAND --host …");
}

}  // namespace
}  // namespace orrery::cli
