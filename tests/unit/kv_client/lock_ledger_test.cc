#include "kv/client/locks/lock_ledger.h"

#include <gtest/gtest.h>

namespace orrery::kv {
namespace {

bool GrantTo(LockLedger& ledger, const std::string& key, uint32_t sequence) {
  std::vector<ClaimedLock> granted{{key, LockStrength::kExclusive, sequence}};
  return ledger.Add(granted);
}

std::string ReportedKeys(LockLedger& ledger, const Span& span) {
  std::string keys;
  for (const ClaimedLock& lock : ledger.Report(span)) keys += lock.key;
  return keys;
}

TEST(LockLedgerTest, RefusesAGrantThatAReportHasOvertaken) {
  LockLedger ledger;
  EXPECT_EQ(ReportedKeys(ledger, {"a", "m"}), "");
  EXPECT_FALSE(GrantTo(ledger, "b", 1));
  EXPECT_TRUE(GrantTo(ledger, "b", 1));
  EXPECT_EQ(ReportedKeys(ledger, {"a", "m"}), "b");
  EXPECT_TRUE(GrantTo(ledger, "x", 2));
}

TEST(LockLedgerTest, ForgetsLocksTakenAfterASavepoint) {
  LockLedger ledger;
  ASSERT_TRUE(GrantTo(ledger, "a", 1) && GrantTo(ledger, "b", 3) && GrantTo(ledger, "a", 4));
  ledger.RollBackTo(2);
  EXPECT_EQ(ReportedKeys(ledger, {"a", "z"}), "a");
}

TEST(LockLedgerTest, KeepsOnlyTheNewestOfVeryManyLocks) {
  LockLedger ledger;
  for (uint32_t i = 1; i <= 30'000; ++i) ASSERT_TRUE(GrantTo(ledger, std::string(1000, 'k'), i));
  const std::vector<ClaimedLock> kept = ledger.Report({"a", "z"});
  ASSERT_GT(kept.size(), 5000);
  EXPECT_LT(kept.size(), 13'000);
  EXPECT_EQ(kept.back().sequence, 30'000);
}

}  // namespace
}  // namespace orrery::kv
