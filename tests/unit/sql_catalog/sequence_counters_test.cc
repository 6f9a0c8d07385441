#include "sql/catalog/sequences/sequence_counters.h"

#include <gtest/gtest.h>

#include <limits>
#include <set>

#include "orrery/base/wire.h"
#include "orrery/runtime/threads_runtime.h"
#include "support/fake_kv.h"

namespace orrery::sql {
namespace {

TablePtr Sequence(const SequenceDescriptor& sequence) {
  TableDescriptor descriptor;
  descriptor.id = descriptor.storage = DescriptorId(16400);
  descriptor.name = "s";
  descriptor.kind = RelationKind::kSequence;
  descriptor.sequence = sequence;
  return MakeTable(std::move(descriptor), "public");
}

// The wire leaves out zeros.
TEST(SequenceDescriptorTest, ZerosSurviveTheWire) {
  SequenceDescriptor decoded;
  ASSERT_TRUE(wire::Decode(wire::Encode(SequenceDescriptor{.start = 0, .min = 0, .max = 9}), decoded).ok());
  EXPECT_EQ(decoded.start, 0);
  EXPECT_EQ(decoded.min, 0);
}

constexpr int64_t kMax = std::numeric_limits<int64_t>::max();

TEST(NextBlockTest, BeginsWithWhatHasNotBeenGivenAndEndsAtTheLimit) {
  const TablePtr up = Sequence({.increment = 3, .min = 1, .max = 10});
  const auto first = NextBlock(*up, {.last = 1, .is_called = false}, 3);
  ASSERT_TRUE(first.ok());
  EXPECT_EQ(first->first, 1);
  EXPECT_EQ(first->last, 7);
  const auto last = NextBlock(*up, {.last = first->last, .is_called = true}, 3);
  ASSERT_TRUE(last.ok());
  EXPECT_EQ(last->first, 10);
  EXPECT_EQ(last->count, 1u);
  const auto beyond = NextBlock(*up, {.last = 10, .is_called = true}, 3);
  EXPECT_EQ(beyond.status().sqlstate(), "2200H");
  EXPECT_EQ(beyond.status().message(), "nextval: reached maximum value of sequence \"s\" (10)");
}

TEST(NextBlockTest, CyclesToTheOtherEnd) {
  const TablePtr down = Sequence({.increment = -4, .min = -5, .max = 6, .cycle = true});
  const auto again = NextBlock(*down, {.last = -3, .is_called = true}, 100);
  ASSERT_TRUE(again.ok());
  EXPECT_EQ(again->first, 6);
  EXPECT_EQ(again->last, -2);
  EXPECT_EQ(again->count, 3u);
}

TEST(NextBlockTest, DoesNotOverflow) {
  const TablePtr far = Sequence({.increment = kMax, .min = -kMax, .max = kMax});
  const auto block = NextBlock(*far, {.last = -kMax, .is_called = false}, 100);
  ASSERT_TRUE(block.ok());
  EXPECT_EQ(block->count, 3u);
  EXPECT_EQ(block->last, kMax);
  EXPECT_EQ(NextBlock(*far, {.last = 1, .is_called = true}, 1).status().sqlstate(), "2200H");
}

class SequenceCountersTest : public testing::Test {
 protected:
  int64_t Next(SequenceCounters& node, const SequenceCounters::Right& right) {
    const auto value = node.Next(context_, *sequence_, right, 1);
    EXPECT_TRUE(value.ok()) << value.status().ToString();
    return value.ok() ? value->first : -1;
  }

  std::unique_ptr<runtime::ThreadsRuntime> runtime_ = runtime::ThreadsRuntime::Create();
  runtime::Context context_{*runtime_};
  std::unique_ptr<kv::Database> db_ = kv::MakeFakeDatabase();
  SequenceCounters one_{*runtime_, *db_, {.node = NodeId(1)}};
  SequenceCounters two_{*runtime_, *db_, {.node = NodeId(2)}};
  TablePtr sequence_ = Sequence({.start = 1, .min = 1, .max = kMax});
  SequenceCounters::Right right_ = std::make_shared<int>(1);
};

TEST_F(SequenceCountersTest, ANodeCountsWithoutGapsAndNoNumberIsGivenTwice) {
  std::set<int64_t> given;
  for (int64_t expected = 1; expected <= 33; ++expected) EXPECT_EQ(Next(one_, right_), expected);
  for (int i = 0; i < 1000; ++i) {
    EXPECT_TRUE(given.insert(Next(one_, right_)).second);
    if (i % 3 == 0) {
      EXPECT_TRUE(given.insert(Next(two_, right_)).second);
    }
  }
}

TEST_F(SequenceCountersTest, WhatIsLeftIsGivenBackUnlessAnotherNodeHasTakenMore) {
  EXPECT_EQ(Next(one_, right_), 1);
  one_.GiveBackAll(context_);
  EXPECT_EQ(Next(two_, right_), 2);
  EXPECT_EQ(Next(one_, right_), 35);
  two_.GiveBackAll(context_);
  EXPECT_EQ(Next(two_, right_), 68);
}

// The rest of a block was taken before the counter was set: under a new right it must not be given.
TEST_F(SequenceCountersTest, SettingTheCounterEndsTheBlocksOfOldRights) {
  EXPECT_EQ(Next(one_, right_), 1);
  ASSERT_TRUE(two_.Set(context_, *sequence_, {.last_value = 500, .is_called = true}).ok());
  const SequenceCounters::Right newer = std::make_shared<int>(2);
  EXPECT_EQ(Next(one_, newer), 501);
  // Where nobody has set it, the rest is still good.
  EXPECT_EQ(Next(one_, std::make_shared<int>(3)), 502);
}

TEST_F(SequenceCountersTest, ShowsTheLastNumberGivenHere) {
  Next(one_, right_);
  Next(one_, right_);
  const auto state = one_.Read(context_, *sequence_);
  ASSERT_TRUE(state.ok());
  EXPECT_EQ(state->state.last_value, 2);
  EXPECT_EQ(state->state.log_cnt, 31);
  EXPECT_TRUE(state->state.is_called);
}

// Node one reserves ahead with the 17th of its first 33 values.
class BlocksAheadTest : public SequenceCountersTest {
 protected:
  BlocksAheadTest() { one_.StartReservingAhead(tasks_); }
  ~BlocksAheadTest() override {
    tasks_.Cancel();
    EXPECT_TRUE(tasks_.Join().ok());
  }

  // Returns the last value, once the reservation that the draw may have begun is over.
  int64_t Draw(uint64_t count) {
    const auto run = one_.Next(context_, *sequence_, right_, count, SequenceCounters::Reserving::kAhead);
    EXPECT_TRUE(run.ok() && run->count == count && one_.Read(context_, *sequence_).ok());
    return run.ok() ? run->first + int64_t(count) - 1 : -1;
  }
  int64_t LastValue(SequenceCounters& node) {
    const auto seen = node.Read(context_, *sequence_);
    return seen.ok() ? seen->state.last_value : -1;
  }

  runtime::TaskGroup tasks_{context_, "test"};
};

TEST_F(BlocksAheadTest, BothBlocksAreGivenBack) {
  EXPECT_EQ(Draw(16), 16);
  EXPECT_EQ(LastValue(two_), 33);
  EXPECT_EQ(Draw(1), 17);
  EXPECT_GT(LastValue(two_), 33);
  EXPECT_EQ(LastValue(one_), 17);
  one_.GiveBackAll(context_);
  EXPECT_EQ(Next(two_, right_), 18);
}

TEST_F(BlocksAheadTest, ALateReservationTakesNothingFromACounterThatWasSet) {
  EXPECT_EQ(Draw(16), 16);
  ASSERT_TRUE(two_.Set(context_, *sequence_, {.last_value = 500, .is_called = true}).ok());
  EXPECT_EQ(Draw(1), 17);
  EXPECT_EQ(Next(two_, right_), 501);
}

TEST_F(BlocksAheadTest, SettingTheCounterEndsABlockThatIsNotYetInUse) {
  EXPECT_EQ(Draw(1), 1);
  EXPECT_EQ(Next(two_, right_), 34);
  EXPECT_EQ(Draw(32), 33);
  EXPECT_GT(LastValue(two_), 66);
  ASSERT_TRUE(two_.Set(context_, *sequence_, {.last_value = 500, .is_called = true}).ok());
  EXPECT_EQ(Next(one_, std::make_shared<int>(2)), 501);
}

TEST_F(BlocksAheadTest, ASequenceDoesNotCycleAhead) {
  sequence_ = Sequence({.start = 1, .min = 1, .max = 33, .cycle = true});
  EXPECT_EQ(Draw(20), 20);
  EXPECT_EQ(LastValue(one_), 20);
  EXPECT_EQ(Draw(13), 33);
  EXPECT_EQ(Draw(1), 1);
}

}  // namespace
}  // namespace orrery::sql
