// The limit of a range's locks in memory.
#include <gtest/gtest.h>

#include <string>

#include "orrery/kv/concurrency/concurrency_manager.h"

namespace orrery::kv {
namespace {

TEST(LockLimit, ATransactionThatFillsTheTableLeavesOthersTheirLocks) {
  ConcurrencyManager manager(ConcurrencyOptions{});
  const auto is_kept = [&](TxnMeta& txn, const std::string& key) {
    ++txn.sequence;
    manager.OnLockAcquired(txn, key, LockStrength::kExclusive, LockDurability::kUnreplicated);
    return manager.FateOfLock(txn, key, LockStrength::kExclusive, {}) == LockFate::kHeld;
  };
  TxnMeta large{.id = "large"};
  for (size_t i = 0; i < LockTable::kKeysMax; ++i) ASSERT_TRUE(is_kept(large, std::to_string(i)));
  EXPECT_FALSE(is_kept(large, "one more"));
  TxnMeta small{.id = "small"};
  EXPECT_TRUE(is_kept(small, "another"));
}

}  // namespace
}  // namespace orrery::kv
