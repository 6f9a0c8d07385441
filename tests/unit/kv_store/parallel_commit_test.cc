// Transactions over three ranges, committed in one round while nodes crash, coordinators die and pushers lose patience:
// small enough for hundreds of seeds (ORRERY_COMMIT_SEEDS), and for looking at one of them. docs/design/commits.md.
#include <gtest/gtest.h>

#include <array>
#include <cstdlib>

#include "orrery/kv/client/kv_client.h"
#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

constexpr size_t kClients = 6;
constexpr Duration kWorkTime = 6s;
const std::array<std::string, 3> kRanges = {
    "\x10"
    "a",
    "\x10"
    "m",
    "\x10"
    "x"};

uint64_t SeedCount() {
  const char* count = std::getenv("ORRERY_COMMIT_SEEDS");
  return count ? std::strtoull(count, nullptr, 10) : 5;
}

// By which ways clients commit over several ranges, beside the one in two rounds.
enum class Ways : uint8_t { kParallel, kJoint, kBoth };

// Each client adds one to a number of its own and to one that all share, on each range in one transaction. So the
// numbers of a kind are always equal, and at least as many as were acknowledged.
class Counters {
 public:
  Counters(uint64_t seed, PlantedBug planted, Ways ways)
      : planted_(planted), ways_(ways), cluster_(Options(seed, planted)) {}

  // What was wrong; empty: nothing.
  std::string Run() {
    const Status status = cluster_.Run([this](const Context& context) -> Status {
      RETURN_IF_ERROR(Prepare(context));
      HybridClock clock(context.runtime().clock(), {});
      KvClientOptions options;
      options.routing.node = NodeId(99);
      options.routing.planted = planted_;
      options.parallel_commits = ways_ != Ways::kJoint;
      options.routing.joint_entries = ways_ != Ways::kParallel;
      const auto client = KvClient::Create(
          options, {.runtime = context.runtime(), .clock = clock, .first_range = [this] { return First(); }});
      client->Start(context);
      Status worked = Work(context, client->database());
      if (worked.ok()) worked = Audit(context, client->database());
      client->Stop();
      return worked;
    });
    if (!status.ok() && wrong_.empty()) wrong_ = status.ToString();
    return wrong_;
  }
  uint64_t committed() const { return committed_; }

 private:
  static ClusterOptions Options(uint64_t seed, PlantedBug planted) {
    ClusterOptions options;
    options.seed = seed;
    options.nodes = 3;
    options.replication = 3;
    options.buggify = true;
    options.planted = planted;
    return options;
  }
  std::optional<RangeDescriptor> First() {
    for (const NodeId node : cluster_.nodes()) {
      if (!cluster_.store(node)) continue;
      for (const auto& status : cluster_.store(node)->ListRanges()) {
        if (status.descriptor.start.empty()) return status.descriptor;
      }
    }
    return std::nullopt;
  }
  Status Prepare(const Context& context) {
    for (size_t i = 1; i < kRanges.size(); ++i) {
      BatchRequest split;
      split.requests.push_back(AdminSplitRequest{kRanges[i]});
      // While a replica is added to the range, a split is refused.
      CLUSTER_CHECK(cluster_.Eventually(context, 60s, [&] { return !cluster_.Send(context, split).error; }));
    }
    for (const std::string& range : kRanges) {
      CLUSTER_CHECK(cluster_.Eventually(context, 60s, [&] { return cluster_.OnThreeVoters(range); }));
    }
    return OkStatus();
  }

  static StatusOr<std::vector<int>> Read(const Context& context, Txn& txn, const std::string& name, LockStrength lock) {
    std::vector<int> numbers;
    for (const std::string& range : kRanges) {
      Batch batch;
      batch.Get(range + name, lock);
      RETURN_IF_ERROR(txn.Run(context, batch));
      const auto& value = std::get<GetResponse>(batch.responses[0]).value;
      numbers.push_back(value ? std::atoi(value->c_str()) : 0);
    }
    return numbers;
  }
  void Compare(const std::vector<int>& numbers, const std::string& name) {
    if (numbers[0] == numbers[1] && numbers[1] == numbers[2]) return;
    wrong_ = "half of a transaction: " + name + " is";
    for (const int number : numbers) wrong_ += " " + std::to_string(number);
  }

  Status Add(const Context& context, Txn& txn, const std::string& own, IsolationLevel level) {
    for (const std::string& name : {own, std::string("all")}) {
      ASSIGN_OR_RETURN(const auto numbers, Read(context, txn, name, LockStrength::kExclusive));
      // READ COMMITTED reads the newest of each: if a crash loses the locks in between, others have added meanwhile,
      // and the commit fails.
      if (level != IsolationLevel::kReadCommitted) Compare(numbers, name);
      for (size_t i = 0; i < kRanges.size(); ++i) {
        Batch batch;
        batch.Put(kRanges[i] + name, std::to_string(numbers[i] + 1));
        RETURN_IF_ERROR(txn.Run(context, batch));
      }
    }
    return txn.Commit(context);
  }
  Status Client(const Context& context, Database& database, size_t id) {
    const auto random = context.runtime().random().Fork("client");
    const MonoTime end = context.runtime().clock().MonoNow() + kWorkTime;
    while (context.runtime().clock().MonoNow() < end && wrong_.empty()) {
      const auto level = IsolationLevel(random->Next() % 3);
      const auto txn = database.Begin({.isolation = level});
      const Status status = Add(context, *txn, std::to_string(id), level);
      if (status.ok()) ++acknowledged_[id];
      if (status.ok()) ++committed_;
      if (status.code() == Code::kAmbiguous) ++unknown_[id];
      (void)txn->Rollback(context).ok();
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, Duration(int64_t(random->Next() % 20'000'000))));
    }
    return OkStatus();
  }
  Status Reader(const Context& context, Database& database) {
    const MonoTime end = context.runtime().clock().MonoNow() + kWorkTime;
    while (context.runtime().clock().MonoNow() < end && wrong_.empty()) {
      const auto txn = database.Begin({.isolation = IsolationLevel::kRepeatableRead});
      const auto numbers = Read(context, *txn, "all", LockStrength::kNone);
      if (numbers.ok()) Compare(*numbers, "all");
      (void)txn->Rollback(context).ok();
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 15ms));
    }
    return OkStatus();
  }
  Status Crashes(const Context& context) {
    const auto random = context.runtime().random().Fork("crashes");
    for (int i = 0; i < 3; ++i) {
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));
      const NodeId node(random->Next() % 3 + 1);
      cluster_.Crash(node);
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 300ms));
      cluster_.Start(node);
    }
    return OkStatus();
  }
  Status Work(const Context& context, Database& database) {
    runtime::TaskGroup tasks(context, "work");
    for (size_t id = 0; id < kClients; ++id) {
      tasks.Spawn({.name = "client"}, [this, &database, id](const Context& c) { return Client(c, database, id); });
    }
    tasks.Spawn({.name = "reader"}, [this, &database](const Context& c) { return Reader(c, database); });
    tasks.Spawn({.name = "crashes"}, [this](const Context& c) { return Crashes(c); });
    return tasks.Join();
  }

  Status Audit(const Context& context, Database& database) {
    if (!wrong_.empty()) return OkStatus();
    int sum = 0;
    for (size_t id = 0; id <= kClients && wrong_.empty(); ++id) {
      const std::string name = id == kClients ? "all" : std::to_string(id);
      std::vector<int> numbers;
      RETURN_IF_ERROR(database.RunTxn(context, "audit", [&](Txn& txn) -> Status {
        ASSIGN_OR_RETURN(numbers, Read(context, txn, name, LockStrength::kNone));
        return OkStatus();
      }));
      Compare(numbers, name);
      if (id == kClients) {
        if (numbers[0] != sum)
          wrong_ = "all have added " + std::to_string(sum) + ", and not " + std::to_string(numbers[0]);
        continue;
      }
      sum += numbers[0];
      if (numbers[0] >= acknowledged_[id] && numbers[0] <= acknowledged_[id] + unknown_[id]) continue;
      wrong_ = "client " + name + " was told of " + std::to_string(acknowledged_[id]) + " commits and left " +
               std::to_string(unknown_[id]) + " times in doubt, but there are " + std::to_string(numbers[0]);
    }
    // T22: nothing that dead coordinators held is left.
    const bool free = cluster_.Eventually(context, 120s, [&] {
      for (const NodeId node : cluster_.nodes()) {
        for (const auto& status : cluster_.store(node)->ListRanges()) {
          if (status.stats.lock_count != 0) return false;
        }
      }
      return true;
    });
    if (!free && wrong_.empty()) wrong_ = "locks are left";
    return OkStatus();
  }

  const PlantedBug planted_;
  const Ways ways_;
  Cluster cluster_;
  std::string wrong_;
  std::array<int, kClients> acknowledged_{};
  std::array<int, kClients> unknown_{};
  uint64_t committed_ = 0;
};

class CommitsOverRanges : public ::testing::TestWithParam<Ways> {};
INSTANTIATE_TEST_SUITE_P(Ways, CommitsOverRanges, ::testing::Values(Ways::kParallel, Ways::kJoint, Ways::kBoth));

TEST_P(CommitsOverRanges, AreAllOrNothingWhateverHappens) {
  uint64_t committed = 0;
  for (uint64_t seed = 1; seed <= SeedCount(); ++seed) {
    Counters counters(seed, PlantedBug::kNone, GetParam());
    EXPECT_EQ(counters.Run(), "") << "seed " << seed;
    committed += counters.committed();
  }
  EXPECT_GT(committed, SeedCount() * 20);  // else it proves nothing
  std::printf("%lu commits\n", (unsigned long)committed);
}

struct Bug {
  PlantedBug planted;
  Ways ways;
};
class CommitBugs : public ::testing::TestWithParam<Bug> {};
INSTANTIATE_TEST_SUITE_P(All, CommitBugs,
                         // The others take rarer moments: the exhaustive check of kv_txn finds them.
                         ::testing::Values(Bug{PlantedBug::kPushEndsStaged, Ways::kParallel},
                                           Bug{PlantedBug::kAnswersBeforeAll, Ways::kParallel},
                                           Bug{PlantedBug::kAppliesPartsAlone, Ways::kJoint},
                                           Bug{PlantedBug::kTrustsIndexes, Ways::kJoint}));

TEST_P(CommitBugs, AreFound) {
  constexpr uint64_t kSeedsMax = 60;
  uint64_t seed = 1;
  while (seed <= kSeedsMax && Counters(seed, GetParam().planted, GetParam().ways).Run().empty()) ++seed;
  EXPECT_LE(seed, kSeedsMax);
  std::printf("seed %lu\n", (unsigned long)seed);
}

}  // namespace
}  // namespace orrery::kv
