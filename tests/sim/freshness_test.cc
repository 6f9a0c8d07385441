// The judge of reads: what it finds, and what it lets pass.
#include "simulator/checkers/freshness.h"

#include <gtest/gtest.h>

namespace orrery::cli {
namespace {

// 1 stands from the beginning, 2 from 10 to 20 on, no row from 30 to 40 on, 3 from 50 to 60 on.
const std::vector<RowState> kStates = {{1, 0, 0}, {2, 10, 20}, {std::nullopt, 30, 40}, {3, 50, 60}};

std::string Judge(std::vector<RowRead> reads) {
  std::string rules;
  for (const ReadFinding& finding : JudgeReads(kStates, std::move(reads)))
    rules.append(rules.empty() ? "" : "; ").append(finding.rule);
  return rules;
}

TEST(Freshness, AReadMayGiveWhatWasThereMeanwhile) {
  EXPECT_EQ(Judge({{1, 5, 6, ""}, {1, 12, 13, ""}, {2, 12, 13, ""}, {std::nullopt, 45, 46, ""}, {3, 70, 71, ""}}), "");
  EXPECT_EQ(Judge({{2, 35, 36, ""}, {1, 5, 100, ""}}), "");
}

TEST(Freshness, AReadOlderThanACommit) {
  EXPECT_EQ(Judge({{1, 21, 22, ""}}), kNeverStale);
  EXPECT_EQ(Judge({{std::nullopt, 61, 62, ""}}), kNeverStale);
}

TEST(Freshness, AReadOlderThanAnotherRead) {
  EXPECT_EQ(Judge({{2, 12, 13, ""}, {1, 14, 15, ""}}), kNeverBackwards);
  EXPECT_EQ(Judge({{2, 12, 15, ""}, {1, 14, 16, ""}}), "");  // both were under way
}

TEST(Freshness, ADeletedRow) {
  EXPECT_EQ(Judge({{2, 41, 42, ""}}), kNeverRevived);
  EXPECT_EQ(Judge({{std::nullopt, 31, 32, ""}, {2, 33, 34, ""}}), kNeverRevived);
}

TEST(Freshness, AValueThatNobodyWrote) {
  EXPECT_EQ(Judge({{7, 12, 13, ""}}), kNeverMadeUp);
  EXPECT_EQ(Judge({{3, 12, 13, ""}}), kNeverMadeUp);  // not yet
}

}  // namespace
}  // namespace orrery::cli
