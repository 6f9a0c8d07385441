// For how many round trips a client waits at its COMMIT, by the number of ranges that its transaction has written to:
// in virtual time, on a network where a message takes ten milliseconds and everything else next to nothing.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "simulator/cluster.h"

namespace orrery::cli {
namespace {

using runtime::Context;

constexpr Duration kOneWay = 10ms;
// To a leaseholder, from there to a majority, and both ways back: all that a commit needs whose range is led elsewhere.
constexpr int64_t kMessagesOfOneRound = 4;
constexpr uint64_t kRanges = 20;
constexpr int kTries = 5;

enum class Lock : uint8_t { kOfWrites, kAlsoForShare };

class Rounds {
 public:
  explicit Rounds(bool parallel_commits) : cluster_(Options(parallel_commits), report_) {}

  // The messages, one after the other, that the client of node 1 waits for: the least of some tries, for each count.
  std::vector<int64_t> Measure(const std::vector<uint64_t>& counts, Lock lock = Lock::kOfWrites) {
    std::vector<int64_t> out;
    const Status run = cluster_.sim().Run([&](const Context& context) -> Status {
      for (const NodeId node : cluster_.nodes()) cluster_.Start(node);
      while (!cluster_.LeaseholderOf(Key(0))) RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 100ms));
      return cluster_.RunOn(NodeId(1), "client", [&](ClientEnv& env) -> Status {
        for (uint64_t range = 1; range < kRanges; ++range) RETURN_IF_ERROR(env.database.Split(env.context, Key(range)));
        for (const uint64_t count : counts) {
          int64_t least = INT64_MAX;
          for (int i = 0; i < kTries; ++i) {
            ASSIGN_OR_RETURN(const int64_t time, Commit(env, count, lock));
            least = std::min(least, time);
          }
          out.push_back((least + kOneWay.count() / 2) / kOneWay.count());
        }
        return OkStatus();
      });
    });
    EXPECT_TRUE(run.ok()) << run.ToString();
    return out;
  }

 private:
  static SimClusterOptions Options(bool parallel_commits) {
    SimClusterOptions options;
    options.clients_per_node = 0;
    options.stack = NodeStack::kKv;
    options.parallel_commits = parallel_commits;
    options.simulator.buggify = false;
    options.simulator.link = {.delay_min = kOneWay, .delay_max = kOneWay};
    options.simulator.disk_delay_max = 1us;
    return options;
  }
  static std::string Key(uint64_t range) { return kv::TablePrefix(DescriptorId(1002)) + char('a' + range); }

  StatusOr<int64_t> Commit(ClientEnv& env, uint64_t ranges, Lock lock) {
    auto txn = env.database.Begin({});
    for (uint64_t range = 0; range < ranges; ++range) {  // as UPDATE does: under a lock, which lets the write wait
      kv::Batch read;
      read.Get(Key(range), kv::LockStrength::kExclusive);
      if (lock == Lock::kAlsoForShare && range == 0) {
        read.Get(Key(range) + "shared", kv::LockStrength::kShared, kv::LockDurability::kReplicated);
      }
      RETURN_IF_ERROR(txn->Run(env.context, read));
      kv::Batch write;
      write.Put(Key(range), "x");
      RETURN_IF_ERROR(txn->Run(env.context, write));
    }
    const int64_t begin = cluster_.Now();
    RETURN_IF_ERROR(txn->Commit(env.context));
    return cluster_.Now() - begin;
  }

  RunReport report_;
  SimCluster cluster_;
};

TEST(RoundsTest, ACommitWaitsForOneWhateverTheNumberOfRanges) {
  for (const int64_t messages : Rounds(true).Measure({1, 2, 5, kRanges})) EXPECT_LE(messages, kMessagesOfOneRound);
}

TEST(RoundsTest, ALockThatHadToLeaveEarlierChangesNothing) {
  const auto messages = Rounds(true).Measure({1, 2, kRanges}, Lock::kAlsoForShare);
  for (const int64_t count : messages) EXPECT_LE(count, kMessagesOfOneRound);
}

// The measure sees a second round.
TEST(RoundsTest, IntentsAndThenTheRecordTakeTwo) {
  const auto messages = Rounds(false).Measure({1, 2});
  ASSERT_EQ(messages.size(), 2u);
  EXPECT_LE(messages[0], kMessagesOfOneRound);
  EXPECT_GE(messages[1], messages[0] + 2);
}

}  // namespace
}  // namespace orrery::cli
