// What waits for the follower that a majority does not need, and for how long (docs/design/replica.md).
#include "kv/store/spare_appends.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>

#include "orrery/raft/raw_node.h"
#include "orrery/runtime/scheduler.h"
#include "orrery/runtime/sim/simulator.h"

namespace orrery::kv {
namespace {

const NodeId kNeeded(2);
const NodeId kSpare(3);

RaftEnvelope SpareAppend(uint64_t range, uint64_t before, size_t count) {
  RaftEnvelope envelope;
  envelope.range = RangeId(range);
  envelope.enough = kNeeded;
  envelope.message.term = RaftTerm(7);
  envelope.message.index = RaftIndex(before);
  envelope.message.commit = RaftIndex(before);
  for (size_t i = 1; i <= count; ++i) {
    raft::Entry entry;
    entry.term = RaftTerm(7);
    entry.index = RaftIndex(before + i);
    envelope.message.entries.push_back(std::move(entry));
  }
  return envelope;
}

RaftMessageBatch SpareBatch(RaftEnvelope envelope) {
  RaftMessageBatch batch;
  batch.messages.push_back(std::move(envelope));
  return batch;
}

struct SpareWorld {
  explicit SpareWorld(Duration wait = 10ms)
      : appends(wait, [this](NodeId, RaftMessageBatch batch) { sent.push_back(std::move(batch.messages)); }) {}

  std::vector<std::vector<RaftEnvelope>> sent;
  SpareAppends appends;
};

void InOneSimulation(const std::function<Status(const runtime::Context&)>& body) {
  runtime::Simulator sim(1, {});
  const Status status = sim.Run(body);
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(SpareAppends, WaitOnlyWhileTheNeededFollowerSpeaks) {
  InOneSimulation([](const runtime::Context&) {
    SpareWorld world;
    const MonoTime start{1'000'000'000};
    world.appends.Send(kSpare, SpareBatch(SpareAppend(1, 10, 1)), start);
    EXPECT_EQ(world.sent.size(), 1u);  // nobody has heard of the other one yet
    world.appends.Hear(kNeeded, {}, start);
    world.appends.Send(kSpare, SpareBatch(SpareAppend(1, 11, 1)), start + 1ms);
    EXPECT_EQ(world.sent.size(), 1u);
    // It has fallen silent: all goes at once, what has waited first.
    world.appends.Send(kSpare, SpareBatch(SpareAppend(1, 12, 1)), start + 100ms);
    if (world.sent.size() != 2 || world.sent[1].size() != 2) return InternalError("not both messages");
    EXPECT_EQ(world.sent[1][0].message.index, RaftIndex(11));
    EXPECT_EQ(world.sent[1][1].message.index, RaftIndex(12));
    return OkStatus();
  });
}

TEST(SpareAppends, OtherMessagesOvertakeThem) {
  InOneSimulation([](const runtime::Context&) {
    SpareWorld world;
    const MonoTime start{1'000'000'000};
    world.appends.Hear(kNeeded, {}, start);
    RaftMessageBatch batch = SpareBatch(SpareAppend(1, 10, 1));
    batch.messages.push_back(SpareAppend(2, 5, 0));
    batch.messages.back().message.type = raft::MessageType::kAppResp;
    world.appends.Send(kSpare, std::move(batch), start);
    if (world.sent.size() != 1 || world.sent[0].size() != 1) return InternalError("not one message");
    EXPECT_EQ(world.sent[0][0].range, RangeId(2));
    return OkStatus();
  });
}

TEST(SpareAppends, GoTogetherAfterTheWait) {
  InOneSimulation([](const runtime::Context& context) -> Status {
    SpareWorld world;
    runtime::TaskGroup tasks(context, "world");
    tasks.Spawn({.name = "spare appends"}, [&](const runtime::Context& c) {
      world.appends.Run(c);
      return OkStatus();
    });
    runtime::Clock& clock = context.runtime().clock();
    world.appends.Hear(kNeeded, {}, clock.MonoNow());
    for (uint64_t i = 0; i < 3; ++i) {
      world.appends.Send(kSpare, SpareBatch(SpareAppend(1, 10 + 2 * i, 2)), clock.MonoNow());
      world.appends.Send(kSpare, SpareBatch(SpareAppend(2, 20 + i, 1)), clock.MonoNow());
    }
    EXPECT_TRUE(world.sent.empty());
    EXPECT_TRUE(context.runtime().scheduler().SleepFor(context, 11ms).ok());
    EXPECT_EQ(world.sent.size(), 1u);
    if (world.sent.size() != 1 || world.sent[0].size() != 2) return InternalError("not one message a range");
    const raft::Message& joined = world.sent[0][0].message;
    EXPECT_EQ(joined.index, RaftIndex(10));
    EXPECT_EQ(joined.commit, RaftIndex(14));
    EXPECT_EQ(joined.entries.size(), 6u);
    EXPECT_EQ(joined.entries.back().index, RaftIndex(16));
    EXPECT_EQ(world.sent[0][1].message.entries.size(), 3u);
    tasks.Cancel();
    return tasks.Join();
  });
}

// An append to range 1 and one to range 2 each millisecond, for `busy`. Those to range 2 are acknowledged; of the
// others `acknowledged` tells how far, given the last one.
struct SpareLoad {
  Duration wait = 10ms;
  Duration busy = 1s;
  std::function<uint64_t(uint64_t last)> acknowledged = [](uint64_t last) { return last; };
  NodeId answers_from = kNeeded;
  bool rejects = false;
};

// In milliseconds: when the spare follower first hears of it.
int64_t FirstSentAt(const SpareLoad& load) {
  int64_t millisecond = 0;
  InOneSimulation([&](const runtime::Context& context) -> Status {
    SpareWorld world(load.wait);
    runtime::TaskGroup tasks(context, "world");
    tasks.Spawn({.name = "spare appends"}, [&](const runtime::Context& c) {
      world.appends.Run(c);
      return OkStatus();
    });
    runtime::Clock& clock = context.runtime().clock();
    const MonoTime start = clock.MonoNow();
    const auto answer = [&](uint64_t range, uint64_t index, NodeId from, bool rejects) {
      RaftEnvelope envelope = SpareAppend(range, index, 0);
      envelope.message.type = raft::MessageType::kAppResp;
      envelope.message.reject = rejects;
      world.appends.Hear(from, std::span(&envelope, 1), clock.MonoNow());
    };
    world.appends.Hear(kNeeded, {}, start);
    for (uint64_t last = 101; world.sent.empty() && millisecond < 1000; ++last, ++millisecond) {
      if (millisecond * 1ms < load.busy) {
        world.appends.Send(kSpare, SpareBatch(SpareAppend(1, last - 1, 1)), clock.MonoNow());
        world.appends.Send(kSpare, SpareBatch(SpareAppend(2, last - 1, 1)), clock.MonoNow());
        answer(1, load.acknowledged(last), load.answers_from, load.rejects);
        answer(2, last, kNeeded, false);
      }
      // Between two milliseconds, so that nothing is due at the instant of a look.
      const MonoTime next = start + (millisecond + 1) * 1ms - 500us;
      EXPECT_TRUE(context.runtime().scheduler().SleepUntil(context, next).ok());
    }
    tasks.Cancel();
    return tasks.Join();
  });
  return millisecond - 1;
}

TEST(SpareAppends, WaitFourTimesAsLongWhileCommitsGoOnWithoutThem) {
  EXPECT_NEAR(FirstSentAt({}), 40, 1);
  EXPECT_NEAR(FirstSentAt({.acknowledged = [](uint64_t last) { return last - 3; }}), 40, 1);
}

TEST(SpareAppends, GoOneWaitAfterTheLastOne) { EXPECT_NEAR(FirstSentAt({.busy = 15ms}), 24, 1); }

// The needed follower speaks all the time, and keeps up with another range.
TEST(SpareAppends, ACommitThatNeedsThemWaitsOnce) {
  EXPECT_NEAR(FirstSentAt({.acknowledged = [](uint64_t last) { return last - 100; }}), 10, 1);
  EXPECT_NEAR(FirstSentAt({.acknowledged = [](uint64_t last) { return std::min<uint64_t>(last, 112); }}), 22, 1);
  EXPECT_NEAR(FirstSentAt({.answers_from = NodeId(4)}), 10, 1);
  EXPECT_NEAR(FirstSentAt({.rejects = true}), 10, 1);
}

TEST(SpareAppends, GoBeforeRaftsWindowIsFull) {
  const int64_t sent_at = FirstSentAt({.wait = 50ms});
  EXPECT_GT(sent_at, 64);
  EXPECT_LT(sent_at, int64_t(raft::Config().max_inflight_messages));
}

}  // namespace
}  // namespace orrery::kv
