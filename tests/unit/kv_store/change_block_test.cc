// Blocks of changes at a range, the readers that pass their intents, and the form of their log entries.
#include "orrery/kv/api/change_block.h"

#include <gtest/gtest.h>

#include "kv/replica/command_effects.h"
#include "orrery/storage/mvcc.h"
#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

constexpr int kChangedKeys = 1200;

std::string ChangedKey(int row) { return "\x10row" + std::to_string(10'000 + row); }
Span ChangedSpan() { return {ChangedKey(0), ChangedKey(kChangedKeys)}; }

// Puts the odd rows and deletes the even ones.
BatchRequest ChangesOf(const Transaction& txn, std::string_view value) {
  ChangeManyRequest block{.span = ChangedSpan()};
  for (int row = 0; row < kChangedKeys; ++row) {
    std::string change;
    EncodeBlockChange(row % 2 == 0 ? BlockChange() : BlockChange{value}, change);
    block.rows.Append(ChangedKey(row), change);
  }
  BatchRequest batch;
  batch.header.txn = txn;
  batch.requests = {std::move(block), HeartbeatTxnRequest{}};
  return batch;
}

Status SendChanges(Cluster& cluster, const Context& context, Transaction& txn, std::string_view value) {
  const BatchResponse response = cluster.Send(context, ChangesOf(txn, value));
  if (response.txn) txn = *response.txn;
  return response.error ? ToStatus(*response.error) : OkStatus();
}

Status CommitAndExpect(Cluster& cluster, const Context& context, const Transaction& txn, std::string_view value) {
  BatchRequest end;
  end.header.txn = txn;
  end.requests.emplace_back(EndTxnRequest{.lock_spans = {ChangedSpan()}});
  CLUSTER_CHECK(!cluster.Send(context, end).error);
  ASSIGN_OR_RETURN(const auto rows, cluster.Scan(context, ChangedSpan()));
  CLUSTER_CHECK(rows.size() == kChangedKeys / 2);
  for (int i = 0; i < kChangedKeys / 2; ++i)
    CLUSTER_CHECK(rows[i].first == ChangedKey(2 * i + 1) && rows[i].second == value);
  return cluster.CheckReplicasAgree(context);
}

TEST(ChangeBlock, IsIdempotentAndReplacesTheTransactionsOwnIntents) {
  Cluster cluster({.nodes = 3, .replication = 3});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    for (const int row : {4, 5}) RETURN_IF_ERROR(cluster.Put(context, ChangedKey(row), "old"));
    CLUSTER_CHECK(cluster.Eventually(context, 60s, [&] { return cluster.OnThreeVoters(ChangedKey(0)); }));
    Transaction txn = cluster.NewTxn(ChangedKey(0));
    for (int sent = 0; sent < 2; ++sent) RETURN_IF_ERROR(SendChanges(cluster, context, txn, "first"));
    txn.meta.sequence += 2;
    RETURN_IF_ERROR(SendChanges(cluster, context, txn, ""));  // an empty value is no deletion
    return CommitAndExpect(cluster, context, txn, "");
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(ChangeBlock, FailsAtAVersionThatItHasNotSeen) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, ChangedKey(1), "old"));
    Transaction txn = cluster.NewTxn(ChangedKey(0), uint8_t(IsolationLevel::kReadCommitted));
    RETURN_IF_ERROR(cluster.Put(context, ChangedKey(700), "newer"));
    const Status sent = SendChanges(cluster, context, txn, "lost");
    const auto* retry = GetError<TxnRetryError>(sent);
    CLUSTER_CHECK(retry != nullptr && retry->reason == RetryReason::kWriteTooOld);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(ChangeBlock, ReadersLeaveItsIntentsInPlace) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    for (const int row : {4, 905}) RETURN_IF_ERROR(cluster.Put(context, ChangedKey(row), "old"));
    Transaction txn = cluster.NewTxn(ChangedKey(0), uint8_t(IsolationLevel::kReadCommitted));
    RETURN_IF_ERROR(SendChanges(cluster, context, txn, "new"));
    for (int reads = 0; reads < 2; ++reads) {
      ASSIGN_OR_RETURN(const auto rows, cluster.Scan(context, ChangedSpan()));
      CLUSTER_CHECK(rows.size() == 2 && rows[0].second == "old" && rows[1].second == "old");
    }
    ASSIGN_OR_RETURN(const auto locks,
                     storage::MvccScanLocks(cluster.engine(NodeId(1)), ChangedSpan().start, ChangedSpan().end, 0));
    CLUSTER_CHECK(locks.size() == kChangedKeys);
    for (const storage::LockConflict& lock : locks) CLUSTER_CHECK(lock.txn.write_ts == txn.meta.write_ts);
    return CommitAndExpect(cluster, context, txn, "new");
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(CommandEffects, AreRestoredAndExpandWithinTheLimit) {
  storage::WriteBatch effects;
  effects.Put(storage::ColumnFamily::kMvcc, "key", std::string(100'000, 'x'));
  Command command{.effects = CompressEffects(effects.bytes()).value_or(""), .is_compressed = true};
  EXPECT_EQ(command.effects.size(), effects.bytes().size() / kEffectsExpansionMax + 1);
  for (const size_t size : {size_t{0}, size_t{4}, size_t{100}, command.effects.size() - 2}) {
    Command cut{.effects = command.effects.substr(0, size), .is_compressed = true};
    EXPECT_EQ(TakeEffects(cut).status().code(), Code::kDataLoss) << size;
  }
  EXPECT_EQ(TakeEffects(command).value().bytes(), effects.bytes());
  EXPECT_EQ(CompressEffects("too short to repeat itself"), std::nullopt);
}

}  // namespace
}  // namespace orrery::kv
