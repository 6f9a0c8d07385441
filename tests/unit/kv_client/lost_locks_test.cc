// T33: a transaction that has lost a row lock does not commit, however it ends and whether or not it wrote the row.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "orrery/base/knobs.h"
#include "orrery/kv/api/lost_lock.h"
#include "unit/kv_client/fixture.h"

namespace orrery::kv {
namespace {

class LostLocksTest : public KvClientTest {
 protected:
  // Locks the row "a" in memory. A new leaseholder then knows neither the lock nor the transaction.
  std::unique_ptr<Txn> LockAndLose() {
    EXPECT_TRUE(AutoCommit({{"a", "0"}}).ok());
    auto txn = db_->Begin({});
    EXPECT_EQ(LockingGet(*txn, "a"), "0");
    cluster_.ForgetMarks();
    return txn;
  }

  std::unique_ptr<Txn> LockDurably() {
    auto txn = db_->Begin({});
    Batch lock;
    lock.Get(K("a"), LockStrength::kExclusive, LockDurability::kReplicated);
    EXPECT_TRUE(txn->Run(context_, lock).ok());
    return txn;
  }
};

TEST_F(LostLocksTest, AnUnwrittenRowFailsEachKindOfCommit) {
  Reset(1 << 20, true);
  // An intent, a one-phase commit, and a parallel commit with another range.
  for (const std::string key : {"b", "c", "z"}) {
    const auto txn = LockAndLose();
    ASSERT_TRUE((key == "b" ? Put(*txn, key, "1") : Insert(*txn, key, "1")).ok()) << key;
    const Status status = txn->Commit(context_);
    EXPECT_NE(GetError<TxnRetryError>(status), nullptr) << key << ": " << status.ToString();
    EXPECT_TRUE(txn->Rollback(context_).ok());
    EXPECT_EQ(Committed(key), "-");
  }
}

TEST_F(LostLocksTest, AnUnwrittenRowFailsPrepare) {
  for (const std::string key : {"b", "c"}) {
    const auto txn = LockAndLose();
    if (key == "c") txn->ExpectManyWrites();  // as for a trigger, so that a flush empties the buffer
    ASSERT_TRUE(Insert(*txn, key, "1").ok());
    const Status status = txn->Prepare(context_, [](const auto&) { return OkStatus(); });
    EXPECT_NE(GetError<TxnRetryError>(status), nullptr) << key << ": " << status.ToString();
  }
}

TEST_F(LostLocksTest, AWrittenRowIsProtectedByItsWrite) {
  for (const bool is_buffered : {false, true}) {
    const auto txn = LockAndLose();
    if (!is_buffered) {
      ASSERT_TRUE(Put(*txn, "b", "1").ok());  // which is not locked, and so ends the buffering
    }
    ASSERT_TRUE(Put(*txn, "a", "1").ok());
    EXPECT_TRUE(txn->Commit(context_).ok());
    EXPECT_EQ(Committed("a"), "1");
  }
}

TEST_F(LostLocksTest, ACommitWithoutWritesConfirmsItsLocksAfterMissedHeartbeats) {
  for (const bool is_cut_off : {false, true}) {
    const auto txn = LockDurably();
    runtime_.Advance(2 * kAbandonedAfter);
    if (is_cut_off) cluster_.fate = [](const BatchRequest&) { return MiniCluster::Fate::kLoseRequest; };
    const Status status = txn->Commit(context_);
    EXPECT_EQ(status.ok(), !is_cut_off);
    EXPECT_EQ(GetError<TxnRetryError>(status) != nullptr, is_cut_off) << status.ToString();
    cluster_.fate = nullptr;
  }
}

// T47: the range has removed the intents of an aborted transaction, and may have forgotten its fence.
TEST_F(LostLocksTest, AnAbortedTransactionReturnsNoResultAfterMissedHeartbeats) {
  for (const bool is_delegated : {false, true}) {
    BatchRequest abort{{}, {EndTxnRequest{.outcome = TxnStatus::kAborted}}};
    cluster_.fate = [&](const BatchRequest& request) {
      if (request.header.txn) abort.header.txn = request.header.txn;
      return MiniCluster::Fate::kDeliver;
    };
    const auto txn = LockDurably();
    cluster_.fate = nullptr;
    runtime_.Advance(2 * kAbandonedAfter);
    ASSERT_FALSE(client_->sender().Send(context_, abort).error);
    Batch get;
    get.Get(K("a"));
    const DelegatedRead scan{.span = {K("a"), K("b")}, .read = [](const BatchHeader&) { return std::vector<Span>(); }};
    const Status status = is_delegated ? txn->Delegate(context_, scan) : txn->Run(context_, get);
    EXPECT_NE(GetError<TxnRetryError>(status), nullptr) << is_delegated << ": " << status.ToString();
    EXPECT_TRUE(txn->Rollback(context_).ok());
  }
}

TEST_F(LostLocksTest, AResultNeedsAResponseToTheHeartbeatThatConfirmsIt) {
  const auto txn = LockDurably();
  runtime_.Advance(2 * kAbandonedAfter);
  cluster_.fate = [](const BatchRequest& request) {
    const bool is_heartbeat = std::holds_alternative<HeartbeatTxnRequest>(request.requests[0]);
    return is_heartbeat ? MiniCluster::Fate::kLoseRequest : MiniCluster::Fate::kDeliver;
  };
  Batch get;
  get.Get(K("z"));
  const Status status = txn->Run(context_, get);
  EXPECT_NE(GetError<TxnRetryError>(status), nullptr) << status.ToString();
  cluster_.fate = nullptr;
  EXPECT_FALSE(txn->Commit(context_).ok());
}

// A buffered write needs an unreplicated lock, or an insertion of its key would not wait for it.
TEST_F(LostLocksTest, LocksBeyondALimitAreReplicatedAndTheirWritesSent) {
  ASSERT_TRUE(AutoCommit({{"c0", "0"}, {"d", "0"}}).ok());
  ASSERT_TRUE(SetKnobs("client.unreplicated_locks_max=low").ok());
  std::string sent;
  cluster_.fate = [&](const BatchRequest& batch) {
    if (const auto* get = std::get_if<GetRequest>(&batch.requests.front()))
      sent += get->durability == LockDurability::kReplicated ? 'r' : 'm';
    return MiniCluster::Fate::kDeliver;
  };
  const auto txn = db_->Begin({});
  txn->ExpectManyWrites();
  for (const std::string prefix : {"b", "c"}) {
    Batch locks;
    for (int i = 0; i < 4; ++i) locks.Get(K(prefix + std::to_string(i)), LockStrength::kExclusive);
    EXPECT_TRUE(txn->Run(context_, locks).ok());
  }
  EXPECT_EQ(LockingGet(*txn, "d"), "0");
  EXPECT_EQ(sent, "mrm");
  cluster_.log.clear();
  EXPECT_TRUE(Delete(*txn, "c0").ok());
  EXPECT_FALSE(cluster_.log.empty()) << "the deletion was buffered";
  cluster_.fate = nullptr;
  EXPECT_TRUE(SetKnobs("").ok());
}

TEST_F(LostLocksTest, AStatementRunsAgainOnlyOnce) {
  const auto txn = db_->Begin({});
  const auto may_run_again = [&](uint32_t savepoint) {
    EXPECT_TRUE(txn->RollbackTo(context_, savepoint, SavepointUse::kStatement).ok());
    return txn->RestartStatement(context_, LostLockError({})).ok();
  };
  const auto count_nested_runs = [&] {  // as of a routine's second statement
    EXPECT_TRUE(Put(*txn, "a", "1").ok());
    const uint32_t savepoint = txn->CreateSavepoint(SavepointUse::kStatement);
    int runs = 1;
    while (runs < 10 && may_run_again(savepoint)) ++runs;
    txn->ReleaseSavepoint(savepoint);
    return runs;
  };
  for (int statement = 0; statement < 2; ++statement) {
    const uint32_t savepoint = txn->CreateSavepoint(SavepointUse::kStatement);
    EXPECT_EQ(count_nested_runs(), 2);
    EXPECT_TRUE(may_run_again(savepoint));
    EXPECT_EQ(count_nested_runs(), 1);
    EXPECT_FALSE(may_run_again(savepoint));
    txn->ReleaseSavepoint(savepoint);
  }
}

}  // namespace
}  // namespace orrery::kv
