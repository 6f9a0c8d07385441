// Collection of old versions (I18, T25).
#include <gtest/gtest.h>

#include "orrery/storage/mvcc.h"
#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

std::string Key(int i) { return "\x10k" + std::to_string(1000 + i); }

// In the range of the key, at its leaseholder.
int64_t VersionCount(Cluster& cluster, const std::string& key) {
  for (const auto& range : cluster.store(cluster.LeaseholderOf(key))->ListRanges()) {
    if (range.descriptor.ContainsKey(key)) return range.stats.version_count;
  }
  return 0;
}

// In any range, at its leaseholder.
bool HasOldVersions(Cluster& cluster) {
  for (uint64_t n = 1; n <= 3; ++n) {
    for (const auto& range : cluster.store(NodeId(n))->ListRanges()) {
      if (range.stats.version_count > range.stats.live_count) return true;
    }
  }
  return false;
}

uint64_t Walks(Cluster& cluster) {
  uint64_t walks = 0;
  for (uint64_t n = 1; n <= 3; ++n) walks += cluster.store(NodeId(n))->GetMetrics().garbage_walks;
  return walks;
}

// In one round, though one command does not hold all of it: the rest is not left for the next.
TEST(Garbage, GoesWithinOneIntervalHoweverMuchItIs) {
  constexpr int kKeys = 1100;
  Cluster cluster({.nodes = 3, .gc_interval = 10min, .gc_ttl = 5min, .replication = 3});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    for (int round = 0; round < 3; ++round) {
      for (int i = 0; i < kKeys; ++i) RETURN_IF_ERROR(cluster.Put(context, Key(i), std::to_string(round)));
    }
    CLUSTER_CHECK(VersionCount(cluster, Key(0)) == 3 * kKeys);
    CLUSTER_CHECK(cluster.Eventually(context, 12min, [&] { return VersionCount(cluster, Key(0)) == kKeys; }));
    for (int i = 0; i < kKeys; i += 100) {
      ASSIGN_OR_RETURN(const auto value, cluster.Get(context, Key(i)));
      CLUSTER_CHECK(value == "2");
    }
    return cluster.CheckReplicasAgree(context);
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// Walks over what is not garbage yet become rare, and a range without old versions costs none.
TEST(Garbage, IsLookedForWhereItMayBe) {
  Cluster cluster({.nodes = 3, .gc_interval = 1s, .gc_ttl = 1min, .replication = 3});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    for (int i = 0; i < 200; ++i) RETURN_IF_ERROR(cluster.Put(context, Key(i % 100), "v"));
    CLUSTER_CHECK(cluster.Eventually(context, 130s, [&] { return VersionCount(cluster, Key(0)) == 100; }));
    CLUSTER_CHECK(cluster.Eventually(context, 130s, [&] { return !HasOldVersions(cluster); }));
    const uint64_t walks = Walks(cluster);
    CLUSTER_CHECK(walks >= 2 && walks <= 20);  // in more than 60 rounds
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 3min));  // virtual: so many rounds go by without a walk
    CLUSTER_CHECK(Walks(cluster) == walks);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// As long as a backup needs them, and as long as nobody can say whether one does.
TEST(Garbage, StaysWhileItIsProtected) {
  StatusOr<Timestamp> needed = UnavailableError("range 1 is away");
  ClusterOptions options{.gc_interval = 1min, .gc_ttl = 1min};
  options.protected_since = [&](const Context&) { return needed; };
  Cluster cluster(options);
  const Status status = cluster.Run([&](const Context& context) -> Status {
    for (int i = 0; i < 3; ++i) RETURN_IF_ERROR(cluster.Put(context, Key(0), std::to_string(i)));
    auto& scheduler = context.runtime().scheduler();
    RETURN_IF_ERROR(scheduler.SleepFor(context, 10min));
    CLUSTER_CHECK(VersionCount(cluster, Key(0)) == 3);
    needed = Timestamp{1, 0};
    RETURN_IF_ERROR(scheduler.SleepFor(context, 10min));
    CLUSTER_CHECK(VersionCount(cluster, Key(0)) == 3);
    needed = Timestamp::Max();
    CLUSTER_CHECK(cluster.Eventually(context, 10min, [&] { return VersionCount(cluster, Key(0)) == 1; }));
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// It is looked for before the request is sent: the range may have split since.
TEST(Garbage, OfAnotherRangeIsRefused) {
  Cluster cluster({.gc_interval = 60min, .gc_ttl = 1min});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    for (int i = 0; i < 6; ++i) RETURN_IF_ERROR(cluster.Put(context, Key(i % 2), std::to_string(i)));
    BatchRequest collect;
    GcRequest gc;
    for (int i = 0; i < 2; ++i) gc.keys.push_back({Key(i), Timestamp{1, 0}});
    collect.requests.push_back(gc);
    CLUSTER_CHECK(!cluster.Send(context, collect).error);
    BatchRequest split;
    split.requests.push_back(AdminSplitRequest{Key(1)});
    CLUSTER_CHECK(!cluster.Send(context, split).error);
    const BatchResponse refused = cluster.Send(context, collect);
    CLUSTER_CHECK(refused.error && std::holds_alternative<RangeKeyMismatchError>(refused.error->detail));
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Garbage, AReadOfWhatWasCollectedIsRefused) {
  Cluster cluster({.gc_interval = 1min, .gc_ttl = 1min});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, Key(0), "old"));
    Transaction reader = cluster.NewTxn(Key(0), 1);
    reader.uncertainty_limit = reader.read_ts;  // what comes now is not for it
    RETURN_IF_ERROR(cluster.Put(context, Key(0), "new"));
    const auto read = [&] {
      BatchRequest batch;
      batch.header.txn = reader;
      batch.requests.push_back(GetRequest{Key(0)});
      return cluster.Send(context, batch);
    };
    const BatchResponse before = read();
    CLUSTER_CHECK(!before.error);
    CLUSTER_CHECK(std::get<GetResponse>(before.responses[0]).value == "old");
    CLUSTER_CHECK(cluster.Eventually(context, 3min, [&] { return VersionCount(cluster, Key(0)) == 1; }));
    const BatchResponse after = read();
    CLUSTER_CHECK(after.error && ToStatus(*after.error).sqlstate() == "72000");
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// A key's garbage may be larger than any command.
TEST(Garbage, OfAHotKeyGoesInBoundedCommands) {
  ClusterOptions options{.gc_interval = 1min, .gc_ttl = 1min};
  options.adjust = [](StoreOptions& store, StoreDeps&) { store.command_bytes_max = 2 * storage::kGarbageBytesMax; };
  Cluster cluster(options);
  const Status status = cluster.Run([&](const Context& context) -> Status {
    const std::string padding(4000, 'k');
    for (int i = 0; i < 600; ++i) RETURN_IF_ERROR(cluster.Put(context, Key(i % 2) + padding, std::to_string(i)));
    CLUSTER_CHECK(!cluster.Send(context, {.requests = {DeleteRequest{Key(0) + padding}}}).error);
    CLUSTER_CHECK(cluster.Eventually(context, 150s, [&] { return VersionCount(cluster, Key(0)) == 1; }));
    CLUSTER_CHECK(*cluster.Get(context, Key(0) + padding) == std::nullopt);
    CLUSTER_CHECK(*cluster.Get(context, Key(1) + padding) == "599");
    CLUSTER_CHECK(cluster.store(NodeId(1))->GetMetrics().garbage_failures == 0);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Garbage, ThatCannotBeCollectedIsReportedWorstFirst) {
  std::vector<RangeId> failed;
  ClusterOptions options{.gc_interval = 3min, .gc_ttl = 1min};
  options.adjust = [&](StoreOptions& store, StoreDeps& deps) {
    store.command_bytes_max = 10'000;
    deps.on_gc_failure = [&](RangeId range, const Status&) { failed.push_back(range); };
  };
  Cluster cluster(options);
  const Status status = cluster.Run([&](const Context& context) -> Status {
    CLUSTER_CHECK(!cluster.Send(context, {.requests = {AdminSplitRequest{Key(1)}}}).error);
    for (int i = 0; i < 50; ++i)
      RETURN_IF_ERROR(cluster.Put(context, Key(i < 5 ? 0 : 1) + std::string(4000, 'k'), "v"));
    const auto metrics = [&] { return cluster.store(NodeId(1))->GetMetrics(); };
    CLUSTER_CHECK(cluster.Eventually(context, 10min, [&] { return metrics().garbage_overdue_seconds > 200; }));
    CLUSTER_CHECK(metrics().garbage_failures >= 2 && metrics().garbage_bytes > 0);
    CLUSTER_CHECK(failed.size() >= 2 && failed[0] > failed[1]);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

}  // namespace
}  // namespace orrery::kv
