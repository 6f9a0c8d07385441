// Commits over two ranges in one round, as their coordinator drives them (docs/design/commits.md).
#include <algorithm>
#include <set>

#include "orrery/kv/api/errors.h"
#include "unit/kv_client/fixture.h"

namespace orrery::kv {
namespace {

using Fate = MiniCluster::Fate;

class ParallelCommitTest : public KvClientTest {
 protected:
  ParallelCommitTest() {
    Reset(1 << 20, true);
    EXPECT_TRUE(AutoCommit({{"a", "0"}}).ok());  // knows the ranges from now on
    EXPECT_TRUE(AutoCommit({{"x", "0"}}).ok());
    cluster_.log.clear();
  }
  // As UPDATE does: each write waits for the commit under a lock.
  std::unique_ptr<Txn> WriteBoth(IsolationLevel isolation = IsolationLevel::kReadCommitted) {
    auto txn = db_->Begin({.isolation = isolation});
    for (const std::string key : {"a", "x"}) {
      EXPECT_EQ(LockingGet(*txn, key), "0");
      EXPECT_TRUE(Put(*txn, key, "1").ok());
    }
    cluster_.log.clear();
    return txn;
  }
  // What happens to the first batch that writes the key. Those that end or recover transactions arrive.
  void Lose(const std::string& key, Fate what) {
    cluster_.fate = [key, what, lost = false](const BatchRequest& batch) mutable {
      const bool writes = std::any_of(batch.requests.begin(), batch.requests.end(), [&](const Request& r) {
        const auto* cput = std::get_if<ConditionalPutRequest>(&r);
        return cput && cput->key == K(key);
      });
      if (!writes || lost) return Fate::kDeliver;
      lost = true;
      return what;
    };
  }
  size_t CountInLog(const std::string& word) const {
    return size_t(std::count_if(cluster_.log.begin(), cluster_.log.end(),
                                [&](const std::string& line) { return line.find(word) != std::string::npos; }));
  }
};

TEST_F(ParallelCommitTest, WritesAndRecordLeaveTogether) {
  const auto txn = WriteBoth();
  ASSERT_TRUE(txn->Commit(context_).ok());
  EXPECT_EQ(Committed("a") + Committed("x"), "11");
  EXPECT_EQ(cluster_.intent_count(), 0u);
  ASSERT_GE(cluster_.log.size(), 2u);
  std::vector<std::string> first(cluster_.log.begin(), cluster_.log.begin() + 2);
  std::sort(first.begin(), first.end());
  EXPECT_EQ(first, (std::vector<std::string>{"n1 r2 CPut EndTxn", "n2 r3 CPut"}));
  EXPECT_EQ(CountInLog("CPut"), 2u);  // the rest is not waited for: the record, then the locks
  EXPECT_EQ(cluster_.log[2], "n1 r2 Recover");
}

TEST_F(ParallelCommitTest, AStatementThatIsAllOfItsTransactionToo) {
  ASSERT_TRUE(AutoCommit({{"b", "2"}, {"y", "2"}}).ok());
  EXPECT_EQ(Committed("b") + Committed("y"), "22");
  EXPECT_EQ(cluster_.intent_count(), 0u);
  EXPECT_EQ(CountInLog("Put"), 2u);
}

TEST_F(ParallelCommitTest, T41AfterALossTheCommitIsWithdrawnAndRepeated) {
  for (const Fate fate : {Fate::kLoseAnswer, Fate::kLoseRequest}) {
    for (const std::string key : {"a", "x"}) {
      const auto txn = WriteBoth();
      Lose(key, fate);
      EXPECT_TRUE(txn->Commit(context_).ok()) << key;
      EXPECT_EQ(CountInLog("CPut"), fate == Fate::kLoseAnswer ? 4u : 3u);
      EXPECT_EQ(Committed("a") + Committed("x"), "11");
      EXPECT_EQ(cluster_.intent_count(), 0u);
      cluster_.fate = {};
      ASSERT_TRUE(AutoCommit({{"a", "0"}, {"x", "0"}}).ok());
    }
  }
}

// The old ID has committed here, although the coordinator cannot know that.
TEST_F(ParallelCommitTest, T41AnUnknownOutcomeIsNotRepeatedUnderANewId) {
  for (const PlantedBug bug : {PlantedBug::kNone, PlantedBug::kRenamesUnrefused}) {
    planted_ = bug;
    Reset(1 << 20, true);
    const auto txn = WriteBoth();
    std::set<std::string> writers;
    cluster_.fate = [&](const BatchRequest& batch) {
      const auto* heartbeat = std::get_if<HeartbeatTxnRequest>(&batch.requests[0]);
      if (heartbeat && heartbeat->withdraws != 0) return Fate::kLoseRequest;
      const auto* cput = std::get_if<ConditionalPutRequest>(&batch.requests[0]);
      if (!cput) return Fate::kDeliver;
      writers.insert(batch.header.txn->meta.id);
      return cput->key == K("x") && writers.size() == 1 ? Fate::kLoseAnswer : Fate::kDeliver;
    };
    const Status status = txn->Commit(context_);
    cluster_.fate = {};
    EXPECT_EQ(writers.size(), bug == PlantedBug::kNone ? 1u : 2u);
    if (bug != PlantedBug::kNone) continue;
    EXPECT_TRUE(status.ok()) << status.ToString();
    EXPECT_EQ(Committed("a") + Committed("x"), "11");
    ASSERT_TRUE(AutoCommit({{"a", "0"}, {"x", "0"}}).ok());
  }
}

// T18, B37: without buffered writes, nothing is sent again, and the coordinator recovers the record.
TEST_F(ParallelCommitTest, ASingleBatchCommitsOnlyIfAllOfItHasArrived) {
  for (const Fate fate : {Fate::kLoseRequest, Fate::kLoseAnswer}) {
    cluster_.fate = [fate](const BatchRequest& batch) {
      const auto* put = std::get_if<PutRequest>(&batch.requests.front());
      return put && put->key == K("x") ? fate : Fate::kDeliver;
    };
    const Status status = AutoCommit({{"a", "1"}, {"x", "1"}});
    EXPECT_TRUE(fate == Fate::kLoseAnswer ? status.ok() : status.sqlstate() == "40001") << status.ToString();
    EXPECT_EQ(Committed("a") + Committed("x"), status.ok() ? "11" : "00");
    EXPECT_EQ(cluster_.intent_count(), 0u);
  }
}

// T14: the lock's holder may be a reader that waits for as long as the record is STAGING.
TEST_F(ParallelCommitTest, AStagedWriteGivesWayToALock) {
  const auto holder = db_->Begin({});
  ASSERT_TRUE(Put(*holder, "y", "2").ok());
  Batch scan;  // sends the buffered write
  scan.Scan({K("y"), K("z")}, Direction::kForward, LockStrength::kKeyShared);
  ASSERT_TRUE(holder->Run(context_, scan).ok());
  ASSERT_EQ(cluster_.intent_count(), 1u);
  cluster_.fate = [&](const BatchRequest& batch) {
    const bool is_staged = batch.header.txn && batch.header.txn->status == TxnStatus::kStaging;
    if (is_staged && std::holds_alternative<PutRequest>(batch.requests[0])) {
      EXPECT_NE(batch.header.lock_timeout_ns, 0u);
    }
    const auto* heartbeat = std::get_if<HeartbeatTxnRequest>(&batch.requests[0]);
    if (heartbeat && heartbeat->withdraws != 0) {
      EXPECT_TRUE(holder->Rollback(context_).ok());
    }
    return Fate::kDeliver;
  };
  ASSERT_TRUE(AutoCommit({{"b", "1"}, {"y", "1"}}).ok());
  cluster_.fate = {};
  EXPECT_EQ(Committed("b") + Committed("y"), "11");
  EXPECT_EQ(cluster_.intent_count(), 0u);
}

// Of the key that the statement inserts, and not "the transaction was aborted".
TEST_F(ParallelCommitTest, AFailedConditionIsTold) {
  auto txn = db_->Begin({});
  Batch batch;
  batch.Insert(K("c"), "1");
  batch.Insert(K("x"), "1");
  const Status status = txn->RunAndCommit(context_, batch);
  const auto* failed = GetError<ConditionFailedError>(status);
  ASSERT_TRUE(failed) << status.ToString();
  EXPECT_EQ(failed->key, K("x"));
  EXPECT_TRUE(txn->Rollback(context_).ok());
  EXPECT_EQ(Committed("c") + Committed("x"), "-0");
  EXPECT_EQ(cluster_.intent_count(), 0u);
}

// B38: a write that a later reader has moved up is no proof; the record says COMMITTED at the later timestamp.
TEST_F(ParallelCommitTest, AWriteAboveTheStagedTimestampIsCommittedByTheRecord) {
  for (const IsolationLevel isolation : {IsolationLevel::kReadCommitted, IsolationLevel::kSerializable}) {
    const auto txn = WriteBoth(isolation);
    cluster_.fate = [&, seen = false](const BatchRequest& batch) mutable {  // as the parts leave, somebody reads ahead
      const bool writes = std::holds_alternative<ConditionalPutRequest>(batch.requests[0]);
      if (writes && !seen) cluster_.ReadAt(K("x"), {clock_.Now().wall_ns + 100'000'000, 0});
      seen = seen || writes;
      return Fate::kDeliver;
    };
    ASSERT_TRUE(txn->Commit(context_).ok());
    EXPECT_EQ(Committed("a") + Committed("x"), "11");
    EXPECT_EQ(CountInLog("EndTxn"), 2u);
    cluster_.fate = {};
    runtime_.Advance(200ms);
    ASSERT_TRUE(AutoCommit({{"a", "0"}, {"x", "0"}}).ok());
  }
}

// T49: other regions compare physical clocks, and the hybrid clock can be ahead of this node's.
TEST_F(ParallelCommitTest, OnlyARegionalCommitWaitsForThePhysicalClock) {
  for (const bool is_regional : {false, true}) {
    ASSERT_TRUE(clock_.Update({clock_.PhysicalNowNs() + 200'000'000, 0}).ok());
    TxnOptions options;
    options.is_regional = is_regional;
    const auto txn = db_->Begin(options);
    ASSERT_TRUE(Put(*txn, "a", "1").ok());
    ASSERT_TRUE(txn->Commit(context_).ok());
    EXPECT_EQ(clock_.PhysicalNowNs() >= txn->commit_timestamp().wall_ns, is_regional);
  }
}

}  // namespace
}  // namespace orrery::kv
