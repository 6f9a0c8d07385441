#include "server/health/caught_up.h"

#include <gtest/gtest.h>

#include <vector>

namespace orrery::server {
namespace {

// One range, with the applied index of each node, or 0 for no replica. The last node asks.
size_t RangesBehind(const std::vector<uint64_t>& applied, std::map<RangeId, uint64_t>& targets) {
  RangeReport range;
  for (size_t i = 0; i < applied.size(); ++i)
    if (applied[i] > 0) range.descriptor.replicas.emplace_back().node = NodeId(i + 1);
  StatusResponse status;
  for (size_t i = 0; i < applied.size(); ++i) {
    NodeReport& report = status.nodes.emplace_back();
    report.node.node = NodeId(i + 1);
    report.node.rpc_address = std::to_string(i);
    report.live = 1;
    range.applied = RaftIndex(applied[i]);
    if (applied[i] > 0) report.ranges.push_back(range);
  }
  return CountRangesBehind(status, status.nodes.back().node, targets);
}

TEST(CaughtUp, NeedsEveryEntryOfTheFirstProbe) {
  std::map<RangeId, uint64_t> targets;
  EXPECT_EQ(RangesBehind({128, 128, 30}, targets), 1U);
  EXPECT_EQ(RangesBehind({200, 200, 127}, targets), 1U);
  EXPECT_EQ(RangesBehind({300, 300, 290}, targets), 0U);
  EXPECT_EQ(RangesBehind({9000, 9000, 300}, targets), 1U);
}

TEST(CaughtUp, WaitsForAThirdReplicaOnlyIfOneIsPossible) {
  std::map<RangeId, uint64_t> targets;
  EXPECT_EQ(RangesBehind({5, 5, 0}, targets), 1U);
  EXPECT_EQ(RangesBehind({5, 0}, targets), 0U);
  EXPECT_EQ(RangesBehind({5, 5, 5, 0}, targets), 0U);
}

}  // namespace
}  // namespace orrery::server
