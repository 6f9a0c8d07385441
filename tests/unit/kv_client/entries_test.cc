// What a row brings along: entries of its indexes, and locks on the rows that it refers to.
#include "orrery/kv/api/seen_rows.h"
#include "orrery/kv/client/kv_client.h"
#include "unit/kv_client/fixture.h"

namespace orrery::kv {
namespace {

// Entries of an index wait beside their row, without a lock of their own.
class EntriesTest : public KvClientTest {
 protected:
  Status AskForParent(Txn& txn, const std::string& key, GetMode mode) {
    Batch batch;
    batch.Get(K(key), LockStrength::kKeyShared, LockDurability::kConfirmed);
    std::get<GetRequest>(batch.requests[0]).mode = mode;
    return txn.Run(context_, batch);
  }
};

TEST_F(EntriesTest, IndexEntriesLeaveWithTheirRow) {
  ASSERT_TRUE(AutoCommit({{"a", "1"}, {"i1", "a"}}).ok());
  auto txn = db_->Begin({});
  EXPECT_EQ(LockingGet(*txn, "a"), "1");
  const size_t before = cluster_.log.size();
  Batch batch;
  batch.Put(K("a"), "2");
  batch.DeleteEntry(K("i1"));
  batch.PutEntry(K("i2"), "a");
  ASSERT_TRUE(txn->Run(context_, batch).ok());
  EXPECT_EQ(cluster_.log.size(), before);
  EXPECT_EQ(Get(*txn, "i1") + Get(*txn, "i2"), "-a");
  const uint32_t savepoint = txn->CreateSavepoint(SavepointUse::kStatement);
  Batch undone;
  undone.DeleteEntry(K("i2"));
  undone.PutEntry(K("i3"), "a");
  ASSERT_TRUE(txn->Run(context_, undone).ok());
  EXPECT_EQ(Get(*txn, "i2") + Get(*txn, "i3"), "-a");
  ASSERT_TRUE(txn->RollbackTo(context_, savepoint, SavepointUse::kStatement).ok());
  EXPECT_EQ(Get(*txn, "i2") + Get(*txn, "i3"), "a-");
  ASSERT_TRUE(txn->Commit(context_).ok());
  EXPECT_EQ(cluster_.log.back(), "n1 r2 CPut Delete Put EndTxn");
  EXPECT_EQ(Committed("a") + Committed("i1") + Committed("i2") + Committed("i3"), "2-a-");
  EXPECT_EQ(cluster_.intent_count() + cluster_.record_count(), 0u);
}

// Those of a unique index are locked, and leave with the row all the same: on condition of what they were.
TEST_F(EntriesTest, UniqueEntriesAreOneRoundWithTheirRow) {
  ASSERT_TRUE(AutoCommit({{"a", "1"}, {"i1", "a"}}).ok());
  auto txn = db_->Begin({});
  EXPECT_EQ(LockingGet(*txn, "a"), "1");
  Batch batch;
  batch.Put(K("a"), "2");
  batch.requests.emplace_back(ConditionalPutRequest{.key = K("i1"), .value = {}, .expected = "a", .deletes = 1});
  batch.Insert(K("i2"), "a");
  ASSERT_TRUE(txn->Run(context_, batch).ok());
  EXPECT_EQ(cluster_.log.back(), "n1 r2 Get Get");  // locks in memory
  ASSERT_TRUE(txn->Commit(context_).ok());
  EXPECT_EQ(cluster_.log.back(), "n1 r2 CPut CPut CPut EndTxn");
  EXPECT_EQ(Committed("a") + Committed("i1") + Committed("i2"), "2-a");
  EXPECT_EQ(cluster_.intent_count() + cluster_.record_count(), 0u);
}

// An entry that was given up with a savepoint says nothing of its key any more: somebody else may have it.
TEST_F(EntriesTest, AnEntryThatWasUndoneHoldsNothing) {
  ASSERT_TRUE(AutoCommit({{"a", "1"}, {"i1", "a"}}).ok());
  auto txn = db_->Begin({});
  LockingGet(*txn, "a");
  const uint32_t savepoint = txn->CreateSavepoint(SavepointUse::kStatement);
  Batch batch;
  batch.DeleteEntry(K("i1"));
  ASSERT_TRUE(txn->Run(context_, batch).ok());
  ASSERT_TRUE(txn->RollbackTo(context_, savepoint, SavepointUse::kStatement).ok());
  EXPECT_NE(GetError<ConditionFailedError>(Insert(*txn, "i1", "b")), nullptr);
}

// A lock that the commit confirms costs no round of its own, and what it protects is certain (T23).
TEST_F(EntriesTest, T23TheCommitConfirmsLocksInMemory) {
  ASSERT_TRUE(AutoCommit({{"d", "parent"}, {"x", "parent"}}).ok());
  const auto ask = [&](Txn& txn, const std::string& key) {
    Batch batch;
    batch.Get(K(key), LockStrength::kKeyShared, LockDurability::kConfirmed);
    EXPECT_TRUE(txn.Run(context_, batch).ok());
    return std::get<GetResponse>(batch.responses[0]).value.value_or("-");
  };
  for (const bool parent_goes : {false, true}) {
    for (const bool at_once : {true, false}) {
      auto txn = db_->Begin({});
      EXPECT_EQ(ask(*txn, "d"), "parent");
      if (parent_goes) {
        ASSERT_TRUE(AutoDelete("d").ok());  // the mini cluster keeps no locks in memory
        txn->BeginStatement();
      }
      Batch child;
      child.Insert(K("c"), "p");
      Status status = at_once ? txn->RunAndCommit(context_, child) : txn->Run(context_, child);
      if (!at_once) status = txn->Commit(context_);
      EXPECT_EQ(status.ok(), !parent_goes) << status.ToString();
      if (parent_goes) {
        EXPECT_NE(GetError<TxnRetryError>(status), nullptr) << status.ToString();
      }
      EXPECT_EQ(cluster_.log.back(), "n1 r2 CPut Get EndTxn");
      EXPECT_EQ(Committed("c"), parent_goes ? "-" : "p");
      ASSERT_TRUE(txn->Rollback(context_).ok());
      ASSERT_TRUE(AutoDelete("c").ok());
      ASSERT_TRUE(AutoCommit({{"d", "parent"}}).ok());
    }
  }
  EXPECT_EQ(cluster_.intent_count(), 0u);
}

// A parent that is taken for granted costs no request: the commit is the first to look for it.
TEST_F(EntriesTest, T23TheCommitLooksForWhatWasTakenForGranted) {
  ASSERT_TRUE(AutoCommit({{"d", "parent"}}).ok());
  for (const std::string parent : {"e", "d"}) {
    auto txn = db_->Begin({});
    const size_t before = cluster_.log.size();
    ASSERT_TRUE(AskForParent(*txn, parent, GetMode::kTakenForGranted).ok());
    Batch child;
    child.Insert(K("c"), parent);
    const Status status = txn->RunAndCommit(context_, child);
    EXPECT_EQ(cluster_.log.size(), before + 1);
    EXPECT_EQ(cluster_.log.back(), "n1 r2 CPut Get EndTxn");
    EXPECT_EQ(GetError<TxnRetryError>(status) != nullptr, parent == "e") << status.ToString();
    ASSERT_TRUE(txn->Rollback(context_).ok());
    EXPECT_EQ(Committed("c"), parent == "e" ? "-" : "d");
  }
  auto idle = db_->Begin({});
  const size_t before = cluster_.log.size();
  ASSERT_TRUE(AskForParent(*idle, "d", GetMode::kTakenForGranted).ok());
  ASSERT_TRUE(idle->Rollback(context_).ok());
  EXPECT_EQ(cluster_.log.size(), before);
}

// Rows that are too many to wait leave as intents, and nothing that waits takes the confirmation along.
TEST_F(EntriesTest, T23WritesThatLeftEarlyAreConfirmedToo) {
  constexpr int kChildren = 40;
  for (const GetMode mode : {GetMode::kPlain, GetMode::kTakenForGranted}) {
    for (const bool parent_goes : {true, false}) {
      ASSERT_TRUE(AutoCommit({{"d", "parent"}}).ok());
      auto txn = db_->Begin({});
      ASSERT_TRUE(AskForParent(*txn, "d", mode).ok());
      if (parent_goes) {
        ASSERT_TRUE(AutoDelete("d").ok());  // the mini cluster keeps no locks in memory
      }
      const std::string name = "c" + std::to_string(int(mode)) + "/";
      Batch children;
      for (int i = 0; i < kChildren; ++i) children.Insert(K(name + std::to_string(i)), "d");
      ASSERT_TRUE(txn->Run(context_, children).ok());
      const Status status = txn->Commit(context_);
      EXPECT_EQ(GetError<TxnRetryError>(status) != nullptr, parent_goes) << status.ToString();
      ASSERT_TRUE(txn->Rollback(context_).ok());
      EXPECT_EQ(Committed(name + "0"), parent_goes ? "-" : "d");
    }
  }
}

// Its own rows are certain with its own commit, and what a savepoint took back is not asked for.
TEST_F(EntriesTest, T23OnlyWhatIsNeededIsConfirmed) {
  ASSERT_TRUE(AutoCommit({{"d", "1"}, {"e", "1"}}).ok());
  auto txn = db_->Begin({});
  LockingGet(*txn, "d");
  ASSERT_TRUE(Put(*txn, "d", "2").ok());
  Batch asked;
  asked.Get(K("d"), LockStrength::kKeyShared, LockDurability::kConfirmed);
  ASSERT_TRUE(txn->Run(context_, asked).ok());
  EXPECT_EQ(std::get<GetResponse>(asked.responses[0]).value, "2");
  const uint32_t savepoint = txn->CreateSavepoint(SavepointUse::kClient);
  Batch other;
  other.Get(K("e"), LockStrength::kKeyShared, LockDurability::kConfirmed);
  ASSERT_TRUE(txn->Run(context_, other).ok());
  ASSERT_TRUE(txn->RollbackTo(context_, savepoint, SavepointUse::kClient).ok());
  ASSERT_TRUE(txn->Commit(context_).ok());
  EXPECT_EQ(cluster_.log.back(), "n1 r2 CPut EndTxn");
}

// A statement that has locked a row by a subquery reads it, and locks it, once more for its change.
TEST_F(EntriesTest, ARowThatIsHeldIsReadOnceAStatement) {
  ASSERT_TRUE(AutoCommit({{"a", "1"}}).ok());
  auto txn = db_->Begin({});
  EXPECT_EQ(LockingGet(*txn, "a"), "1");
  const size_t before = cluster_.log.size();
  EXPECT_EQ(Get(*txn, "a"), "1");
  EXPECT_EQ(LockingGet(*txn, "a"), "1");
  EXPECT_EQ(cluster_.log.size(), before);
  ASSERT_TRUE(AutoCommit({{"a", "2"}}).ok());  // the lock is lost: the mini cluster keeps none in memory
  txn->BeginStatement();
  EXPECT_EQ(Get(*txn, "a"), "2");
}

// Plain reads take what waits with them; it is not sent for their sake.
TEST_F(EntriesTest, ScansSeeWhatWaits) {
  ASSERT_TRUE(AutoCommit({{"a", "1"}, {"b", "1"}, {"c", "1"}, {"e", "1"}}).ok());
  auto txn = db_->Begin({});
  for (const char* key : {"a", "b"}) LockingGet(*txn, key);
  ASSERT_TRUE(Put(*txn, "a", "2").ok());
  ASSERT_TRUE(Delete(*txn, "b").ok());
  ASSERT_TRUE(Insert(*txn, "d", "2").ok());
  ASSERT_TRUE(Insert(*txn, "f", "2").ok());
  const std::vector<std::string> all = {"a2", "c1", "d2", "e1", "f2"};
  for (const Direction direction : {Direction::kForward, Direction::kReverse}) {
    for (const uint64_t limit : {0, 1, 2, 3}) {
      std::vector<std::string> seen;
      std::optional<Span> rest = Span{K("a"), K("z")};
      while (rest) {
        Batch scan;
        scan.max_keys = limit;
        scan.Scan(*rest, direction);
        ASSERT_TRUE(txn->Run(context_, scan).ok());
        const auto& answer = std::get<ScanResponse>(scan.responses[0]);
        for (auto row = answer.rows.Begin(); row.Next();)
          seen.push_back(std::string(row.key().substr(K("").size())) + std::string(row.value()));
        rest = answer.resume;
      }
      if (direction == Direction::kReverse) std::reverse(seen.begin(), seen.end());
      EXPECT_EQ(seen, all) << "limit " << limit;
    }
  }
  EXPECT_EQ(cluster_.intent_count(), 0u);
  ASSERT_TRUE(txn->Commit(context_).ok());
  EXPECT_EQ(Committed("a") + Committed("b") + Committed("d") + Committed("f"), "2-22");
}

}  // namespace
}  // namespace orrery::kv
