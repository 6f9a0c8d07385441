// The tree of accounts: what statements draw from their session, sessions from the node, and that it all comes back.
#include "orrery/sql/exec/memory.h"

#include <gtest/gtest.h>

#include <atomic>
#include <optional>
#include <thread>
#include <vector>

namespace orrery::sql {
namespace {

constexpr uint64_t kMib = uint64_t{1} << 20;
constexpr auto kSmall = MemoryPool::Taker::kSmall;

TEST(MemoryAccountTest, AShortStatementDrawsNothing) {
  MemoryPool pool(kMib);
  MemoryAccount session(MemoryPool::kUnlimited, &pool);
  MemoryAccount statement(kMib, session);
  EXPECT_TRUE(statement.Charge(MemoryAccount::kFirstBytes).ok());
  EXPECT_EQ(pool.used_bytes(), 0U);
  EXPECT_TRUE(statement.Charge(1).ok());
  EXPECT_EQ(pool.used_bytes(), MemoryAccount::kBlockBytes);
}

TEST(MemoryAccountTest, TheStatementsLimitAndTheNodesAreToldApart) {
  MemoryPool pool(4 * kMib);
  MemoryAccount first_session(MemoryPool::kUnlimited, &pool);
  MemoryAccount second_session(MemoryPool::kUnlimited, &pool);
  MemoryAccount narrow(kMib, first_session);
  const Status own = narrow.Charge(2 * kMib);
  EXPECT_EQ(own.sqlstate(), "53200");
  EXPECT_EQ(own.fields().detail, "The statement needs more than its limit of 1.0 MB.");
  EXPECT_EQ(pool.refusal_count(), 0U);

  std::optional<MemoryAccount> large(std::in_place, 8 * kMib, first_session);
  EXPECT_TRUE(large->Charge(3 * kMib).ok());
  MemoryAccount late(8 * kMib, second_session);
  EXPECT_LT(late.free_bytes(), kMib + 2 * MemoryAccount::kBlockBytes);
  const Status refused = late.Charge(2 * kMib);
  EXPECT_EQ(refused.sqlstate(), "53200");
  EXPECT_EQ(refused.fields().detail,
            "The statement holds 0.0 MB and needs 2.0 MB more; all statements of the node hold 3.0 MB of 4.0 MB.");
  EXPECT_NE(refused.fields().hint.find("--max-memory"), std::string::npos);
  EXPECT_EQ(pool.refusal_count(), 1U);
  // What was refused does not count, and what is given back can be had.
  large.reset();
  EXPECT_EQ(pool.used_bytes(), 0U);
  late.Release(2 * kMib);
  EXPECT_TRUE(late.Charge(2 * kMib).ok());
}

TEST(MemoryAccountTest, WhatIsReleasedGoesBackBeforeTheStatementEnds) {
  MemoryPool pool(64 * kMib);
  MemoryAccount session(MemoryPool::kUnlimited, &pool);
  MemoryAccount statement(64 * kMib, session);
  uint64_t held = 0;
  EXPECT_TRUE(statement.Resize(held, 32 * kMib).ok());
  EXPECT_TRUE(statement.Resize(held, 2 * kMib).ok());
  EXPECT_LE(pool.used_bytes(), 2 * kMib);
  EXPECT_EQ(statement.used_bytes(), 2 * kMib);
  EXPECT_TRUE(statement.Resize(held, 0).ok());
  EXPECT_EQ(pool.used_bytes(), 0U);
  EXPECT_EQ(session.used_bytes(), 0U);
}

TEST(MemoryAccountTest, LargeStatementsLeaveRoomForSmallOnes) {
  MemoryPool pool(64 * kMib);
  MemoryAccount session(MemoryPool::kUnlimited, &pool);
  MemoryAccount large(MemoryPool::kUnlimited, session);
  while (large.Charge(kMib).ok()) {
  }
  EXPECT_LE(pool.used_bytes(), 56 * kMib);
  MemoryAccount small(MemoryPool::kUnlimited, session);
  EXPECT_TRUE(small.Charge(4 * kMib).ok());
  EXPECT_FALSE(small.Charge(8 * kMib).ok());
}

TEST(MemoryPoolTest, FreedMemoryIsReturnedBeforeItCouldExceedTheLimit) {
  int trims = 0;
  MemoryPool pool(16 * kMib, [&trims] { ++trims; });
  EXPECT_TRUE(pool.TryTake(10 * kMib, kSmall));
  pool.Give(10 * kMib);
  EXPECT_TRUE(pool.TryTake(kMib, kSmall));  // with what the allocator may have kept: 11 of 16
  EXPECT_EQ(trims, 0);
  EXPECT_TRUE(pool.TryTake(6 * kMib, kSmall));
  EXPECT_EQ(trims, 1);
  EXPECT_TRUE(pool.TryTake(kMib, kSmall));
  EXPECT_EQ(trims, 1);
}

TEST(MemoryPoolTest, ManySessionsNeverTakeMoreThanThereIs) {
  MemoryPool pool(8 * kMib);
  std::vector<std::thread> sessions;
  std::atomic<bool> exceeded{false};
  for (int i = 0; i < 4; ++i) {
    sessions.emplace_back([&] {
      MemoryAccount session(MemoryPool::kUnlimited, &pool);
      for (int round = 0; round < 2000; ++round) {
        MemoryAccount statement(MemoryPool::kUnlimited, session);
        while (statement.Charge(kMib / 2).ok()) exceeded = exceeded || pool.used_bytes() > pool.limit_bytes();
      }
    });
  }
  for (std::thread& session : sessions) session.join();
  EXPECT_FALSE(exceeded);
  EXPECT_EQ(pool.used_bytes(), 0U);
  EXPECT_GT(pool.refusal_count(), 0U);
}

}  // namespace
}  // namespace orrery::sql
