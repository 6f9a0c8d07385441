#include "unit/kv_client/fixture.h"

namespace orrery::kv {
namespace {

// The cache has one part of a merged range as it was before, and learns of the merge in the middle of a scan's routing.
TEST_F(KvClientTest, AScanReturnsAllRowsInOrderWhenItLearnsOfAMerge) {
  ASSERT_TRUE(AutoCommit({{"p", "1"}, {"r", "2"}, {"t", "3"}}).ok());
  const RangeDescriptor merged = *client_->sender().Locate(context_, K("p"))->descriptor;
  for (const char* start : {"m", "o"}) {
    for (const uint64_t max_keys : {0, 10}) {
      Reset();
      RangeDescriptor former = merged;
      former.start = K(start);
      former.end = K("q");
      former.generation = RangeGeneration(merged.generation.value() - 1);
      ASSERT_TRUE(client_->sender().cache().Insert(former));
      Batch scan;
      scan.max_keys = max_keys;
      scan.Scan({K("p"), K("z")});
      ASSERT_TRUE(db_->Begin({.read_at = db_->Now()})->Run(context_, scan).ok());
      std::string values;
      for (auto row = std::get<ScanResponse>(scan.responses[0]).rows.Begin(); row.Next();) values += row.value();
      EXPECT_EQ(values, "123") << start << ", limit " << max_keys;
    }
  }
}

TEST_F(KvClientTest, APageLooksUpOnlyTheRangesThatItReads) {
  const auto name = [](int i) { return "p" + std::to_string(1000 + i); };
  for (int i = 0; i < 300; ++i) cluster_.Split(K(name(i)), NodeId(2));
  ASSERT_TRUE(AutoCommit({{name(0), "a"}, {name(2), "b"}, {name(297), "y"}, {name(299), "z"}}).ok());
  for (const Direction direction : {Direction::kForward, Direction::kReverse}) {
    Reset();
    Batch scan;
    scan.max_keys = 2;
    scan.Scan({K("p"), K("q")}, direction);
    ASSERT_TRUE(db_->Begin({.read_at = db_->Now()})->Run(context_, scan).ok());
    std::string values;
    for (auto row = std::get<ScanResponse>(scan.responses[0]).rows.Begin(); row.Next();) values += row.value();
    EXPECT_EQ(values, direction == Direction::kForward ? "ab" : "zy");
    EXPECT_FALSE(client_->sender().cache().Find(K(name(200))));
  }
}

}  // namespace
}  // namespace orrery::kv
