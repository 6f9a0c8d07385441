// T22: a transaction whose heartbeats are late is abandoned only if no gateway knows of it.
#include <gtest/gtest.h>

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

}  // namespace
}  // namespace orrery::kv
