// T32: every request observes an acknowledged commit, however slowly the engine writes its effects.
#include <gtest/gtest.h>

#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

constexpr Duration kEffectTime = 100ms;
constexpr uint8_t kReadCommittedLevel = 0;
const std::string kOnlyLocked = kKey + "locked";

BatchRequest BatchOf(const Transaction& txn, std::vector<Request> requests) {
  BatchRequest batch;
  batch.header.txn = txn;
  batch.requests = std::move(requests);
  return batch;
}

MonoTime NowOf(const Context& context) { return context.runtime().clock().MonoNow(); }

// Writes kKey in a transaction that has locked kOnlyLocked, too. Gives how long the answer to the commit took.
StatusOr<Duration> CommitValue(Cluster& cluster, const Context& context, const std::string& value) {
  const Transaction txn = cluster.NewTxn(kKey, kReadCommittedLevel);
  BatchResponse response = cluster.Send(context, BatchOf(txn, {GetRequest{kOnlyLocked, LockStrength::kExclusive}}));
  if (response.error) return ToStatus(*response.error);
  EndTxnRequest end;
  end.lock_spans = {Span{kKey, {}}, Span{kOnlyLocked, {}}};
  const MonoTime began = NowOf(context);
  response = cluster.Send(context, BatchOf(txn, {PutRequest{kKey, value}, end}));
  if (response.error) return ToStatus(*response.error);
  return NowOf(context) - began;
}

// On one voter, whose effects are written with the sync, and on three.
class SlowEffects : public testing::TestWithParam<uint64_t> {
 protected:
  static void InCluster(const std::function<Status(Cluster&, const Context&)>& body) {
    const uint64_t nodes = GetParam();
    for (uint64_t seed = 1; seed <= 3; ++seed) {
      Cluster cluster({.seed = seed, .nodes = nodes, .replication = nodes, .effect_time = kEffectTime});
      const Status status = cluster.Run([&](const Context& context) -> Status {
        CLUSTER_CHECK(nodes == 1 || cluster.Eventually(context, 60s, [&] { return cluster.OnThreeVoters(kKey); }));
        RETURN_IF_ERROR(cluster.Put(context, kOnlyLocked, "row"));
        RETURN_IF_ERROR(cluster.Put(context, kKey, "old"));
        RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));  // for the followers' slow engines
        return body(cluster, context);
      });
      EXPECT_TRUE(status.ok()) << "seed " << seed << ": " << status.ToString();
    }
  }
};
INSTANTIATE_TEST_SUITE_P(Voters, SlowEffects, testing::Values(1, 3));

TEST_P(SlowEffects, ACommitWaitsForItsEffects) {
  InCluster([](Cluster& cluster, const Context& context) -> Status {
    ASSIGN_OR_RETURN(const Duration took, CommitValue(cluster, context, "new"));
    CLUSTER_CHECK(took >= kEffectTime);
    ASSIGN_OR_RETURN(const auto value, cluster.Get(context, kKey));
    CLUSTER_CHECK(value == "new");
    return OkStatus();
  });
}

TEST_P(SlowEffects, AReaderWithASlowerClockMeetsTheCommit) {
  InCluster([](Cluster& cluster, const Context& context) -> Status {
    const Transaction behind = cluster.NewTxn(kKey);
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1ms));
    RETURN_IF_ERROR(CommitValue(cluster, context, "new").status());
    const BatchResponse response = cluster.Send(context, BatchOf(behind, {GetRequest{kKey}}));
    const auto* retry = response.error ? std::get_if<TxnRetryError>(&response.error->detail) : nullptr;
    CLUSTER_CHECK(retry != nullptr && retry->reason == RetryReason::kUncertainty);
    return OkStatus();
  });
}

TEST_P(SlowEffects, SkipLockedFindsTheLocksOfTheCommitFree) {
  InCluster([](Cluster& cluster, const Context& context) -> Status {
    RETURN_IF_ERROR(CommitValue(cluster, context, "new").status());
    BatchRequest lock = BatchOf(cluster.NewTxn(kOnlyLocked), {GetRequest{kOnlyLocked, LockStrength::kExclusive}});
    lock.header.wait = WaitPolicy::kSkip;
    const BatchResponse response = cluster.Send(context, lock);
    if (response.error) return ToStatus(*response.error);
    CLUSTER_CHECK(std::get<GetResponse>(response.responses[0]).value == "row");
    return OkStatus();
  });
}

// The leaseholder dies, or cannot write any more, before the followers have applied the commit.
TEST(SlowEffectsAndFaults, AnAcknowledgedCommitStays) {
  for (const bool crashes : {true, false}) {
    Cluster cluster({.nodes = 3, .replication = 3, .effect_time = kEffectTime});
    const Status status = cluster.Run([&](const Context& context) -> Status {
      CLUSTER_CHECK(cluster.Eventually(context, 60s, [&] { return cluster.OnThreeVoters(kKey); }));
      RETURN_IF_ERROR(cluster.Put(context, kKey, "old"));
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));
      const NodeId leader = cluster.LeaseholderOf(kKey);
      RETURN_IF_ERROR(CommitValue(cluster, context, "new").status());
      if (crashes) {
        cluster.Crash(leader);
      } else {
        cluster.engine(leader).FailWritesWith(UnavailableError("the disk is gone"));
      }
      ASSIGN_OR_RETURN(const auto value, cluster.Get(context, kKey));
      CLUSTER_CHECK(value == "new");
      return OkStatus();
    });
    EXPECT_TRUE(status.ok()) << (crashes ? "crash: " : "failed write: ") << status.ToString();
  }
}

}  // namespace
}  // namespace orrery::kv
