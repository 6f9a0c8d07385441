// T21: how a cycle of two transactions ends, also if each poll of the cycle takes longer than a push may wait.
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "orrery/base/knobs.h"
#include "orrery/kv/api/planted_bug.h"
#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

class Deadlocks : public testing::TestWithParam<const char*> {
 protected:
  void SetUp() override { ASSERT_TRUE(SetKnobs(GetParam()).ok()); }
  void TearDown() override { EXPECT_TRUE(SetKnobs("").ok()); }

  // Each transaction writes its own key. Then the second writes the other key, and the first sends `request` for it.
  // With `second_locked_at`, the second has lost a lock on that key. Returns the victims.
  static std::string RunCycle(const Request& request, Timestamp second_locked_at = {}) {
    const std::array<std::string, 2> keys = {kFirstKey, kSecondKey};
    const std::array<Request, 2> second_steps = {
        request, PutRequest{.key = kFirstKey, .value = "y", .locked_at = second_locked_at}};
    std::string victims;
    Cluster cluster({});
    const Status status = cluster.Run([&](const runtime::Context& context) -> Status {
      RETURN_IF_ERROR(cluster.Put(context, "\x10z", "up"));
      std::array<BatchRequest, 2> batches;
      for (size_t i = 2; i-- > 0;) {  // the first transaction is the younger, and its snapshot follows the other write
        batches[i].header.txn = cluster.NewTxn(keys[i], uint8_t(IsolationLevel::kSerializable));
        batches[i].requests = {PutRequest{keys[i], "x"}};
        // A request fails immediately if it finds that an intent has replaced its lock.
        if (i == 0 && !second_locked_at.IsZero())
          batches[i].requests = {GetRequest{keys[i], LockStrength::kExclusive, LockDurability::kUnreplicated}};
        const BatchResponse written = cluster.Send(context, batches[i]);
        if (written.error) return ToStatus(*written.error);
        batches[i].header.txn = written.txn;
      }
      // Without heartbeats both would be abandoned soon after this, which also ends the cycle.
      runtime::TaskGroup group(context.WithTimeout(3s), "members");
      for (size_t i = 0; i < 2; ++i) {
        group.Spawn({.name = "member"}, [&, i](const runtime::Context& c) -> Status {
          BatchRequest& batch = batches[i];
          batch.header.txn->meta.sequence = 3;
          batch.requests = {second_steps[i]};
          BatchResponse response = cluster.Send(c, batch);
          if (response.error && ToStatus(*response.error).sqlstate() != "40P01") return ToStatus(*response.error);
          if (response.error) victims += i == 0 ? "younger" : "older";
          batch.requests = {EndTxnRequest{.outcome = TxnStatus::kAborted, .lock_spans = {{keys[0]}, {keys[1]}}}};
          response = cluster.Send(c, batch);
          return response.error ? ToStatus(*response.error) : OkStatus();
        });
      }
      return group.Join();
    });
    EXPECT_TRUE(status.ok()) << status.ToString();
    return victims;
  }

  static constexpr const char* kFirstKey = "\x10k";
  static constexpr const char* kSecondKey = "\x10l";
};

TEST_P(Deadlocks, TwoWritersHaveOneVictim) { EXPECT_EQ(RunCycle(PutRequest{kSecondKey, "y"}), "younger"); }

TEST_P(Deadlocks, TheTransactionThatHasLostItsLockIsTheVictim) {
  EXPECT_EQ(RunCycle(PutRequest{kSecondKey, "y"}, Timestamp{1, 0}), "older");
}

TEST_P(Deadlocks, AReadOfASerializableWriteHasNoVictim) { EXPECT_EQ(RunCycle(GetRequest{kSecondKey}), ""); }

INSTANTIATE_TEST_SUITE_P(Polls, Deadlocks, testing::Values("", "locks.push_wait_max=low,replica.deadlock_poll=high"));

constexpr const char* kLostKey = "\x10k";
constexpr Timestamp kLostAt{1, 0};

// Sends `request` while a rival holds `held` on its key, and returns the SQLSTATE. A wait ends with 55P03.
std::string MeetRival(const Request& request, LockStrength held, bool has_same_owner = false,
                      const std::vector<Request>& earlier = {}, PlantedBug planted = PlantedBug::kNone) {
  std::string state;
  Cluster cluster({.planted = planted});
  const Status status = cluster.Run([&](const runtime::Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, kLostKey, "x"));
    BatchRequest rival;
    rival.header.txn = cluster.NewTxn(kLostKey);
    if (!has_same_owner) rival.header.txn->meta.id[0] = 'r';
    rival.requests = {GetRequest{kLostKey, held, LockDurability::kUnreplicated}};
    BatchRequest own;
    own.header.txn = cluster.NewTxn(kLostKey);
    own.requests = earlier;
    for (const BatchRequest* batch : {&own, &rival}) {
      if (batch->requests.empty()) continue;
      const BatchResponse response = cluster.Send(context, *batch);
      if (response.error) return ToStatus(*response.error);
    }
    own.header.txn->meta.sequence = 3;
    own.header.lock_timeout_ns = uint64_t(Duration(1s).count());
    own.requests = {request};
    const BatchResponse response = cluster.Send(context, own);
    if (response.error) state = ToStatus(*response.error).sqlstate();
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
  return state;
}

TEST(LostLockWaits, AWriteLeavesTheRowToAnotherSession) {
  EXPECT_EQ(MeetRival(PutRequest{.key = kLostKey, .value = "y", .locked_at = kLostAt}, LockStrength::kExclusive),
            "40001");
  EXPECT_EQ(MeetRival(PutRequest{.key = kLostKey, .value = "y"}, LockStrength::kExclusive), "55P03");
}

TEST(LostLockWaits, AWriteWaitsWithThePlantedBug) {
  const PutRequest write{.key = kLostKey, .value = "y", .locked_at = kLostAt};
  EXPECT_EQ(MeetRival(write, LockStrength::kExclusive, false, {}, PlantedBug::kAwaitsLostLocks), "55P03");
}

TEST(LostLockWaits, AWriteWaitsForItsFormerId) {
  EXPECT_EQ(MeetRival(PutRequest{.key = kLostKey, .value = "y", .locked_at = kLostAt}, LockStrength::kExclusive, true),
            "55P03");
}

TEST(LostLockWaits, AForeignKeyCheckWaits) {
  GetRequest check{kLostKey, LockStrength::kKeyShared, LockDurability::kReplicated};
  check.locked_at = kLostAt;
  EXPECT_EQ(MeetRival(check, LockStrength::kExclusive), "55P03");
}

TEST(LostLockWaits, AReplicatedLockIsNotLost) {
  const GetRequest replicates{kLostKey, LockStrength::kShared, LockDurability::kReplicated};
  GetRequest stronger{kLostKey, LockStrength::kExclusive, LockDurability::kReplicated};
  stronger.locked_at = kLostAt;
  EXPECT_EQ(MeetRival(stronger, LockStrength::kKeyShared, false, {replicates}), "55P03");
}

}  // namespace
}  // namespace orrery::kv
