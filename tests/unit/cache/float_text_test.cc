#include "cache/protocol/float_text.h"

#include <gtest/gtest.h>

namespace orrery::cache {
namespace {

TEST(FloatText, IsRedis) {
  EXPECT_EQ(FloatText(*ParseFloat("10.50")), "10.5");
  EXPECT_EQ(FloatText(*ParseFloat("-0")), "0");
  EXPECT_EQ(FloatText(*ParseFloat("3.0e3")), "3000");
  EXPECT_EQ(FloatText(*ParseFloat("10") + *ParseFloat("0.1")), "10.1");
  for (const char* const text : {"", " 1", "1 ", "x", "nan", "1e99999"}) EXPECT_FALSE(ParseFloat(text)) << text;
}

TEST(FloatText, Scores) {
  EXPECT_EQ(ScoreText(1.1), "1.1000000000000001");
  EXPECT_EQ(ScoreText(3), "3");
  EXPECT_EQ(ScoreText(*ParseScore("-inf")), "-inf");
  EXPECT_EQ(ParseScore("0x10"), 16);
  for (const char* const text : {"", " 1", "1 ", "x", "nan", "1e400"}) EXPECT_FALSE(ParseScore(text)) << text;
}

}  // namespace
}  // namespace orrery::cache
