// A cluster's version: it goes up when no node of an older release is left, and nobody older comes in again.
#include "orrery/kv/cluster/version_keeper.h"

#include <gtest/gtest.h>

#include "orrery/kv/api/counter.h"
#include "orrery/runtime/sim/simulator.h"
#include "support/fake_kv.h"

namespace orrery::kv {
namespace {

NodeDescriptor Node(uint64_t id, uint32_t understands, int64_t started_at_ns = 10) {
  return {.node = NodeId(id), .started_at_ns = started_at_ns, .understands = understands};
}

NodeState State(uint64_t id, uint32_t understands, bool live = true) {
  return {.descriptor = Node(id, understands), .live = live};
}

RangeDescriptor On(const std::vector<uint64_t>& nodes) {
  RangeDescriptor range;
  for (const uint64_t n : nodes)
    range.replicas.push_back({.node = NodeId(n), .store = StoreId(n), .replica = ReplicaId(n)});
  return range;
}

TEST(ClusterVersion, IsWhatAllUnderstandWhoLiveOrHoldReplicas) {
  const uint32_t newest = kNewestClusterVersion;
  EXPECT_EQ(CommonVersion({State(1, newest), State(2, newest)}, {On({1, 2})}), newest);
  EXPECT_EQ(CommonVersion({State(1, newest), State(2, 1)}, {On({1})}), 1u);
  EXPECT_EQ(CommonVersion({State(1, newest), State(2, 0)}, {On({1})}), 1u) << "a release that does not say";
  EXPECT_EQ(CommonVersion({State(1, newest), State(2, 1, false)}, {On({1})}), newest)
      << "gone, and nothing is left of it";
  EXPECT_EQ(CommonVersion({State(1, newest), State(2, 1, false)}, {On({1}), On({1, 2})}), 1u)
      << "it would go on with its log";
  EXPECT_EQ(CommonVersion({State(1, newest)}, {On({1, 7})}), 1u) << "nobody knows what node 7 runs";
  EXPECT_EQ(CommonVersion({State(1, newest + 1)}, {On({1})}), newest);
}

TEST(ClusterVersion, NeverGoesDown) {
  ClusterVersion version;
  EXPECT_FALSE(version.IsActive(Feature::kKeyLocks));
  version.Raise(2);
  version.Raise(1);
  EXPECT_EQ(version.active(), 2u);
  EXPECT_TRUE(version.IsActive(Feature::kKeyLocks));
}

// One member with its keeper; what others say is put into its mouth.
struct Member {
  Member(const runtime::Context& context, Database& database, const NodeDescriptor& self)
      : version(UnderstoodBy(self)),
        membership(context.runtime(), {.self = self, .version = &version},
                   {.on_version = [this](uint32_t v) { keeper.Learn(v); },
                    .on_too_old = [this](const NodeDescriptor& node) { refused.push_back(node.node); }}),
        keeper(context.runtime(), version, membership, database,
               {.remember = [this](uint32_t v) { return remembered = v, OkStatus(); },
                .on_too_old = [this](const Status& status) { fault = status; }}) {}
  void Hear(Member& other) {
    const auto said = other.membership.Handle(wire::Encode(GossipMessage()));
    if (said.ok()) membership.Receive(*said);
  }

  uint32_t remembered = 0;
  Status fault;
  std::vector<NodeId> refused;
  ClusterVersion version;
  Membership membership;
  VersionKeeper keeper;
};

StatusOr<uint64_t> Recorded(const runtime::Context& context, Database& database) {
  Batch batch;
  batch.Get(ClusterKey(kClusterVersion));
  RETURN_IF_ERROR(database.Read(context, batch, nullptr));
  return DecodeCounter(std::get<GetResponse>(batch.responses[0]).value);
}

TEST(ClusterVersion, AHoldLastsUntilItIsFinalized) {
  runtime::Simulator simulator(1, {.buggify = false});
  const Status status = simulator.Run([](const runtime::Context& context) -> Status {
    const auto database = MakeFakeDatabase();
    Member first(context, *database, Node(1, kNewestClusterVersion));
    Member old(context, *database, Node(2, kFirstClusterVersion));
    first.Hear(old);
    RETURN_IF_ERROR(first.keeper.Hold(context));
    EXPECT_EQ(first.keeper.Finalize(context).code(), Code::kFailedPrecondition);
    Member upgraded(context, *database, Node(2, kNewestClusterVersion, 20));
    first.Hear(upgraded);
    RETURN_IF_ERROR(first.keeper.Look(context));
    EXPECT_EQ(first.version.active(), kFirstClusterVersion);
    RETURN_IF_ERROR(first.keeper.Finalize(context));
    EXPECT_EQ(first.version.active(), kNewestClusterVersion);
    EXPECT_FALSE(*first.keeper.IsHeld(context));
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(ClusterVersion, WaitsForTheLastNodeOfAnOlderRelease) {
  runtime::Simulator simulator(1, {.buggify = false});
  const Status status = simulator.Run([](const runtime::Context& context) -> Status {
    const auto database = MakeFakeDatabase();
    Member first(context, *database, Node(1, kNewestClusterVersion));
    Member old(context, *database, Node(2, kFirstClusterVersion));
    first.Hear(old);
    RETURN_IF_ERROR(first.keeper.Look(context));
    EXPECT_FALSE(first.version.IsActive(Feature::kKeyLocks));
    ASSIGN_OR_RETURN(const uint64_t before, Recorded(context, *database));
    EXPECT_EQ(before, 0u);

    Member replaced(context, *database,
                    Node(2, kNewestClusterVersion, 20));  // the same node, started with this release
    first.Hear(replaced);
    RETURN_IF_ERROR(replaced.keeper.Look(context));
    RETURN_IF_ERROR(first.keeper.Look(context));
    EXPECT_TRUE(first.version.IsActive(Feature::kKeyLocks));
    EXPECT_EQ(first.remembered, kNewestClusterVersion);
    ASSIGN_OR_RETURN(const uint64_t after, Recorded(context, *database));
    EXPECT_EQ(after, kNewestClusterVersion);

    replaced.Hear(first);  // the others learn of it
    EXPECT_TRUE(replaced.version.IsActive(Feature::kKeyLocks));
    EXPECT_EQ(replaced.remembered, kNewestClusterVersion);

    Member late(context, *database, Node(3, kFirstClusterVersion));
    first.Hear(late);
    EXPECT_EQ(first.refused, std::vector<NodeId>{NodeId(3)});
    EXPECT_FALSE(first.membership.IsLive(NodeId(3)));
    late.Hear(first);
    EXPECT_EQ(late.fault.message(), "the cluster is at version " + std::to_string(kNewestClusterVersion) +
                                        ", this dbserver understands versions up to 1");
    EXPECT_EQ(late.remembered, 0u);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

}  // namespace
}  // namespace orrery::kv
