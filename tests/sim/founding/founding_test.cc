// Nodes that make their cluster by themselves make exactly one: whenever they start, whichever crashes, whoever comes
// back with an empty disk.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>
#include <string>

#include "orrery/observability/log.h"
#include "orrery/runtime/sim/simulator.h"
#include "orrery/storage/engine/mem_engine.h"
#include "orrery/storage/store_records.h"
#include "server/identity.h"

namespace orrery::server {
namespace {

using runtime::Context;
using runtime::Method;
using runtime::Simulator;

constexpr uint64_t kNodes = 3;

// Nodes that do nothing but find their identity. One with a cluster lets others join while a majority of it runs.
class Founding {
 public:
  explicit Founding(uint64_t seed) : sim_(seed, {.buggify = false}) {
    for (uint64_t n = 1; n <= kNodes; ++n) {
      sim_.OnFence(NodeId(n), [this, n](runtime::Random& random) {
        Machine& machine = machines_[NodeId(n)];
        if (machine.engine == nullptr) return;
        machine.disk = machine.engine->CrashImage({storage::CrashPolicy::Unsynced(random.Below(3)), random.Next()});
        machine.engine->FailWritesWith(UnavailableError("the node has crashed"));
        machine.engine = nullptr;
      });
    }
  }

  Simulator& sim() { return sim_; }
  const std::set<std::string>& clusters() const { return clusters_; }

  void Start(NodeId id, std::vector<std::string> join = {}) {
    if (join.empty()) join = AllAddresses();
    sim_.StartNode(id, [this, id, join](const Context& context) { Live(context, id, join); });
  }
  // The node that starts under this id does as if `dbctl init` came to it; nobody makes a cluster by itself.
  void InitAt(NodeId id) { init_at_ = id; }
  NodeId NumberOf(NodeId id) const { return machines_.at(id).number; }
  void Wipe(NodeId id) {
    sim_.WipeDisk(id);
    machines_[id].disk = {};
  }
  bool HasCluster(NodeId id) const {
    const auto machine = machines_.find(id);
    return machine != machines_.end() && sim_.IsRunning(id) && !machine->second.cluster.empty();
  }
  bool AllHaveOne() const {
    for (uint64_t n = 1; n <= kNodes; ++n) {
      if (!HasCluster(NodeId(n))) return false;
    }
    return true;
  }
  static std::vector<std::string> AllAddresses() {
    std::vector<std::string> addresses;
    for (uint64_t n = 1; n <= kNodes; ++n) addresses.push_back(Simulator::RpcAddress(NodeId(n)));
    return addresses;
  }

 private:
  struct Machine {
    storage::MemEngineImage disk;
    storage::MemEngine* engine = nullptr;  // while it runs
    std::string cluster;                   // likewise
    NodeId number;                         // in that cluster
  };

  StatusOr<std::string> HandleJoin(const std::string& cluster) {
    uint64_t members = 0;
    for (uint64_t n = 1; n <= kNodes; ++n) members += HasCluster(NodeId(n)) && machines_[NodeId(n)].cluster == cluster;
    if (members * 2 <= kNodes) return UnavailableError("no majority");
    JoinResponse response;
    response.cluster_id = cluster;
    response.node = NodeId(++last_node_);
    response.store = StoreId(last_node_);
    return wire::Encode(response);
  }

  void Live(const Context& context, NodeId id, const std::vector<std::string>& join) {
    Machine& machine = machines_[id];
    machine.cluster.clear();
    storage::MemEngine engine(machine.disk);
    machine.engine = &engine;
    runtime::Runtime& runtime = context.runtime();
    const auto sink = observability::NewCallbackSink([](observability::LogLevel, std::string_view) {});
    observability::Logger log(runtime.clock(), *sink, observability::LogFormat::kText, observability::LogLevel::kOff);
    ASSERT_TRUE(runtime.file_system().CreateFolder("/store").ok());
    IdentityOptions options{.join = join, .folder = "/store", .auto_init = !init_at_};
    options.self.rpc_address = Simulator::RpcAddress(id);
    options.self.started_at_ns = runtime.clock().WallNowNs();
    IdentityKeeper identity(runtime, engine, log, options);
    Serve(runtime, identity, machine);
    const Status loaded = identity.Load();
    EXPECT_TRUE(loaded.ok() || context.cancelled()) << "node " << ToString(id) << ": " << loaded.ToString();
    if (loaded.ok() && runtime.transport().Start(context, options.self.rpc_address).ok()) {
      if (id == init_at_) {
        EXPECT_TRUE(identity.HandleBootstrap(context, wire::Encode(BootstrapRequest())).ok());
      }
      if (const auto found = identity.Await(context); found.ok()) {
        machine.number = found->node;
        machine.cluster = found->cluster_id;
        clusters_.insert(found->cluster_id);
        (void)identity.FinishPlan(context).ok();
        (void)runtime.scheduler().SleepUntil(context, MonoTime::Infinite()).ok();
      }
    }
    runtime.transport().Stop();
    if (machine.engine == nullptr) return;  // it has crashed
    machine.disk = engine.CrashImage({storage::CrashPolicy::Unsynced::kKept, 0});
    machine.engine = nullptr;
  }

  void Serve(runtime::Runtime& runtime, IdentityKeeper& identity, Machine& machine) {
    runtime.transport().Serve(Method::kBootstrap, [&identity](const Context& c, NodeId, std::string_view bytes) {
      return identity.HandleBootstrap(c, bytes);
    });
    runtime.transport().Serve(Method::kJoin, [this, &machine](const Context&, NodeId, std::string_view) {
      return machine.cluster.empty() ? StatusOr<std::string>(UnavailableError("no cluster yet"))
                                     : HandleJoin(machine.cluster);
    });
  }

  Simulator sim_;
  std::map<NodeId, Machine> machines_;
  std::set<std::string> clusters_;
  uint64_t last_node_ = kNodes;
  NodeId init_at_;
};

Status Sleep(const Context& context, uint64_t ms) {
  return context.runtime().scheduler().SleepFor(context, std::chrono::milliseconds(ms));
}

Status WaitUntil(const Context& context, const std::function<bool()>& condition, const char* what) {
  for (int i = 0; i < 3000; ++i) {
    if (condition()) return OkStatus();
    RETURN_IF_ERROR(Sleep(context, 100));
  }
  return InternalError(std::string("not within five minutes: ") + what);
}

Status StartInSomeOrder(Founding& founding, const Context& context) {
  const uint64_t first = founding.sim().random().Below(kNodes);
  for (uint64_t n = 0; n < kNodes; ++n) {
    const NodeId id((first + n) % kNodes + 1);
    if (!founding.sim().IsRunning(id)) founding.Start(id);
    RETURN_IF_ERROR(Sleep(context, founding.sim().random().Below(1500)));
  }
  return OkStatus();
}

class FoundingTest : public testing::TestWithParam<uint64_t> {};

TEST_P(FoundingTest, MakesOneClusterThroughCrashesAndLostDisks) {
  Founding founding(GetParam());
  Simulator& sim = founding.sim();
  const Status status = sim.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(StartInSomeOrder(founding, context));
    for (int crash = 0; crash < 3; ++crash) {
      const NodeId victim(sim.random().Below(kNodes) + 1);
      sim.CrashNode(victim);
      RETURN_IF_ERROR(Sleep(context, sim.random().Below(800)));
      founding.Start(victim);
      RETURN_IF_ERROR(Sleep(context, sim.random().Below(800)));
    }
    RETURN_IF_ERROR(WaitUntil(
        context, [&] { return founding.AllHaveOne(); }, "all nodes have a cluster"));

    // All go down; the one whose disk is lost is up first, and alone for a while.
    const NodeId lost(sim.random().Below(kNodes) + 1);
    for (uint64_t n = 1; n <= kNodes; ++n) sim.CrashNode(NodeId(n));
    founding.Wipe(lost);
    founding.Start(lost);
    RETURN_IF_ERROR(Sleep(context, 5000));
    EXPECT_FALSE(founding.HasCluster(lost)) << "it made one alone";
    RETURN_IF_ERROR(StartInSomeOrder(founding, context));
    return WaitUntil(
        context, [&] { return founding.AllHaveOne(); }, "the node without a disk is back");
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
  EXPECT_EQ(founding.clusters().size(), 1U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, FoundingTest, testing::Range<uint64_t>(1, 201));

TEST(FoundingOrderTest, NumbersFollowTheListWhoeverIsUpFirst) {
  Founding founding(9);
  founding.InitAt(NodeId(1));
  const Status status = founding.sim().Run([&](const Context& context) -> Status {
    for (const uint64_t n : {3, 1, 2}) {
      founding.Start(NodeId(n));
      RETURN_IF_ERROR(Sleep(context, 1200));
    }
    return WaitUntil(
        context, [&] { return founding.AllHaveOne(); }, "all nodes have a cluster");
  });
  ASSERT_TRUE(status.ok()) << status.ToString();
  for (uint64_t n = 1; n <= kNodes; ++n) EXPECT_EQ(founding.NumberOf(NodeId(n)), NodeId(n));
}

// Two ways to be told wrong: no cluster is better than two.
TEST(FoundingMistakesTest, ListsThatDifferMakeNoCluster) {
  Founding founding(7);
  const Status status = founding.sim().Run([&](const Context& context) -> Status {
    const auto all = Founding::AllAddresses();
    founding.Start(NodeId(1), {all[0], all[1]});
    founding.Start(NodeId(2), {all[1], all[2]});
    founding.Start(NodeId(3), {all[2], all[0]});
    return Sleep(context, 20'000);
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
  EXPECT_TRUE(founding.clusters().empty());
}

TEST(FoundingMistakesTest, AnAddressTwiceIsNotTwoNodes) {
  Founding founding(8);
  const Status status = founding.sim().Run([&](const Context& context) -> Status {
    const std::string first = Founding::AllAddresses()[0];
    founding.Start(NodeId(1), {first, first});
    return Sleep(context, 20'000);
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
  EXPECT_TRUE(founding.clusters().empty());
}

}  // namespace
}  // namespace orrery::server
