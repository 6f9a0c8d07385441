// Regular expressions beyond what the server's answers in testdata/regexp.tsv cover: limits, and searches from the
// middle of a text.
#include "sql/types/text/regex.h"

#include <gtest/gtest.h>

namespace orrery::sql {
namespace {

std::shared_ptr<Regex> Compiled(std::string_view pattern) {
  auto regex = Regex::Compile(pattern, {});
  EXPECT_TRUE(regex.ok()) << pattern << ": " << regex.status().message();
  return regex.ok() ? *regex : nullptr;
}

TEST(RegexTest, PatternsThatTroubleBacktrackersTakeLinearTime) {
  const std::string text(20'000, 'a');
  for (const char* pattern : {"^(a|aa)*b$", "(a*)*b", "(a|a)*$b", "^(?:a?){100}a{100}b", "(x+x+)+y"}) {
    const auto found = RegexSearch(*Compiled(pattern), text).Find(0, {});
    ASSERT_TRUE(found.ok()) << pattern << ": " << found.status().message();
    EXPECT_FALSE(*found) << pattern;
  }
  std::vector<RegexGroup> groups(2);
  ASSERT_TRUE(*RegexSearch(*Compiled("(a|aa)*"), text).Find(0, groups));
  EXPECT_EQ(groups[0].size(), text.size());
}

TEST(RegexTest, WorkOnBackReferencesIsBounded) {
  const std::string text = std::string(301, 'a') + "b";
  const auto regex = Compiled("^(a*)(a*)(a*)(a*)\\1\\2\\3\\4b");
  const auto found = RegexSearch(*regex, text, 1'000'000).Find(0, {});
  EXPECT_EQ(found.status().sqlstate(), "2201B");
  EXPECT_EQ(found.status().message(), "regular expression failed: regular expression is too complex");
}

TEST(RegexTest, PatternsThatNeedTooManyStatesAreRefused) {
  for (const std::string& pattern :
       {std::string("((a{255}){255}){255}"), std::string(10'000, '(') + std::string(10'000, ')')}) {
    const auto regex = Regex::Compile(pattern, {});
    EXPECT_EQ(regex.status().sqlstate(), "2201B");
  }
}

TEST(RegexTest, SearchFromTheMiddleSeesWhatLiesBefore) {
  const auto regex = Compiled("^a|(?<=b)c|\\mx");
  std::vector<RegexGroup> groups(1);
  EXPECT_FALSE(*RegexSearch(*regex, "aa").Find(1, groups));
  EXPECT_FALSE(*RegexSearch(*regex, "yx").Find(1, groups));
  ASSERT_TRUE(*RegexSearch(*regex, "äbc").Find(3, groups));
  EXPECT_EQ(groups[0].begin, 3u);
}

}  // namespace
}  // namespace orrery::sql
