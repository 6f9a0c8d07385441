#include "sql/session/deadlock_watch.h"

#include <gtest/gtest.h>

#include "orrery/kv/api/txn_owner.h"
#include "orrery/sql/catalog/advisory_keys.h"
#include "orrery/sql/catalog/prepared_transactions.h"

namespace orrery::sql {
namespace {

using kv::LockStrength;

std::string Advisory(uint32_t number) { return AdvisoryLockKey(DescriptorId(5), {0, number, AdvisoryKey::kBigint}); }

kv::LockReport Report(uint8_t pid, std::string key, bool granted, LockStrength strength = LockStrength::kExclusive) {
  kv::LockReport out{.key = std::move(key), .txn = {}, .strength = strength, .granted = uint8_t(granted)};
  out.txn.id = std::string("\0\0\0", 3) + char(pid) + "twelve bytes";
  return out;
}

TEST(FindOwnDeadlock, FindsACircleOfAdvisoryLocks) {
  const std::vector<kv::LockReport> locks = {Report(1, Advisory(1), true), Report(2, Advisory(2), true),
                                             Report(1, Advisory(2), false), Report(2, Advisory(1), false)};
  const auto found = FindOwnDeadlock(locks, 2);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->detail,
            "Process 2 waits for ExclusiveLock on advisory lock [5,0,1,1]; blocked by process 1.\n"
            "Process 1 waits for ExclusiveLock on advisory lock [5,0,2,1]; blocked by process 2.");
  EXPECT_EQ(found->owners, (std::vector<uint32_t>{2, 1}));
  EXPECT_FALSE(FindOwnDeadlock(locks, 1)) << "one gives way, the other does not";
}

TEST(FindOwnDeadlock, ChoosesTheYoungerOfAdvisoryLocksAsKvDoes) {
  for (const uint32_t younger : {1u, 2u}) {
    std::vector<kv::LockReport> locks = {Report(1, Advisory(1), true), Report(2, Advisory(2), true),
                                         Report(1, Advisory(2), false), Report(2, Advisory(1), false)};
    for (kv::LockReport& lock : locks) lock.txn.min_ts = {kv::OwnerOf(lock.txn.id) == younger ? 20 : 10, 0};
    for (const uint32_t pid : {1u, 2u}) EXPECT_EQ(FindOwnDeadlock(locks, pid).has_value(), pid == younger) << pid;
  }
}

TEST(FindOwnDeadlock, WhoWaitsForARowCannotGiveWay) {
  const std::vector<kv::LockReport> locks = {Report(1, Advisory(1), true), Report(2, "row", true),
                                             Report(1, Advisory(1), true), Report(2, Advisory(1), false),
                                             Report(1, "row", false)};
  EXPECT_TRUE(FindOwnDeadlock(locks, 2));
  const std::vector<kv::LockReport> turned = {Report(2, Advisory(1), true), Report(1, "row", true),
                                              Report(1, Advisory(1), false), Report(2, "row", false)};
  EXPECT_TRUE(FindOwnDeadlock(turned, 1)) << "of a larger pid is only who waits for the row";
}

TEST(FindOwnDeadlock, APreparedTransactionIsNoPartOfItsSession) {
  std::vector<kv::LockReport> locks = {Report(1, Advisory(1), true), Report(2, "row", true),
                                       Report(2, Advisory(1), false), Report(1, "row", false)};
  locks.back().txn.id.back() = '2';  // the session's next transaction
  EXPECT_TRUE(FindOwnDeadlock(locks, 2));
  locks.push_back(Report(1, PreparedTransactions::LockKey("p"), true));
  EXPECT_FALSE(FindOwnDeadlock(locks, 2));
}

TEST(FindOwnDeadlock, SharedLocksAndChainsAreNone) {
  const std::vector<kv::LockReport> locks = {
      Report(1, Advisory(1), true, LockStrength::kShared), Report(2, Advisory(1), true, LockStrength::kShared),
      Report(3, Advisory(1), false), Report(1, Advisory(2), true), Report(2, Advisory(2), false)};
  for (const uint32_t pid : {1u, 2u, 3u}) EXPECT_FALSE(FindOwnDeadlock(locks, pid)) << pid;
}

TEST(FindOwnDeadlock, WhoStandsBehindSomebodyWaitsForHim) {
  // 1 has it shared. 2 wants it alone, 3 shared, behind 2; and 1 waits for what 3 has.
  const std::vector<kv::LockReport> locks = {Report(1, Advisory(1), true, LockStrength::kShared),
                                             Report(2, Advisory(1), false),
                                             Report(3, Advisory(1), false, LockStrength::kShared),
                                             Report(3, Advisory(2), true), Report(1, Advisory(2), false)};
  EXPECT_TRUE(FindOwnDeadlock(locks, 3));
}

}  // namespace
}  // namespace orrery::sql
