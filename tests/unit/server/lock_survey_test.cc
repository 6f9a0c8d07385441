#include "orrery/monitoring/lock_survey.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "orrery/runtime/sim/simulator.h"

namespace orrery::monitoring {
namespace {

const kv::Span kLow{"", "\x20"}, kHigh{"\x20", std::string(kv::kMaxKey)};
const kv::LockReport kLock{.key = "\x21", .granted = 1};

// Returns the number of locks. The last of the rounds repeats.
size_t CountLocks(const std::vector<std::vector<kv::LockList>>& rounds) {
  runtime::Simulator simulator(1, {});
  size_t round = 0, count = 0;
  const Status status = simulator.Run([&](const runtime::Context& context) {
    count = SurveyLocks(context, [&] { return rounds[std::min(round++, rounds.size() - 1)]; }).size();
    return OkStatus();
  });
  EXPECT_TRUE(status.ok());
  return count;
}

TEST(LockSurvey, WaitsForAMovingLease) {
  EXPECT_EQ(CountLocks({{{{}, {kLow}, 1}, {{}, {}, 1}}, {{{kLock}, {kHigh, kLow}, 1}, {{}, {}, 1}}}), 1);
}

TEST(LockSurvey, ListsALockOfTwoLeasesOnce) {
  EXPECT_EQ(CountLocks({{{{kLock}, {kLow, kHigh}, 1}, {{kLock}, {kHigh}, 1}}}), 1);
}

TEST(LockSurvey, DoesNotWaitForASilentNodeOrForever) {
  EXPECT_EQ(CountLocks({{{{kLock}, {kHigh}, 1}, {}}, {}}), 1);
  EXPECT_EQ(CountLocks({{{{kLock}, {kHigh}, 1}}}), 1);
}

}  // namespace

}  // namespace orrery::monitoring
