#include "orrery/base/knobs.h"

#include <gtest/gtest.h>

#include <set>

namespace orrery {
namespace {

class KnobsTest : public testing::Test {
 protected:
  void TearDown() override { ASSERT_TRUE(SetKnobs("").ok()); }
};

TEST_F(KnobsTest, ASettingReplacesThePreviousOne) {
  ASSERT_TRUE(SetKnobs("eval.scan_series_min=low,store.cleanup_age=high").ok());
  EXPECT_EQ(Knob("eval.scan_series_min"), 2U);
  ASSERT_TRUE(SetKnobs("store.cleanup_age=low").ok());
  EXPECT_EQ(Knob("eval.scan_series_min"), 32U);
  EXPECT_EQ(KnobTime("store.cleanup_age"), 100ms);
}

TEST_F(KnobsTest, AnInvalidSettingChangesNothing) {
  const auto usual = knobs::values;
  for (const char* const setting :
       {"store.cleanup_age", "store.cleanup_age=7", "store.cleanup_age=low,x=low", "7x", ","})
    EXPECT_EQ(SetKnobs(setting).code(), Code::kInvalidArgument) << setting;
  EXPECT_EQ(knobs::values, usual);
}

TEST_F(KnobsTest, SeedsReachEveryValue) {
  std::set<std::pair<size_t, int64_t>> reached;
  for (int seed = 1; seed <= 200; ++seed) {
    ASSERT_TRUE(SetKnobs(std::to_string(seed)).ok());
    for (size_t i = 0; i < knobs::values.size(); ++i) reached.emplace(i, knobs::values.at(i));
  }
  for (size_t i = 0; const knobs::Row& row : knobs::kTable) {
    EXPECT_LT(row.low, row.high) << row.name;
    for (const int64_t value : {row.low, row.usual, row.high}) EXPECT_TRUE(reached.contains({i, value})) << row.name;
    ++i;
  }
}

}  // namespace
}  // namespace orrery
