// A rolling upgrade of whole nodes: the cluster's version waits for the last one of the older release, and keeps that
// out afterwards. What that one would not understand waits, too.
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "orrery/kv/api/counter.h"
#include "orrery/kv/api/keys.h"
#include "orrery/runtime/sim/simulator.h"
#include "orrery/storage/engine/mem_engine.h"
#include "orrery/storage/store_records.h"
#include "simulator/host.h"

namespace orrery::cli {
namespace {

using runtime::Context;

class UpgradeTest : public testing::Test {
 protected:
  struct Machine {
    storage::MemEngineImage disk;
    kv::Database* database = nullptr;  // while it serves, as the next two
    kv::Store* store = nullptr;
    const Context* context = nullptr;
    Status ended;
  };

  // A life of the node: with the release that understands so much.
  void Start(NodeId id, uint32_t understands) {
    sim_.StartNode(id, [this, id, understands](const Context& context) {
      Machine& machine = machines_[id];
      storage::MemEngine engine(machine.disk);
      if (!storage::ReadStoreIdentity(engine)->has_value()) {
        ASSERT_TRUE(PrepareStore(engine, id, kNodes, {1'700'000'000'000'000'000, 0}, kv::kFirstClusterVersion).ok());
      }
      HostOptions options{.node = id, .nodes = kNodes, .store = {}, .understands = understands};
      options.store.joint_entries = true;
      const auto on_ready = [&](kv::Database& database, kv::Store& store) {
        machine.database = &database;
        machine.store = &store;
        machine.context = &context;
      };
      machine.ended = HostNode(context, engine, options,
                               {.on_ready = on_ready, .on_stop = [&] { machine.database = nullptr; }, .log = {}});
      machine.disk = engine.CrashImage({storage::CrashPolicy::Unsynced::kKept, 0});
    });
  }
  void StartAll(uint32_t understood_by_last) {
    for (uint64_t n = 1; n < kNodes; ++n) Start(NodeId(n), kv::kNewestClusterVersion);
    Start(NodeId(kNodes), understood_by_last);
  }
  bool Eventually(const Context& context, Duration limit, const std::function<bool()>& condition) {
    const MonoTime end = context.runtime().clock().MonoNow() + limit;
    while (!condition()) {
      if (context.runtime().clock().MonoNow() > end || !context.runtime().scheduler().SleepFor(context, 100ms).ok())
        return false;
    }
    return true;
  }
  // On the node, as one of its clients.
  Status RunOn(NodeId id, const std::function<Status(const Context&, kv::Database&)>& body) {
    Status result;
    Machine& machine = machines_[id];
    auto task = sim_.NodeRuntime(id).scheduler().Spawn(*machine.context, {.name = "client"},
                                                       [&](const Context& c) { result = body(c, *machine.database); });
    task->Join();
    return result;
  }
  // Makes the key the start of a range.
  Status SplitAt(const std::string& key) {
    for (auto& [id, machine] : machines_) {
      for (const kv::RangeStatus& range : machine.store->ListRanges()) {
        if (!range.descriptor.ContainsKey(key) || !(range.lease_valid_here || range.lease_rests_here)) continue;
        kv::BatchRequest split;
        split.header.range = range.descriptor.range;
        split.requests.emplace_back(kv::AdminSplitRequest{key});
        return RunOn(id, [&split, &store = *machine.store](const Context& context, kv::Database&) {
          const kv::BatchResponse response = store.Send(context, split);
          return response.error ? kv::ToStatus(*response.error) : OkStatus();
        });
      }
    }
    return UnavailableError("nobody leads the range of the key");
  }
  uint64_t CommitsTogether() {
    uint64_t sum = 0;
    for (const auto& [id, machine] : machines_) {
      if (machine.database) sum += machine.store->GetMetrics().commits_together;
    }
    return sum;
  }
  // As the store of the node remembers it once that has stopped.
  uint32_t RememberedBy(NodeId id) { return *storage::ReadClusterVersion(storage::MemEngine(machines_[id].disk)); }

  static constexpr uint64_t kNodes = 3;
  runtime::Simulator sim_{11, {.buggify = false}};
  std::map<NodeId, Machine> machines_;
};

TEST_F(UpgradeTest, TheVersionWaitsForTheLastNode) {
  const NodeId last(kNodes);
  const Status status = sim_.Run([&](const Context& context) -> Status {
    const auto all_serve = [&] {
      return std::all_of(machines_.begin(), machines_.end(),
                         [](const auto& m) { return m.second.database != nullptr; });
    };
    StartAll(kv::kFirstClusterVersion);
    EXPECT_TRUE(Eventually(context, 60s, all_serve));
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 30s));
    for (uint64_t n = 1; n <= kNodes; ++n) sim_.StopNode(NodeId(n));
    for (uint64_t n = 1; n <= kNodes; ++n) EXPECT_LE(RememberedBy(NodeId(n)), kv::kFirstClusterVersion) << n;

    StartAll(kv::kNewestClusterVersion);
    EXPECT_TRUE(Eventually(context, 60s, all_serve));
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 30s));
    sim_.StopNode(last);
    EXPECT_EQ(RememberedBy(last), kv::kNewestClusterVersion);

    Start(last, kv::kFirstClusterVersion);
    EXPECT_TRUE(Eventually(context, 60s, [&] { return !machines_[last].ended.ok(); }));
    EXPECT_EQ(machines_[last].ended.message(), "the store in /store: the cluster is at version " +
                                                   std::to_string(kv::kNewestClusterVersion) +
                                                   ", this dbserver understands versions up to 1");
    for (uint64_t n = 1; n <= kNodes; ++n) sim_.StopNode(NodeId(n));
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// Joint entries name their siblings, which an older release cannot read: it would stop.
TEST_F(UpgradeTest, RangesCommitTogetherOnceAllNodesUnderstandIt) {
  const NodeId last(kNodes);
  const std::string left = kv::TablePrefix(DescriptorId(1002)) + "a";
  const std::string right = kv::TablePrefix(DescriptorId(1002)) + "b";
  const auto commit = [&](const Context& context, kv::Database& database) {
    return database.RunTxn(context, "both", [&](kv::Txn& txn) -> Status {
      for (const std::string& key : {left, right}) {  // as UPDATE does: under a lock, which lets the write wait
        kv::Batch read;
        read.Get(key, kv::LockStrength::kExclusive);
        RETURN_IF_ERROR(txn.Run(context, read));
        kv::Batch write;
        write.Put(key, "x");
        RETURN_IF_ERROR(txn.Run(context, write));
      }
      return OkStatus();
    });
  };
  const Status status = sim_.Run([&](const Context& context) -> Status {
    const auto all_serve = [&] {
      return std::all_of(machines_.begin(), machines_.end(),
                         [](const auto& m) { return m.second.database != nullptr; });
    };
    StartAll(uint32_t(kv::Feature::kJointEntries) - 1);
    EXPECT_TRUE(Eventually(context, 60s, all_serve));
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 30s));
    EXPECT_TRUE(Eventually(context, 20s, [&] { return SplitAt(right).ok(); }));
    for (int i = 0; i < 20; ++i) RETURN_IF_ERROR(RunOn(NodeId(1), commit));
    EXPECT_EQ(CommitsTogether(), 0u);
    EXPECT_NE(machines_[last].database, nullptr);

    sim_.StopNode(last);
    Start(last, kv::kNewestClusterVersion);
    EXPECT_TRUE(Eventually(context, 120s,
                           [&] { return all_serve() && RunOn(NodeId(1), commit).ok() && CommitsTogether() > 0; }));
    for (uint64_t n = 1; n <= kNodes; ++n) sim_.StopNode(NodeId(n));
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

}  // namespace
}  // namespace orrery::cli
