// T22: a transaction whose heartbeats are late is abandoned only if no gateway knows of it.
#include <gtest/gtest.h>

#include "orrery/kv/client/kv_client.h"
#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

StatusOr<TxnStatus> StatusAfterSilence(Cluster& cluster, const Context& context, const TxnMeta& txn) {
  RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kAbandonedAfter + 1s));
  BatchRequest push;
  push.requests.emplace_back(PushTxnRequest{txn, std::nullopt, PushType::kQuery, {}});
  const BatchResponse response = cluster.Send(context, push);
  if (response.error) return ToStatus(*response.error);
  return std::get<PushTxnResponse>(response.responses[0]).pushee.status;
}

void ExpectAliveWhileOpen(bool has_record) {
  ClaimsResponse open;
  const auto ask_gateway = [&](StoreOptions&, StoreDeps& deps) {
    deps.collect_claims = [&](const Context&, const ClaimsRequest&) { return ClaimsByNode{{NodeId(1), open}}; };
  };
  Cluster cluster({.adjust = ask_gateway});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, kKey, "old"));
    BatchRequest write;
    const TxnMeta txn = write.header.txn.emplace(cluster.NewTxn(kKey)).meta;
    write.requests.emplace_back(PutRequest{kKey, "new"});
    CLUSTER_CHECK(!cluster.Send(context, write).error);
    write.requests = {HeartbeatTxnRequest{}};
    CLUSTER_CHECK(!has_record || !cluster.Send(context, write).error);
    open.txns.emplace_back().txn = txn;
    for (int i = 0; i < 3; ++i) CLUSTER_CHECK(StatusAfterSilence(cluster, context, txn).value() == TxnStatus::kPending);
    open.txns.back().txn = cluster.NewTxn(kKey).meta;
    CLUSTER_CHECK(StatusAfterSilence(cluster, context, txn).value() == TxnStatus::kAborted);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(LateHeartbeats, AGatewayVouchesForATransactionWithARecord) { ExpectAliveWhileOpen(true); }

TEST(LateHeartbeats, AGatewayVouchesForATransactionWithoutARecord) { ExpectAliveWhileOpen(false); }

// The transaction has only a lock. It sends heartbeats for a while, and then its gateway is cut off.
Status CommitAfterSilence(Cluster& cluster, const Context& context, Database& database, Duration silence) {
  const auto txn = database.Begin({});
  Batch lock;
  lock.Get(kKey, LockStrength::kExclusive, LockDurability::kReplicated);
  RETURN_IF_ERROR(txn->Run(context, lock));
  RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 2 * kAbandonedAfter));
  cluster.sim().Partition(NodeId(), NodeId(1));
  RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, silence));
  Status status = txn->Commit(context);
  cluster.sim().HealAll();
  return status;
}

// Timestamps do not follow a wall clock that has jumped.
TEST(LateHeartbeats, AGatewayNoticesThemWhateverItsWallClockShows) {
  for (const Duration jump : {Duration(-10min), Duration(10min)}) {
    Cluster cluster({.nodes = 1});
    const Status status = cluster.Run([&](const Context& context) -> Status {
      RETURN_IF_ERROR(cluster.Put(context, kKey, "0"));
      HybridClock clock(context.runtime().clock(), {});
      cluster.sim().SetWallClock(NodeId(), jump, 0);
      const RangeDescriptor first = cluster.store(NodeId(1))->ListRanges().front().descriptor;
      KvClientOptions options;
      options.routing.node = NodeId(99);
      const auto client = KvClient::Create(
          options, {.runtime = context.runtime(), .clock = clock, .first_range = [&] { return first; }});
      client->Start(context);
      const Status in_time = CommitAfterSilence(cluster, context, client->database(), Duration(0));
      const Status late = CommitAfterSilence(cluster, context, client->database(), 2 * kAbandonedAfter);
      client->Stop();
      CLUSTER_CHECK(GetError<TxnRetryError>(late) != nullptr);
      return in_time;
    });
    EXPECT_TRUE(status.ok()) << jump.count() << ": " << status.ToString();
  }
}

}  // namespace
}  // namespace orrery::kv
