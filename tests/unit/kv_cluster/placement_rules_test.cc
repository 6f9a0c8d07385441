#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "orrery/kv/placement/allocator.h"
#include "orrery/kv/placement/placement.h"

namespace orrery::kv {
namespace {

// A node for each letter, which is its zone.
std::vector<PlacementNode> InZones(std::string_view zones) {
  std::vector<PlacementNode> nodes;
  for (const char zone : zones)
    nodes.push_back(
        {.node = NodeId(nodes.size() + 1), .live = true, .locality = Locality(std::string("zone=") + zone)});
  return nodes;
}

// Follows the advice from random voters. Returns the zones of the leaseholder, the voters and the non-voters, and the
// number of remaining violations.
std::string Settle(std::string_view zones, const PlacementRule& rule, uint64_t seed) {
  std::vector<PlacementNode> nodes = InZones(zones);
  std::shuffle(nodes.begin(), nodes.end(), std::mt19937_64(seed));
  RangeDescriptor range{.start = "a", .end = "b"};
  for (size_t i = 0; i <= seed % nodes.size(); ++i) range.replicas.push_back({nodes[i].node});
  NodeId leaseholder = nodes[0].node;
  for (int step = 0;; ++step) {
    if (step == 50) return "oscillates";
    PlacementQuestion question{range};
    for (const ReplicaDescriptor& replica : range.replicas) {
      if (replica.votes()) question.active_voters.push_back(replica.node);
    }
    const PlacementAction action = DecidePlacement(rule, nodes, leaseholder, question);
    if (action.empty()) break;
    if (action.remove && action.remove->node == leaseholder) {
      if (action.second) std::erase(question.active_voters, action.second->node);
      leaseholder = question.active_voters[question.active_voters[0] == leaseholder];
      continue;
    }
    if (action.lease_to) leaseholder = action.lease_to;
    if (action.remove) std::erase(range.replicas, *action.remove);
    if (action.add) range.replicas.push_back(*action.add);
    if (action.second && action.add) range.replicas.push_back(*action.second);
    if (action.second && action.remove) std::erase(range.replicas, *action.second);
    const size_t before = question.active_voters.size();
    if (before >= 3 && before % 2 == 1 && range.VoterCount() % 2 == 0) return "passes through an even number";
  }
  std::string text = rule.lease_region.empty() ? "" : std::string{zones[leaseholder.value() - 1], ':'};
  std::ranges::sort(range.replicas, {}, [](const ReplicaDescriptor& r) { return std::pair(r.type, r.node); });
  for (const ReplicaDescriptor& replica : range.replicas)
    text.append(replica.votes() ? "" : "+") += zones[replica.node.value() - 1];
  const RuleMap rules(std::make_shared<SpanRules>(SpanRules{{{"a", "b"}, rule}}), 3);
  for (const PlacementViolation& violation : FindViolations(rules, nodes, range, leaseholder))
    text += violation.obstacle.empty() ? " unexplained" : "!";
  return text;
}

TEST(PlacementRules, AreMetOrExplainedFromAnyStart) {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    ASSERT_EQ(Settle("aaabbbccc", {}, seed), "abc");
    ASSERT_EQ(Settle("aaabbbc", {.voters = 5, .lease_region = "c"}, seed), "c:aabbc");
    ASSERT_EQ(Settle("aaabbc", {.regions = {"a"}, .non_voters = {"c", "zone=b"}}, seed), "aaa+b+c");
    ASSERT_EQ(Settle("aabc", {.voters = 5}, seed), "abc!");
    ASSERT_EQ(Settle("aabb", {.regions = {"a"}}, seed), "aab!");
    ASSERT_EQ(Settle("aaab", {.non_voters = {"b"}}, seed), "aab!!");
  }
}

TEST(PlacementRules, SystemRangesGetFiveVotersUnlessAZoneWouldHaveThree) {
  EXPECT_EQ(SystemVoters(InZones("aabc")), 3U);
  EXPECT_EQ(SystemVoters(InZones("aaaaa")), 5U);
  EXPECT_EQ(SystemVoters(InZones("aabbc")), 5U);
  EXPECT_EQ(SystemVoters(InZones("aaabc")), 3U);
}

TEST(PlacementRules, AnUnknownRuleRemovesNothing) {
  RangeDescriptor range;
  PlacementQuestion question{range};
  for (uint64_t n = 1; n <= 5; ++n) range.replicas.push_back({question.active_voters.emplace_back(n)});
  EXPECT_TRUE(DecidePlacement(std::nullopt, InZones("aabbc"), NodeId(1), question).empty());
}

TEST(Locality, LargerTiersWeighMoreInAnyOrder) {
  const Locality here("az=a, region=eu");
  EXPECT_EQ(here.Closeness(Locality("az=a,region=us")), 0);
  EXPECT_GT(here.Closeness(Locality("region=eu,az=b")), 0);
  EXPECT_GT(here.Closeness(Locality("region=eu,az=a")), here.Closeness(Locality("region=eu,az=b")));
  EXPECT_TRUE(Locality("cellar").IsIn("cellar"));
}

}  // namespace
}  // namespace orrery::kv
