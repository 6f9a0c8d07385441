// What operators are told of without asking: nodes that fall silent, statements that were refused memory.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "orrery/monitoring/shortage_news.h"
#include "server/health/silence_news.h"

namespace orrery::server {
namespace {

struct FixedClock final : runtime::Clock {
  MonoTime MonoNow() const override { return {}; }
  int64_t WallNowNs() const override { return 0; }
};

// The events' names and what a tag says of each, "|" behind each.
struct Keeper final : observability::EventKeeper {
  explicit Keeper(std::string_view tag) : tag_(tag) {}
  void Keep(observability::LogLevel, int64_t, std::string_view event,
            const std::vector<observability::LogTag>& tags) override {
    kept += event;
    for (const auto& tag : tags) {
      if (tag.key == tag_) kept += " " + tag.value;
    }
    kept += "|";
  }
  std::string Take() { return std::exchange(kept, ""); }
  const std::string tag_;
  std::string kept;
};

class NewsTest : public ::testing::Test {
 protected:
  FixedClock clock_;
  std::unique_ptr<observability::LogSink> sink_ =
      observability::NewCallbackSink([](observability::LogLevel, std::string_view) {});
  observability::Logger log_{clock_, *sink_, observability::LogFormat::kText, observability::LogLevel::kInfo};
};

kv::NodeState Node(uint64_t id, bool live, Duration silent_for = 4s) {
  kv::NodeState node;
  node.descriptor.node = NodeId(id);
  node.descriptor.rpc_address = "address" + std::to_string(id);
  node.live = live;
  node.silent_for = live ? Duration(0) : silent_for;
  return node;
}

TEST_F(NewsTest, ANodeFallsSilentAndComesBack) {
  Keeper keeper("other");
  log_.KeepEventsIn(&keeper);
  SilenceNews news(log_);
  news.Look({Node(1, true), Node(2, true)});
  EXPECT_EQ(keeper.Take(), "");
  news.Look({Node(1, true), Node(2, false)});
  news.Look({Node(1, true), Node(2, false, 5s)});
  EXPECT_EQ(keeper.Take(), "a node is silent 2|");
  EXPECT_TRUE(news.IsSilent(NodeId(2)));
  news.Look({Node(1, true), Node(2, true)});
  EXPECT_EQ(keeper.Take(), "a silent node is back 2|");
  EXPECT_FALSE(news.IsSilent(NodeId(2)));
  log_.KeepEventsIn(nullptr);
}

TEST_F(NewsTest, OneThatWasNeverHeardIsWaitedForAtFirst) {
  Keeper keeper("since");
  log_.KeepEventsIn(&keeper);
  SilenceNews news(log_);
  const auto look = [&] { news.Look({Node(1, true), Node(2, false, Duration::max())}); };
  look();
  EXPECT_EQ(keeper.Take(), "");
  for (int i = 0; i < 10; ++i) look();
  EXPECT_EQ(keeper.Take(), "a node is silent this node's start|");
  log_.KeepEventsIn(nullptr);
}

TEST_F(NewsTest, WhoIsExpectedToBeSilent) {
  Keeper keeper("other");
  log_.KeepEventsIn(&keeper);
  SilenceNews news(log_);
  kv::NodeState retired = Node(2, false);
  retired.retired = true;
  kv::NodeState stopped = Node(3, false);
  stopped.load.draining = 1;
  const kv::NodeState former = Node(4, false);  // its store was lost; node 5 is its successor
  kv::NodeState successor = Node(5, true);
  successor.descriptor.rpc_address = former.descriptor.rpc_address;
  news.Look({Node(1, true), retired, stopped, former, successor});
  EXPECT_EQ(keeper.Take(), "");
  stopped.silent_for = SilenceNews::kRestartMax + 1s;
  news.Look({Node(1, true), retired, stopped, former, successor});
  EXPECT_EQ(keeper.Take(), "a node is silent 3|");
  successor.live = false;
  news.Look({Node(1, true), retired, stopped, former, successor});
  EXPECT_EQ(keeper.Take(), "a node is silent 5|");
  news.Look({Node(1, true)});  // it has left the cluster
  EXPECT_FALSE(news.IsSilent(NodeId(3)));
  log_.KeepEventsIn(nullptr);
}

TEST_F(NewsTest, RefusedMemoryIsToldUntilThereIsCalm) {
  observability::Registry metrics;
  observability::Health health(clock_, log_, metrics);
  sql::MemoryPool pool(64 << 20);
  monitoring::ShortageNews news(pool, health);
  const auto refuse = [&] { EXPECT_FALSE(pool.TryTake(65 << 20, sql::MemoryPool::Taker::kSmall)); };
  MonoTime now;
  const auto look_after = [&](Duration pause) { news.Look(now = now + pause, {.count = 1, .count_max = 2}); };
  look_after(1s);
  EXPECT_TRUE(health.Conditions().empty());
  refuse();
  refuse();
  look_after(1s);
  ASSERT_EQ(health.Conditions().size(), 1);
  EXPECT_EQ(health.Conditions()[0].name, "memory");
  EXPECT_NE(health.Conditions()[0].reason.find("2 times; all statements together use 0 of 64 MiB"), std::string::npos)
      << health.Conditions()[0].reason;
  look_after(monitoring::ShortageNews::kCalm - 1s);
  refuse();
  look_after(1s);
  look_after(monitoring::ShortageNews::kCalm - 1s);
  EXPECT_EQ(health.Conditions().size(), 1);
  look_after(1s);
  EXPECT_TRUE(health.Conditions().empty());
}

TEST_F(NewsTest, ConnectionsThatAreUsedUpAreTold) {
  observability::Registry metrics;
  observability::Health health(clock_, log_, metrics);
  const sql::MemoryPool pool;
  monitoring::ShortageNews news(pool, health);
  news.Look(MonoTime(), {.count = 9, .count_max = 10});
  EXPECT_TRUE(health.Conditions().empty());
  news.Look(MonoTime() + 1s, {.count = 10, .count_max = 10});
  ASSERT_EQ(health.Conditions().size(), 1);
  EXPECT_EQ(health.Conditions()[0].name, "connections");
  news.Look(MonoTime() + monitoring::ShortageNews::kCalm, {.count = 1, .count_max = 10});
  EXPECT_EQ(health.Conditions().size(), 1);
  news.Look(MonoTime() + monitoring::ShortageNews::kCalm + 1s, {.count = 1, .count_max = 10});
  EXPECT_TRUE(health.Conditions().empty());
  // Somebody was sent away between two looks.
  news.Look(MonoTime() + monitoring::ShortageNews::kCalm + 2s, {.count = 9, .count_max = 10, .refusals = 1});
  EXPECT_EQ(health.Conditions().size(), 1);
  news.Look(MonoTime() + 2 * monitoring::ShortageNews::kCalm + 2s, {.count = 9, .count_max = 10, .refusals = 1});
  EXPECT_TRUE(health.Conditions().empty());
}

}  // namespace
}  // namespace orrery::server
