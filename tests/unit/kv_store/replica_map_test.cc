#include "kv/store/replica_map.h"

#include <gtest/gtest.h>

#include <set>

#include "kv/replica/rest.h"

namespace orrery::kv {
namespace {

struct MappedReplica {
  RangeDescriptor bounds;
  Rest state;
  RangeId range() const { return bounds.range; }
  const RangeDescriptor* descriptor() const { return bounds.end.empty() ? nullptr : &bounds; }
  Rest rest() const { return state; }
};
using TestMap = BasicReplicaMap<MappedReplica>;

// `keys` has one letter for the start and one for the end. Without them, the replica has no data.
TestMap::Ptr Mapped(uint64_t range, std::string_view keys = "", Rest rest = {}) {
  RangeDescriptor bounds;
  bounds.range = RangeId(range);
  bounds.start = keys.substr(0, 1);
  bounds.end = keys.substr(keys.size() / 2);
  return std::make_shared<MappedReplica>(MappedReplica{bounds, rest});
}

std::string RangesIn(const std::vector<TestMap::Ptr>& replicas) {
  std::string ranges;
  for (const auto& replica : replicas) ranges += replica ? std::to_string(replica->range().value()) : "-";
  return ranges;
}

TEST(ReplicaMap, FindsByKeyOnlyReplicasWithData) {
  TestMap map;
  for (const auto& replica : {Mapped(3, "bd"), Mapped(1, "dg"), Mapped(2)}) map.Insert(replica);
  EXPECT_EQ(RangesIn(map.All()), "123");
  EXPECT_EQ(RangesIn({map.FindByStart("a"), map.FindByStart("c"), map.FindByStart("d"), map.FindByStart("x")}), "-311");
  EXPECT_EQ(RangesIn(map.FindOverlapping(Mapped(9, "ce")->bounds)), "31");
  EXPECT_EQ(RangesIn(map.FindOverlapping(Mapped(3, "bd")->bounds)), "");
  EXPECT_EQ(RangesIn(map.FindOverlapping(Mapped(9, "gz")->bounds)), "");
  map.NoteStart(RangeId(2), "g");
  map.Erase(RangeId(3));
  EXPECT_EQ(RangesIn({map.FindByStart("c"), map.FindByStart("x"), map.Find(RangeId(3))}), "-2-");
}

TEST(ReplicaMap, IgnoresAReplacedReplica) {
  TestMap map;
  const TestMap::Ptr replaced = Mapped(1, "ab", {.quiet = true}), present = Mapped(1);
  map.Insert(replaced);
  map.Insert(present);
  map.SetQuiet(*replaced, true);
  EXPECT_EQ(RangesIn(map.Awake()), "1");
  EXPECT_EQ(map.FindByStart("a"), nullptr);
  map.SetQuiet(*present, true);
  EXPECT_EQ(RangesIn(map.Awake()), "");
}

TEST(ReplicaMap, WalksOverAllQuiescedReplicas) {
  TestMap map;
  for (uint64_t range = 1; range <= 250; ++range) map.Insert(Mapped(range, "", {.quiet = range > 1}));
  std::set<RangeId> seen;
  for (int round = 0; round < 3; ++round) {
    const std::vector<TestMap::Ptr> next = map.NextToLookAfter();
    EXPECT_EQ(next.size(), 1 + TestMap::kQuietLooks);
    for (const auto& replica : next) seen.insert(replica->range());
  }
  EXPECT_EQ(seen.size(), 250U);
  map.HurryLooks();
  EXPECT_EQ(map.NextToLookAfter().size(), 250U);
  EXPECT_EQ(map.NextToLookAfter().size(), 1 + TestMap::kQuietLooks);
}

}  // namespace
}  // namespace orrery::kv
