// I29, in virtual time.
#include <gtest/gtest.h>

#include <functional>

#include "orrery/runtime/sim/simulator.h"
#include "orrery/sql/catalog/sequence_holders.h"
#include "sql/catalog/sequences/sequence_counters.h"
#include "support/fake_kv.h"

namespace orrery::sql {
namespace {

constexpr NodeId kOne(1);
constexpr NodeId kTwo(2);

struct TwoHolders {
  SequenceCounters::Drawn Draw(SequenceCounters& node, const SequenceCounters::Demand& demand) const {
    return *node.NextAsHolder(context, sequence, demand);
  }

  const runtime::Context& context;
  const std::unique_ptr<kv::Database> database = kv::MakeFakeDatabase();
  SequenceCounters one{context.runtime(), *database, {.node = kOne}};
  SequenceCounters two{context.runtime(), *database, {.node = kTwo}};
  Table sequence{};
};

void WithHolders(const std::function<void(TwoHolders&)>& body) {
  const Status status = runtime::Simulator(1, {}).Run([&](const runtime::Context& context) {
    TwoHolders nodes{context};
    nodes.sequence.descriptor.storage = DescriptorId(16400);
    nodes.sequence.descriptor.sequence = {.start = 1, .min = 1, .max = 1'000'000};
    body(nodes);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(SequenceHolder, ServesNothingAfterItWasReplaced) {
  WithHolders([](TwoHolders& n) {
    EXPECT_EQ(n.Draw(n.one, {1, kOne}).run.first, 1);
    EXPECT_EQ(n.Draw(n.two, {1, kTwo}).holder, kOne);
    int64_t value = 0;
    for (int attempt = 0; attempt < 20 && value == 0; ++attempt) {  // no single caller waits long enough
      ASSERT_TRUE(n.context.runtime().scheduler().SleepFor(n.context, 50ms).ok());
      const auto drawn = n.two.NextAsHolder(n.context.WithTimeout(50ms), n.sequence, {1, kTwo, kOne});
      if (drawn.ok()) value = drawn->run.first;
    }
    EXPECT_EQ(value, 34);
    EXPECT_EQ(n.Draw(n.one, {1, kOne}).holder, kTwo);
  });
}

TEST(SequenceHolder, ServesNothingOldAfterSetval) {
  WithHolders([](TwoHolders& n) {
    n.Draw(n.one, {1, kOne});
    ASSERT_TRUE(n.two.Set(n.context, n.sequence, {.last_value = 500}).ok());
    EXPECT_EQ(n.Draw(n.one, {1, kTwo}).run.count, 0U) << "a late request";
    EXPECT_EQ(n.Draw(n.one, {1, kOne}).run.first, 500);
  });
}

TEST(SequenceHolder, MovesToItsOnlyUserWithoutAGap) {
  WithHolders([](TwoHolders& n) {
    int64_t last = n.Draw(n.one, {1, kOne}).run.first;
    while (last < 1000 && n.Draw(n.one, {1, kTwo}).holder == kOne) ++last;
    EXPECT_EQ(n.Draw(n.two, {1, kTwo}).run.first, last + 1);
  });
}

TEST(SequenceHolder, ResignsFromManySequencesWithoutAGap) {
  WithHolders([](TwoHolders& n) {
    const auto draw_from_all = [&](SequenceCounters& node, NodeId gateway, int64_t expected) {
      for (uint64_t storage = 20'000; storage < 20'100; ++storage) {
        n.sequence.descriptor.storage = DescriptorId(storage);
        EXPECT_EQ(n.Draw(node, {1, gateway}).run.first, expected);
      }
    };
    draw_from_all(n.one, kOne, 1);
    n.one.GiveBackAll(n.context);
    draw_from_all(n.two, kTwo, 2);
  });
}

TEST(SequenceHolder, NeitherServesNorWritesAfterItWasCleared) {
  WithHolders([](TwoHolders& n) {
    n.Draw(n.one, {1, kOne});
    const auto clear = [&](kv::Txn& txn) {
      return ClearSequenceHolders(n.context, txn, {&n.sequence.descriptor.storage, 1}, HolderLeases::kMayRun);
    };
    ASSERT_TRUE(n.database->RunTxn(n.context, "clear", clear).ok());
    EXPECT_EQ(n.Draw(n.two, {1, kTwo}).run.first, 34);
    EXPECT_EQ(n.Draw(n.one, {1, kOne}).holder, kTwo);
    n.one.GiveBackAll(n.context);
    EXPECT_EQ(n.Draw(n.two, {1, kTwo}).run.first, 35);
  });
}

TEST(SequenceHolder, TakesUnusedValuesBackOnlyOnce) {
  WithHolders([](TwoHolders& n) {
    SequenceRun run = n.Draw(n.one, {5, kOne}).run;
    run.Cut(2);
    n.one.Return(run);
    EXPECT_EQ(n.Draw(n.one, {3, kOne}).run.first, 3);
    n.one.Return(run);
    EXPECT_EQ(n.Draw(n.one, {1, kOne}).run.first, 6);
  });
}

TEST(SequenceHolder, ContinuesOnlyTheLatestBlockOfBeforeTheUpgrade) {
  WithHolders([](TwoHolders& n) {
    EXPECT_EQ(n.one.Next(n.context, n.sequence, nullptr, 1)->first, 1);
    EXPECT_EQ(n.two.Next(n.context, n.sequence, nullptr, 1)->first, 34);
    EXPECT_EQ(n.Draw(n.two, {1, kTwo}).run.first, 35);
    EXPECT_EQ(n.Draw(n.one, {1, kOne}).holder, kTwo);
  });
}

}  // namespace
}  // namespace orrery::sql
