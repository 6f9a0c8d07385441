// Span work on simulated nodes that share one database in memory. The work is to write each key of its spans.
#include "orrery/jobs/span_work.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "orrery/jobs/span_workers.h"
#include "orrery/runtime/sim/simulator.h"
#include "support/fake_kv.h"

namespace orrery::jobs {
namespace {

using runtime::Context;
using runtime::Simulator;

constexpr int kNodes = 4;
constexpr int kPieces = 12;
constexpr int kKeysOfPiece = 10;
constexpr int kKeys = kPieces * kKeysOfPiece;

std::string KeyOf(int number) { return "\x08" + std::to_string(1000 + number); }
int NumberOf(const std::string& key) { return std::stoi(key.substr(1, 4)) - 1000; }
NodeId NodeAt(int position) { return NodeId(uint64_t(position % kNodes) + 1); }

Status Sleep(const Context& context, Duration time) { return context.runtime().scheduler().SleepFor(context, time); }

class SpanCluster {
 public:
  explicit SpanCluster(uint64_t seed, PlantedSpanBug planted = PlantedSpanBug::kNone)
      : sim(seed, {}), planted_(planted) {}

  // Node 1 coordinates. `meanwhile` runs on the driver, and `afterwards` on node 1.
  Status Run(const std::function<void(const Context&)>& meanwhile,
             const std::function<void(const Context&)>& afterwards = nullptr) {
    return sim.Run([&](const Context& driver) -> Status {
      database = kv::MakeFakeDatabase([&] { return driver.runtime().clock().WallNowNs(); });
      for (int i = kNodes - 1; i >= 0; --i)
        sim.StartNode(NodeAt(i), [&, i](const Context& context) { Host(context, NodeAt(i), afterwards); });
      RETURN_IF_ERROR(Sleep(driver, 1s));
      meanwhile(driver);
      RETURN_IF_ERROR(Sleep(driver, 3min));
      return outcome_;
    });
  }

  Simulator sim;
  std::unique_ptr<kv::Database> database;
  std::function<Status(const Context&, NodeId, int key)> before_key;
  std::map<int, int> finished;    // how often each key was
  std::map<NodeId, int> started;  // keys
  SpanProgress progress;

 private:
  StatusOr<std::string> WriteKeys(const Context& context, NodeId node, SpanAttempt& attempt) {
    int unsaved = 0;
    const kv::Span& span = attempt.spans().front();
    for (int key = NumberOf(span.start); key < NumberOf(span.end); ++key) {
      ++started[node];
      if (before_key) RETURN_IF_ERROR(before_key(context, node, key));
      RETURN_IF_ERROR(Sleep(context, 200ms));
      kv::Batch batch;
      batch.Put(KeyOf(key), "written");
      RETURN_IF_ERROR(attempt.Write(context, batch));
      RETURN_IF_ERROR(attempt.Report(context, {.rows = 1}));
      if (++unsaved == 3)
        RETURN_IF_ERROR(attempt.Checkpoint(context, KeyOf(key + 1), std::to_string(std::exchange(unsaved, 0))));
    }
    return std::to_string(unsaved);
  }

  Status Coordinate(const Context& context, SpanWorkers& workers) {
    SpanWork work{.kind = "keys", .tasks_per_node = 1};
    for (int i = 0; i < kPieces; ++i) {
      work.pieces.push_back(
          {{{KeyOf(i * kKeysOfPiece), KeyOf((i + 1) * kKeysOfPiece)}}, 100, {NodeAt(i), NodeAt(i + 1), NodeAt(i + 2)}});
    }
    work.run_here = [&](const Context& c, SpanAttempt& attempt) { return WriteKeys(c, workers.node(), attempt); };
    work.describe = [](const Context&, const std::vector<kv::Span>&) { return std::string(); };
    work.finish = [&](const Context&, const std::vector<kv::Span>& spans, std::string_view result) {
      int keys = 0;
      for (const kv::Span& span : spans)
        for (int key = NumberOf(span.start); key < NumberOf(span.end); ++key, ++keys) ++finished[key];
      EXPECT_EQ(result, std::to_string(keys)) << "a result covers its spans";
      return OkStatus();
    };
    work.observe = [&](SpanProgress done) { progress = done; };
    return SpanCoordinator(*database, &workers).Run(context, work);
  }

  void Host(const Context& context, NodeId node, const std::function<void(const Context&)>& afterwards) {
    SpanWorkers workers(node, *database, {.planted = planted_});
    workers.SetHandler("keys",
                       [&](const Context& c, auto, SpanAttempt& attempt) { return WriteKeys(c, node, attempt); });
    runtime::Transport& transport = context.runtime().transport();
    transport.Serve(runtime::Method::kSpanWork, std::bind_front(&SpanWorkers::Serve, &workers));
    for (int i = 0; i < kNodes; ++i) transport.SetAddress(NodeAt(i), Simulator::RpcAddress(NodeAt(i)));
    EXPECT_TRUE(transport.Start(context, Simulator::RpcAddress(node)).ok());
    if (node == NodeId(1) && Sleep(context, 100ms).ok()) {
      outcome_ = Coordinate(context, workers);
      if (afterwards) afterwards(context);
    }
    (void)Sleep(context, 1h).ok();
    workers.Stop(context);
    transport.Stop();
  }

  const PlantedSpanBug planted_;
  Status outcome_ = InternalError("the run has not ended");
};

void ExpectEachKeyOnce(const SpanCluster& cluster) {
  EXPECT_EQ(cluster.finished.size(), size_t{kKeys});
  EXPECT_TRUE(std::ranges::all_of(cluster.finished, [](const auto& key) { return key.second == 1; }));
  EXPECT_EQ(cluster.progress.rows, uint64_t{kKeys});
}

int KeysStarted(const SpanCluster& cluster) {
  int keys = 0;
  for (const auto& [node, count] : cluster.started) keys += count;
  return keys;
}

TEST(SpanWork, RunsEachPieceAtItsLeaseholder) {
  SpanCluster cluster(1);
  cluster.before_key = [](const Context&, NodeId node, int key) {
    EXPECT_EQ(node, NodeAt(key / kKeysOfPiece));
    return OkStatus();
  };
  EXPECT_EQ(cluster.Run([](const Context&) {}).ToString(), OkStatus().ToString());
  ExpectEachKeyOnce(cluster);
}

TEST(SpanWork, ALostNodeCostsOnlyWhatFollowsItsCheckpoint) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    SpanCluster cluster(seed);
    const Status status = cluster.Run([&](const Context& driver) {
      EXPECT_TRUE(Sleep(driver, int64_t(seed) * 130ms).ok());
      if (seed % 3 == 0) cluster.sim.CrashNode(NodeId(2));
      if (seed % 3 == 1) cluster.sim.PauseNode(NodeId(2), 15s);
      if (seed % 3 == 2) cluster.sim.Isolate(NodeId(2));
    });
    SCOPED_TRACE("seed " + std::to_string(seed));
    EXPECT_TRUE(status.ok()) << status.ToString();
    ExpectEachKeyOnce(cluster);
    EXPECT_LT(cluster.started[NodeId(2)], kKeys / kNodes);
    EXPECT_LE(KeysStarted(cluster), kKeys + 4);
  }
}

TEST(SpanWork, TheCoordinatorDoesWhatNoOtherNodeCan) {
  SpanCluster cluster(1);
  cluster.before_key = [](const Context&, NodeId node, int) {
    return node == NodeId(1) ? OkStatus() : DataLossError("there is no such directory");
  };
  EXPECT_TRUE(cluster.Run([](const Context&) {}).ok());
  ExpectEachKeyOnce(cluster);
  EXPECT_LE(KeysStarted(cluster), kKeys + kNodes - 1) << "a node is tried once";
}

TEST(SpanWork, AnErrorOfTheWorkEndsTheRun) {
  SpanCluster cluster(1);
  cluster.before_key = [](const Context&, NodeId, int key) {
    return key == kKeysOfPiece + 1 ? Status(Code::kAlreadyExists, "23505", "duplicate") : OkStatus();
  };
  EXPECT_EQ(cluster.Run([](const Context&) {}).sqlstate(), "23505");
  EXPECT_EQ(cluster.finished.count(kKeysOfPiece + 1), 0U);
}

// W36. Node 2 fails while its last grant is valid, as it would with a write still on its way.
Duration TimeAfterLastGrant(PlantedSpanBug planted) {
  SpanCluster cluster(1, planted);
  MonoTime failed_at;
  MonoTime ended_at;
  cluster.before_key = [&](const Context&, NodeId node, int key) {
    if (node != NodeId(2) || key != 10 * kKeysOfPiece - 1) return OkStatus();
    failed_at = cluster.sim.now();
    return AmbiguousError("a write has had no response");
  };
  EXPECT_TRUE(cluster.Run([](const Context&) {}, [&](const Context&) { ended_at = cluster.sim.now(); }).ok());
  return ended_at - failed_at;
}

TEST(SpanWork, ARunOutlastsTheGrantsOfFailedAttempts) {
  EXPECT_GT(TimeAfterLastGrant(PlantedSpanBug::kNone), 7900ms);
  EXPECT_LT(TimeAfterLastGrant(PlantedSpanBug::kSkipsFence), 7900ms);
}

TEST(SpanPieces, ALeaseholderWithTooMuchPassesWorkToItsFollowers) {
  std::vector<SpanPiece> pieces(30, {{{"a", "b"}}, 10, {NodeId(1), NodeId(2), NodeId(3)}});
  pieces.push_back({{{"b", "c"}}, 1, {}});
  const std::vector<NodeId> assigned = AssignPieces(pieces);
  for (const uint64_t node : {1, 2, 3}) EXPECT_EQ(std::ranges::count(assigned, NodeId(node)), 10);
  EXPECT_FALSE(assigned.back());
  const std::vector<SpanPiece> joined = JoinByNode(pieces, 2);
  ASSERT_EQ(joined.size(), 7U);
  EXPECT_EQ(joined.back().nodes.front(), NodeId(3));
  EXPECT_EQ(joined.back().spans.size(), 5U);
}

}  // namespace
}  // namespace orrery::jobs
