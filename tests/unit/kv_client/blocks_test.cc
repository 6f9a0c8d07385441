// Blocks of one transaction beside each other. What MiniCluster::fate does happens while a batch is on its way.
#include <algorithm>
#include <functional>

#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/block_pipeline.h"
#include "unit/kv_client/fixture.h"

namespace orrery::kv {
namespace {

class BlocksTest : public KvClientTest {
 protected:
  Status StartInserts(Txn& txn, const std::vector<std::string>& keys) {
    KvBlock rows;
    for (const std::string& key : keys) rows.Append(K(key), key);
    return txn.pipeline()->Start(context_, std::move(rows), {.in_flight_max = 2, .inserts = true});
  }
  // Returns the error of the earliest block, which may be one that was started before.
  Status InsertBlock(Txn& txn, const std::vector<std::string>& keys) {
    const Status started = StartInserts(txn, keys);
    RETURN_IF_ERROR(txn.pipeline()->Await(context_));
    return started;
  }
  Status StartInLockOrder(Txn& txn, const std::vector<std::string>& keys) {
    KvBlock deletions;
    for (const std::string& key : keys) deletions.Append(K(key), "");
    return txn.pipeline()->Start(context_, std::move(deletions), {.in_flight_max = 4, .keeps_lock_order = true});
  }
  // Acts once, while a batch that begins with the insertion of a block from this key on is on its way to its range.
  void WhileItIsOnItsWay(const std::string& key, std::function<void()> act, MiniCluster::Fate fate = MiniCluster::Fate::kDeliver) {
    cluster_.fate = [key, act = std::move(act), fate, done = false](const BatchRequest& request) mutable {
      const Request& first = request.requests[0];
      if (BlockOf(first) == nullptr || SpanOf(first, {}).start != K(key)) return MiniCluster::Fate::kDeliver;
      if (!std::exchange(done, true)) act();
      return fate;
    };
  }
};

TEST_F(BlocksTest, BlocksOfOneTransactionAreOnTheirWayTogether) {
  auto txn = Serializable();
  ASSERT_TRUE(InsertBlock(*txn, {"a", "b"}).ok());  // the first: it makes the record
  ASSERT_TRUE(StartInserts(*txn, {"c", "d"}).ok());
  ASSERT_TRUE(StartInserts(*txn, {"e", "z"}).ok());
  EXPECT_EQ(Get(*txn, "c") + Get(*txn, "z"), "cz");
  ASSERT_TRUE(txn->Commit(context_).ok());
  for (const char* key : {"a", "b", "c", "d", "e", "z"}) EXPECT_EQ(Committed(key), key);
}

// What was read beside it is refreshed with it, and the block keeps its number: it is the same write (T12, T19).
TEST_F(BlocksTest, ABlockThatHasToBeSentAgainWaitsForTheOthers) {
  auto txn = Serializable();
  EXPECT_EQ(Get(*txn, "q"), "-");
  ASSERT_TRUE(InsertBlock(*txn, {"a", "b"}).ok());
  ASSERT_TRUE(AutoCommit({{"d", "gone"}}).ok());
  auto eraser = db_->Begin({});
  ASSERT_TRUE(Delete(*eraser, "d").ok() && eraser->Commit(context_).ok());
  cluster_.log.clear();
  ASSERT_TRUE(StartInserts(*txn, {"c", "d"}).ok());
  ASSERT_TRUE(InsertBlock(*txn, {"e", "f"}).ok());
  EXPECT_EQ(std::count(cluster_.log.begin(), cluster_.log.end(), "n1 r2 InsertMany"), 3);
  EXPECT_TRUE(std::any_of(cluster_.log.begin(), cluster_.log.end(), [](const std::string& line) {
    return line.find("Refresh") != std::string::npos;
  }));
  ASSERT_TRUE(txn->Commit(context_).ok());
  for (const char* key : {"a", "c", "d", "e", "f"}) EXPECT_EQ(Committed(key), key);
}

// Of a block that fails the part on another range does not count, and the one beside it does.
TEST_F(BlocksTest, ABlockThatFailsTakesOnlyItselfAlong) {
  ASSERT_TRUE(AutoCommit({{"z", "there"}}).ok());
  auto txn = Serializable();
  ASSERT_TRUE(InsertBlock(*txn, {"a"}).ok());
  ASSERT_TRUE(StartInserts(*txn, {"k", "y", "z"}).ok());
  const Status failed = InsertBlock(*txn, {"e", "f"});
  const auto* condition = GetError<ConditionFailedError>(failed);
  ASSERT_TRUE(condition != nullptr && condition->key == K("z")) << failed.ToString();
  ASSERT_TRUE(txn->Commit(context_).ok());
  for (const char* key : {"a", "e", "f"}) EXPECT_EQ(Committed(key), key);
  EXPECT_EQ(Committed("k") + Committed("y") + Committed("z"), "--there");
}

// T18: nobody knows of one block whether it was written; the transaction does not happen, whatever became of the other.
TEST_F(BlocksTest, ABlockWhoseAnswerIsLostEndsTheTransaction) {
  auto txn = Serializable();
  ASSERT_TRUE(InsertBlock(*txn, {"a"}).ok());
  WhileItIsOnItsWay(
      "c", [] {}, MiniCluster::Fate::kLoseAnswer);
  ASSERT_TRUE(StartInserts(*txn, {"c"}).ok());
  const Status lost = InsertBlock(*txn, {"e"});
  ASSERT_TRUE(GetError<TxnRetryError>(lost) && GetError<TxnRetryError>(lost)->aborted()) << lost.ToString();
  EXPECT_FALSE(InsertBlock(*txn, {"g"}).ok());
  EXPECT_FALSE(txn->Commit(context_).ok());
  EXPECT_TRUE(txn->Rollback(context_).ok());
  EXPECT_EQ(Committed("a") + Committed("c") + Committed("e") + Committed("g"), "----");
}

TEST_F(BlocksTest, ARollbackToASavepointEndsTheBlocksInFlight) {
  ASSERT_TRUE(AutoCommit({{"z", "there"}}).ok());
  auto txn = Serializable();
  ASSERT_TRUE(InsertBlock(*txn, {"a"}).ok());
  const uint32_t savepoint = txn->CreateSavepoint(SavepointUse::kClient);
  ASSERT_TRUE(StartInserts(*txn, {"c"}).ok());
  ASSERT_TRUE(StartInserts(*txn, {"y", "z"}).ok());  // its duplicate is never reported
  ASSERT_TRUE(txn->RollbackTo(context_, savepoint, SavepointUse::kClient).ok());
  ASSERT_TRUE(InsertBlock(*txn, {"e"}).ok());
  ASSERT_TRUE(txn->Commit(context_).ok());
  EXPECT_EQ(Committed("a") + Committed("c") + Committed("e") + Committed("y") + Committed("z"), "a-e-there");
}

TEST_F(BlocksTest, AFailedBlockOfChangesPreventsTheCommit) {
  for (const PlantedBug bug : {PlantedBug::kNone, PlantedBug::kLosesBlockErrors}) {
    planted_ = bug;
    Reset();
    auto txn = db_->Begin({.isolation = IsolationLevel::kReadCommitted});
    (void)Get(*txn, "c");
    ASSERT_TRUE(InsertBlock(*txn, {"a"}).ok());
    ASSERT_TRUE(AutoCommit({{"c", "newer"}}).ok());
    KvBlock deletion;
    deletion.Append(K("c"), "");
    ASSERT_TRUE(txn->pipeline()->Start(context_, std::move(deletion), {}).ok());
    const bool has_committed = txn->Commit(context_).ok();
    EXPECT_EQ(has_committed, bug != PlantedBug::kNone) << "T46";
    EXPECT_TRUE(has_committed || txn->Rollback(context_).ok());
    EXPECT_EQ(Committed("c"), "newer");
  }
}

TEST_F(BlocksTest, WithdrawnBlocksDoNotHideTheErrorOfARead) {
  auto txn = db_->Begin({.isolation = IsolationLevel::kReadCommitted});
  (void)Get(*txn, "q");
  ASSERT_TRUE(InsertBlock(*txn, {"a"}).ok());
  const runtime::Context expired = context_.WithTimeout(Duration(0));
  WhileItIsOnItsWay(
      "d", [] {}, MiniCluster::Fate::kLoseRequest);
  ASSERT_TRUE(StartInLockOrder(*txn, {"d"}).ok());
  Batch read;
  read.Get(K("r"));
  EXPECT_EQ(txn->Run(expired, read).code(), Code::kDeadlineExceeded);
  EXPECT_EQ(txn->pipeline()->Await(context_).code(), Code::kDeadlineExceeded);
  EXPECT_FALSE(txn->Commit(context_).ok());
  EXPECT_TRUE(txn->Rollback(context_).ok());
}

TEST_F(BlocksTest, LaterBlocksHoldNoLocksWhileOneWaits) {
  ASSERT_TRUE(AutoCommit({{"c", "old"}, {"e", "old"}, {"z", "old"}}).ok());
  auto holder = db_->Begin({});
  ASSERT_TRUE(InsertBlock(*holder, {"d"}).ok());
  auto txn = db_->Begin({.isolation = IsolationLevel::kReadCommitted});
  ASSERT_TRUE(InsertBlock(*txn, {"a"}).ok());
  ASSERT_TRUE(StartInLockOrder(*txn, {"d"}).ok());
  ASSERT_TRUE(StartInLockOrder(*txn, {"e", "z"}).ok());
  EXPECT_EQ(cluster_.intent_count(), 4U);
  size_t intents_while_waiting = 0;
  WhileItIsOnItsWay("d", [&] {
    intents_while_waiting = cluster_.intent_count();
    EXPECT_TRUE(holder->Rollback(context_).ok());
  });
  ASSERT_TRUE(txn->pipeline()->Await(context_).ok());
  EXPECT_EQ(intents_while_waiting, 2U) << "T46";
  ASSERT_TRUE(txn->Commit(context_).ok());
  EXPECT_EQ(Committed("a") + Committed("c") + Committed("e") + Committed("z"), "aold--");
}

TEST_F(BlocksTest, NoBlockWaitsIfLaterLocksCannotBeReleased) {
  auto holder = db_->Begin({});
  ASSERT_TRUE(InsertBlock(*holder, {"d"}).ok());
  auto txn = db_->Begin({.isolation = IsolationLevel::kReadCommitted});
  ASSERT_TRUE(InsertBlock(*txn, {"a"}).ok());
  ASSERT_TRUE(StartInLockOrder(*txn, {"d"}).ok());
  ASSERT_TRUE(StartInLockOrder(*txn, {"e"}).ok());
  cluster_.fate = [](const BatchRequest& request) {
    EXPECT_TRUE(std::holds_alternative<ResolveIntentRequest>(request.requests[0])) << "T46";
    return MiniCluster::Fate::kLoseRequest;
  };
  EXPECT_EQ(txn->pipeline()->Await(context_).code(), Code::kUnavailable);
  cluster_.fate = nullptr;
  EXPECT_TRUE(txn->Rollback(context_).ok());
}

TEST_F(BlocksTest, OnlyOneRowOfALargeFirstBlockIsWrittenAlone) {
  std::vector<std::string> keys;
  for (int i = 10'000; i < 15'000; ++i) keys.push_back("b" + std::to_string(i));
  ASSERT_TRUE(AutoCommit({{keys.front(), "old"}, {keys[1], "old"}, {keys.back(), "old"}, {"c", "old"}}).ok());
  std::vector<std::pair<uint64_t, WaitPolicy>> sent;
  cluster_.fate = [&](const BatchRequest& request) {
    if (const auto* block = std::get_if<ChangeManyRequest>(&request.requests[0]))
      sent.emplace_back(block->rows.count(), request.header.wait);
    return MiniCluster::Fate::kDeliver;
  };
  auto txn = db_->Begin({.isolation = IsolationLevel::kReadCommitted});
  ASSERT_TRUE(StartInLockOrder(*txn, keys).ok());
  ASSERT_TRUE(txn->Commit(context_).ok());
  cluster_.fate = nullptr;
  EXPECT_EQ(sent, (decltype(sent){{1, WaitPolicy::kBlock}, {keys.size() - 1, WaitPolicy::kError}}));
  EXPECT_EQ(Committed(keys.front()) + Committed(keys[1]) + Committed(keys.back()) + Committed("c"), "---old");
}

}  // namespace
}  // namespace orrery::kv
