#include "runtime/link_table.h"

#include <gtest/gtest.h>

#include <set>

namespace orrery::runtime {
namespace {

constexpr NodeId kFarPeer{2};
constexpr NodeId kMiddle{3};

MonoTime AtTime(Duration elapsed) { return MonoTime{} + elapsed; }

TEST(LinkTableTest, APeerIsRelayedOnlyWhileItsGossipArrivesThatWay) {
  LinkTable links;
  links.OnDirectGossip(kFarPeer, AtTime(0s));
  links.OnDirectGossip(kMiddle, AtTime(1s));
  EXPECT_EQ(links.NextRelaysToTry(kFarPeer, AtTime(1s)), std::vector{kMiddle});
  EXPECT_FALSE(links.RelayTo(kFarPeer, AtTime(1s)));
  links.OnRelayedGossip({kFarPeer, kMiddle}, AtTime(1s));
  EXPECT_EQ(links.RelayTo(kFarPeer, AtTime(2s)), kMiddle);
  EXPECT_FALSE(links.RelayTo(kFarPeer, AtTime(3s)));
  links.OnDirectGossip(kFarPeer, AtTime(2s));
  EXPECT_TRUE(links.RelayedPeers(AtTime(2s)).empty());
  EXPECT_TRUE(links.NextRelaysToTry(kFarPeer, AtTime(2s)).empty());
}

TEST(LinkTableTest, ALinkThatWorksOneWayIsAvoided) {
  LinkTable links;
  links.OnDirectGossip(kFarPeer, AtTime(1s));
  links.OnRelayedGossip({.origin = kFarPeer, .relay = kMiddle, .misses_us = true}, AtTime(1s));
  EXPECT_EQ(links.RelayTo(kFarPeer, AtTime(1s)), kMiddle);
}

TEST(LinkTableTest, ARelayIsKeptUntilItFallsSilent) {
  LinkTable links;
  links.OnRelayedGossip({kFarPeer, kMiddle}, AtTime(0s));
  links.OnRelayedGossip({kFarPeer, NodeId(4)}, AtTime(500ms));
  EXPECT_EQ(links.RelayTo(kFarPeer, AtTime(500ms)), kMiddle);
  links.OnRelayedGossip({kFarPeer, NodeId(4)}, AtTime(1s));
  EXPECT_EQ(links.RelayTo(kFarPeer, AtTime(1s)), NodeId(4));
}

TEST(LinkTableTest, AllNodesAreTriedInTurn) {
  LinkTable links;
  for (uint64_t node = 3; node < 9; ++node) links.OnDirectGossip(NodeId(node), AtTime(0s));
  std::set<NodeId> tried;
  for (int round = 0; round < 3; ++round) {
    for (const NodeId relay : links.NextRelaysToTry(kFarPeer, AtTime(0s))) tried.insert(relay);
  }
  EXPECT_EQ(tried.size(), 6U);
}

}  // namespace
}  // namespace orrery::runtime
