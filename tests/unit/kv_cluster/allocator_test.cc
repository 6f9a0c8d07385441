// The allocator on modelled clusters.
#include "orrery/kv/placement/allocator.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <deque>
#include <functional>
#include <random>
#include <set>

#include "kv/placement/load_history.h"
#include "kv/placement/split_keys.h"

namespace orrery::kv {
namespace {

std::string ModelKey(uint64_t number) { return {'\x10', char(number >> 16), char(number >> 8), char(number)}; }

// All ranges begin on nodes 1 to 3, and node 1 leads them.
ClusterState ModelCluster(uint64_t nodes, uint64_t ranges, uint64_t domains = 1) {
  ClusterState state;
  for (uint64_t n = 1; n <= nodes; ++n) state.nodes[NodeId(n)].domain = std::to_string(n % domains);
  for (uint64_t i = 0; i < ranges; ++i) {
    state.ranges.push_back({RangeId(i + 1), ModelKey(i), ModelKey(i + 1), {NodeId(1), NodeId(2), NodeId(3)}});
  }
  return state;
}

// Gateway 0 stands for all nodes.
void AddClients(ClusterState& state, size_t index, uint64_t gateway, double rate) {
  AllocatorRange& range = state.ranges[index];
  range.temperature = Temperature::kSustained;
  range.rates.writes += rate / 2;
  if (gateway != 0) range.rates.requests[NodeId(gateway)] += rate;
  for (const auto& [id, node] : state.nodes) {
    if (gateway == 0) range.rates.requests[id] += rate / double(state.nodes.size());
  }
}

void WriteTogether(ClusterState& state, size_t first, size_t count) {
  for (size_t i = first + 1; i < first + count; ++i) {
    state.ranges[i].rates.partners[state.ranges[first].range] = state.ranges[i].rates.writes;
  }
}

// Returns the number of moves.
size_t Settle(ClusterState& state) {
  size_t count = 0;
  for (int round = 0; round < 100; ++round) {
    const std::vector<RangeMove> moves = Allocate(state);
    if (moves.empty()) return count;
    count += moves.size();
    for (const RangeMove& move : moves) state.ranges[move.range.value() - 1].voters = move.to;
  }
  ADD_FAILURE() << "the allocator does not come to rest";
  return count;
}

double PeakOverMean(const std::map<NodeId, double>& values) {
  double peak = 0;
  double sum = 0;
  for (const auto& [node, value] : values) {
    peak = std::max(peak, value);
    sum += value;
  }
  return peak * double(values.size()) / sum;
}

TEST(Allocator, RangesThatAreWrittenTogetherGoToTheirClientsTogether) {
  ClusterState state = ModelCluster(6, 48);
  for (size_t i = 0; i < 48; ++i) AddClients(state, i, i / 8 + 1, 50);
  for (size_t i = 0; i < 48; i += 8) WriteTogether(state, i, 8);
  std::swap(state.ranges[3].voters[0], state.ranges[3].voters[1]);
  Settle(state);
  for (size_t i = 0; i < 48; ++i) {
    EXPECT_EQ(state.ranges[i].voters[0], NodeId(i / 8 + 1)) << i;
    EXPECT_TRUE(std::ranges::is_permutation(state.ranges[i].voters, state.ranges[i / 8 * 8].voters)) << i;
  }
  EXPECT_LT(PeakOverMean(EstimateLoad(state)), 1.2);
}

TEST(Allocator, LeasesStayWithTheOnlyGateway) {
  ClusterState state = ModelCluster(3, 12);
  for (size_t i = 0; i < 12; ++i) AddClients(state, i, 2, 1000);
  EXPECT_EQ(Settle(state), 12u);
  for (const AllocatorRange& range : state.ranges) EXPECT_EQ(range.voters[0], NodeId(2));
}

TEST(Allocator, LightLoadMovesALeaseOnlyIfItLasts) {
  ClusterState state = ModelCluster(3, 1);
  AddClients(state, 0, 2, 40);
  state.ranges[0].steady_seconds = 4;
  EXPECT_EQ(Settle(state), 0u);
  state.ranges[0].steady_seconds = 60;
  EXPECT_EQ(Settle(state), 1u);
}

TEST(Allocator, EvenLoadSpreadsAndNoiseMovesLittle) {
  ClusterState state = ModelCluster(6, 12);
  for (size_t i = 0; i < 12; ++i) AddClients(state, i, 0, 200);
  Settle(state);
  EXPECT_LT(PeakOverMean(EstimateLoad(state)), 1.26);  // one lease is 0.16 of the mean, and the margin is 0.1
  std::mt19937_64 random(1);
  size_t moves = 0;
  for (int round = 0; round < 300; ++round) {
    for (size_t i = 0; i < 12; ++i) {
      state.ranges[i].rates = {};
      AddClients(state, i, 0, double(190 + random() % 21));
    }
    moves += Settle(state);
  }
  EXPECT_LE(moves, 5u);
}

TEST(Allocator, RespectsHoldsUnfitVotersAndShortBursts) {
  ClusterState state = ModelCluster(4, 3);
  state.has_all_ranges = false;
  AddClients(state, 0, 2, 100);
  AddClients(state, 1, 2, 100);
  AddClients(state, 2, 4, 100);
  state.ranges[0].held = true;
  state.ranges[1].unfit = {NodeId(2)};
  state.ranges[2].temperature = Temperature::kHot;
  Settle(state);
  EXPECT_EQ(state.ranges[0].voters[0], NodeId(1));
  EXPECT_NE(state.ranges[1].voters[0], NodeId(2));
  EXPECT_EQ(std::ranges::count(state.ranges[2].voters, NodeId(4)), 0);
}

TEST(Allocator, SplitsOnlyIfAHalfWouldMove) {
  for (const uint64_t gateway : {0, 1}) {
    ClusterState state = ModelCluster(3, 1);
    AddClients(state, 0, gateway, 1000);
    state.ranges[0].middle = ModelKey(0) + "m";
    const std::vector<RangeMove> moves = Allocate(state);
    EXPECT_EQ(moves.size() == 1 && moves[0].split_keys.size() == 1, gateway == 0);
    state.may_reshape = false;
    EXPECT_TRUE(Allocate(state).empty());
  }
}

TEST(Allocator, MergesOnlySmallDormantRangesWithoutPinnedBoundaries) {
  const auto merges = [](const std::function<void(AllocatorRange&)>& change) {
    ClusterState state = ModelCluster(3, 2);
    for (AllocatorRange& range : state.ranges) range.temperature = Temperature::kDormant;
    state.ranges[1].mergeable = true;
    change(state.ranges[1]);
    return std::ranges::count(Allocate(state), RangeId(1), &RangeMove::merge_into) == 1;
  };
  EXPECT_TRUE(merges([](AllocatorRange&) {}));
  EXPECT_FALSE(merges([](AllocatorRange& range) { range.mergeable = false; }));
  EXPECT_FALSE(merges([](AllocatorRange& range) { range.bytes = 100 << 20; }));
  EXPECT_FALSE(merges([](AllocatorRange& range) { range.temperature = Temperature::kCold; }));
}

// A rule may allow any number of nodes, and nodes that have replicas may be down or full.
TEST(Allocator, ProposesOnlyCompletePlacementsUnderAnyRule) {
  for (uint64_t seed = 0; seed < 500; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    ClusterState state = ModelCluster(3 + random() % 4, 12, 1 + random() % 6);
    const PlacementRule rule{.regions = {std::to_string(random() % 4)}, .lease_region = std::to_string(random() % 4)};
    state.rules = RuleMap(std::make_shared<SpanRules>(SpanRules{{{ModelKey(0), ModelKey(8)}, rule}}), 3);
    for (auto& [id, node] : state.nodes) node.accepts = random() % 4 != 0;
    state.nodes.erase(NodeId(random() % 12));
    for (size_t i = 0; i < state.ranges.size(); ++i) {
      if (random() % 2 == 0) AddClients(state, i, random() % 4, 200);
    }
    for (const std::vector<RangeMove>& moves : {Scatter(state), Allocate(state)}) {
      for (const RangeMove& move : moves) {
        ASSERT_EQ(std::set(move.to.begin(), move.to.end()).size(), move.from.size());
        ASSERT_EQ(std::ranges::count(move.to, NodeId()), 0);
      }
    }
  }
}

// A cluster in three failure domains grows by a tenth. Each node's clients use a group of ten ranges.
void GrowModel(uint64_t nodes, uint64_t ranges) {
  ClusterState state = ModelCluster(nodes, ranges, 3);
  state.copies_max = state.transfers_max = int64_t(ranges);
  std::mt19937_64 random(7);
  for (AllocatorRange& range : state.ranges) {
    for (uint64_t i = 0; i < 3; ++i) range.voters[i] = NodeId(1 + i + 3 * (random() % (nodes * 3 / 10)));
    std::swap(range.voters[0], range.voters[random() % 3]);
    range.bytes = int64_t(64 + random() % 192) << 20;
  }
  for (size_t i = 0; i < 10 * nodes; ++i) AddClients(state, i, i / 10 + 1, 500);
  for (size_t i = 0; i < 10 * nodes; i += 10) WriteTogether(state, i, 10);
  const size_t moves = Settle(state);
  std::map<NodeId, double> bytes;
  size_t local = 0;
  for (const AllocatorRange& range : state.ranges) {
    std::set<uint64_t> domains;
    for (const NodeId node : range.voters) {
      bytes[node] += double(range.bytes);
      domains.insert(node.value() % 3);
    }
    ASSERT_EQ(domains.size(), 3u);
    local += range.rates.requests.count(range.voters[0]);
  }
  EXPECT_EQ(bytes.size(), nodes);
  EXPECT_EQ(local, 10 * nodes);
  EXPECT_LT(PeakOverMean(bytes), 1.15);
  EXPECT_LT(PeakOverMean(EstimateLoad(state)), 1.3);
  std::printf("%zu moves; fullest disk %.2f and busiest node %.2f times the mean\n", moves, PeakOverMean(bytes),
              PeakOverMean(EstimateLoad(state)));
}

TEST(Allocator, HundredNodesAndHundredThousandRanges) { GrowModel(100, 100'000); }

std::deque<RequestSample> DrawSamples(uint64_t seed, const std::function<RequestSample(uint64_t, uint64_t)>& draw) {
  std::mt19937_64 random(seed);
  std::deque<RequestSample> samples;
  for (uint64_t time = 0; time < 1024; ++time) samples.push_back(draw(time, random()));
  return samples;
}

TEST(SplitKeys, SeparateTheHomesOfGatewaysDespiteStrayRequests) {
  const SplitKeys keys = FindSplitKeys(DrawSamples(1, [](uint64_t, uint64_t random) {
    const uint64_t home = random % 3;
    const uint64_t gateway = (random >> 8) % 10 == 0 ? (random >> 16) % 3 : home;
    return RequestSample{.key = std::string{char('s' + (random >> 30) % 2), char('1' + home)} + ModelKey(random >> 32),
                         .gateway = NodeId(gateway + 1)};
  }));
  EXPECT_EQ(keys.gateway_boundaries, (std::vector<std::string>{"s2", "s3", "t", "t2", "t3"}));
}

TEST(SplitKeys, RandomKeysHaveAMiddleAndNoHomes) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    const SplitKeys keys = FindSplitKeys(DrawSamples(seed, [](uint64_t, uint64_t random) {
      return RequestSample{.key = ModelKey(random >> 32), .gateway = NodeId(1 + random % 2)};
    }));
    EXPECT_TRUE(keys.gateway_boundaries.empty()) << seed;
    EXPECT_EQ(keys.middle.size(), 2u) << seed;
  }
}

TEST(SplitKeys, NoneForRisingKeysOneKeyScansOrDividedCommits) {
  const std::function<RequestSample(uint64_t, uint64_t)> loads[] = {
      [](uint64_t time, uint64_t) { return RequestSample{.key = ModelKey(time), .gateway = NodeId(1 + time / 100)}; },
      [](uint64_t, uint64_t random) { return RequestSample{.key = "hot", .gateway = NodeId(1 + random % 3)}; },
      [](uint64_t time, uint64_t) {
        const std::string start = "orders" + std::string(time % 2, '\0');
        return RequestSample{start, start, "ordert", NodeId(1 + time % 2), false};
      },
      [](uint64_t, uint64_t random) {
        return RequestSample{ModelKey(random), ModelKey(random), "log", NodeId(1), true};
      }};
  for (const auto& load : loads) {
    const SplitKeys keys = FindSplitKeys(DrawSamples(1, load));
    EXPECT_TRUE(keys.gateway_boundaries.empty());
    EXPECT_EQ(keys.middle, "");
  }
}

TEST(LoadHistory, FollowsAShiftOfClientsAndCoolsDown) {
  MonoTime now;
  LoadHistory history(now, 60s);
  const auto run = [&](int seconds, const std::vector<GatewayRequests>& requests) {
    const RangeActivity activity{.descriptor = {RangeId(5), ModelKey(0), ModelKey(1)}, .requests = requests};
    std::vector<AllocatorRange> ranges;
    for (int i = 0; i < seconds; ++i) ranges = history.Update(now = now + 1s, {{NodeId(1), {{activity}}}});
    return ranges.at(0);
  };
  EXPECT_EQ(run(1, {{NodeId(1), 100}}).temperature, Temperature::kHot);
  EXPECT_EQ(run(100, {{NodeId(1), 100}}).temperature, Temperature::kSustained);
  EXPECT_NEAR(run(3, {{NodeId(2), 100}}).rates.requests[NodeId(2)], 100, 1);
  EXPECT_EQ(run(30, {}).temperature, Temperature::kWarm);
  EXPECT_EQ(run(60, {}).temperature, Temperature::kDormant);
}

}  // namespace
}  // namespace orrery::kv
