#include "sql/session/deadlock_watch.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <random>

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

constexpr uint8_t kSessions = 5;
using Reach = std::array<std::array<bool, kSessions + 1>, kSessions + 1>;  // by pid

// Each session holds some of three locks and may wait for one, also for a stronger mode of its own.
std::vector<kv::LockReport> RandomLocks(std::mt19937& random) {
  std::vector<kv::LockReport> locks;
  const auto strength = [&] { return random() % 3 == 0 ? LockStrength::kExclusive : LockStrength::kShared; };
  for (uint8_t pid = 1; pid <= kSessions; ++pid) {
    for (uint32_t key = 0; key < 3; ++key)
      if (random() % 3 == 0) locks.push_back(Report(pid, Advisory(key), true, strength()));
    if (random() % 3 != 0) locks.push_back(Report(pid, Advisory(uint32_t(random() % 3)), false, strength()));
  }
  std::ranges::shuffle(locks, random);
  return locks;
}

// Who waits for whom, directly or not, by the definition.
Reach ReachOf(const std::vector<kv::LockReport>& locks) {
  Reach reach{};
  for (const kv::LockReport& wait : locks) {
    const bool passes_queue = std::ranges::any_of(locks, [&](const kv::LockReport& lock) {
      return lock.granted != 0 && lock.key == wait.key && lock.txn.id == wait.txn.id;
    });
    for (const kv::LockReport& other : locks) {
      const bool is_ahead = other.granted != 0 || (&other < &wait && !passes_queue);
      if (wait.granted == 0 && is_ahead && other.key == wait.key && other.txn.id != wait.txn.id &&
          storage::Conflicts(other.strength, wait.strength))
        reach[kv::OwnerOf(wait.txn.id)][kv::OwnerOf(other.txn.id)] = true;
    }
  }
  for (uint8_t via = 1; via <= kSessions; ++via)
    for (auto& from : reach)
      for (uint8_t to = 1; to <= kSessions; ++to) from[to] = from[to] || (from[via] && reach[via][to]);
  return reach;
}

TEST(FindOwnDeadlock, EveryCycleHasAVictimAndEveryVictimACycle) {
  int cycles = 0;
  for (uint32_t seed = 1; seed <= 3000; ++seed) {
    std::mt19937 random(seed);
    const std::vector<kv::LockReport> locks = RandomLocks(random);
    const Reach reach = ReachOf(locks);
    for (uint8_t pid = 1; pid <= kSessions; ++pid) {
      bool has_victim = false;
      for (uint8_t other = 1; other <= kSessions; ++other)
        has_victim = has_victim || (reach[pid][other] && reach[other][pid] && FindOwnDeadlock(locks, other));
      ASSERT_EQ(has_victim, reach[pid][pid]) << "seed " << seed << ", pid " << int(pid);
      ASSERT_TRUE(reach[pid][pid] || !FindOwnDeadlock(locks, pid)) << "seed " << seed << ", pid " << int(pid);
      cycles += has_victim ? 1 : 0;
    }
  }
  EXPECT_GT(cycles, 1000);
}

}  // namespace
}  // namespace orrery::sql
