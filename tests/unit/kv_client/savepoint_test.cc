// Savepoints of clients, and cursors that run while their transaction writes.
#include <random>

#include "support/repetitions.h"
#include "unit/kv_client/fixture.h"

namespace orrery::kv {
namespace {

class SavepointTest : public KvClientTest {
 protected:
  Status RollbackTo(Txn& txn, uint32_t savepoint) { return txn.RollbackTo(context_, savepoint, SavepointUse::kClient); }
  std::string Scan(Txn& txn, const std::string& from, const std::string& to) {
    Batch batch;
    batch.Scan({K(from), K(to)});
    const Status s = txn.Run(context_, batch);
    if (!s.ok()) return s.ToString();
    std::string out;
    for (auto row = std::get<ScanResponse>(batch.responses[0]).rows.Begin(); row.Next();) out += row.value();
    return out;
  }
  std::string ScanView(Txn& txn, ReadView& view, const std::string& from, const std::string& to) {
    txn.ExchangeView(view);
    std::string out = Scan(txn, from, to);
    txn.ExchangeView(view);
    return out;
  }
};

TEST_F(SavepointTest, T30RollbackGivesBackWhatWasLockedSince) {
  ASSERT_TRUE(AutoCommit({{"a", "0"}, {"b", "0"}, {"z", "0"}}).ok());
  auto txn = db_->Begin({});
  ASSERT_TRUE(Put(*txn, "a", "1").ok());
  const uint32_t savepoint = txn->CreateSavepoint(SavepointUse::kClient);
  ASSERT_TRUE(Put(*txn, "b", "2").ok());
  ASSERT_TRUE(Put(*txn, "z", "2").ok());
  EXPECT_FALSE(AutoCommit({{"b", "other"}}).ok());
  ASSERT_TRUE(RollbackTo(*txn, savepoint).ok());
  EXPECT_EQ(cluster_.intent_count(), 1u);
  EXPECT_TRUE(AutoCommit({{"b", "other"}, {"z", "other"}}).ok());
  EXPECT_FALSE(AutoCommit({{"a", "other"}}).ok());
  ASSERT_TRUE(txn->Commit(context_).ok());
  EXPECT_EQ(Committed("a") + Committed("b") + Committed("z"), "1otherother");
}

// The client has learnt that the row exists, and only the lock kept that true.
TEST_F(SavepointTest, T12ACheckWhoseLockWasReleasedIsRefreshed) {
  ASSERT_TRUE(AutoCommit({{"parent", "0"}}).ok());
  auto txn = Serializable();
  const uint32_t savepoint = txn->CreateSavepoint(SavepointUse::kClient);
  Batch check;
  check.Get(K("parent"), LockStrength::kKeyShared, LockDurability::kConfirmed);
  ASSERT_TRUE(txn->Run(context_, check).ok());
  ASSERT_TRUE(RollbackTo(*txn, savepoint).ok());
  ASSERT_TRUE(AutoDelete("parent").ok());
  EXPECT_EQ(Get(*Serializable(), "result"), "-");  // the transaction must commit after the deletion
  Status status = Put(*txn, "result", "the parent exists");
  if (status.ok()) status = txn->Commit(context_);
  EXPECT_NE(GetError<TxnRetryError>(status), nullptr) << status.ToString();
}

TEST_F(SavepointTest, T30AStatementsSavepointKeepsLocks) {
  auto txn = db_->Begin({});
  const uint32_t savepoint = txn->CreateSavepoint(SavepointUse::kStatement);
  ASSERT_TRUE(Put(*txn, "a", "1").ok());
  ASSERT_TRUE(txn->RollbackTo(context_, savepoint, SavepointUse::kStatement).ok());
  EXPECT_FALSE(AutoCommit({{"a", "other"}}).ok());
  ASSERT_TRUE(txn->Rollback(context_).ok());
}

// Over its budget the transaction has no list of what it locked since; the ranges know by sequence number.
TEST_F(SavepointTest, T30ManyLocksAreGivenBackAsWell) {
  Reset(/*span_bytes_max=*/1000);
  auto txn = db_->Begin({});
  ASSERT_TRUE(Put(*txn, "a050x", "kept").ok());
  const uint32_t savepoint = txn->CreateSavepoint(SavepointUse::kClient);
  for (int i = 100; i < 200; ++i) ASSERT_TRUE(Put(*txn, "a" + std::to_string(i), "v").ok());
  ASSERT_TRUE(RollbackTo(*txn, savepoint).ok());
  EXPECT_EQ(cluster_.intent_count(), 1u);
  ASSERT_TRUE(txn->Commit(context_).ok());
  EXPECT_EQ(Committed("a050x") + Committed("a150"), "kept-");
}

// 57014, 55P03, a lost answer: nobody knows what became of the last write, and it does not matter after the rollback.
TEST_F(SavepointTest, ATransactionGoesOnAfterAnErrorOfUnknownEffect) {
  for (const auto fate : {MiniCluster::Fate::kLoseRequest, MiniCluster::Fate::kLoseAnswer}) {
    auto txn = db_->Begin({});
    ASSERT_TRUE(Put(*txn, "a", "1").ok());
    const uint32_t savepoint = txn->CreateSavepoint(SavepointUse::kClient);
    const auto cancelled = context_.WithCancel();
    cluster_.fate = [&](const BatchRequest&) {
      cancelled.Cancel();
      return fate;
    };
    Batch batch;
    batch.Put(K("b"), "2");
    EXPECT_FALSE(txn->Run(cancelled.context, batch).ok());
    cluster_.fate = nullptr;
    EXPECT_NE(Get(*txn, "a"), "1");  // it has failed until then
    ASSERT_TRUE(RollbackTo(*txn, savepoint).ok());
    EXPECT_EQ(Get(*txn, "a") + Get(*txn, "b"), "1-");
    ASSERT_TRUE(txn->Commit(context_).ok());
    EXPECT_EQ(Committed("a") + Committed("b"), "1-");
    EXPECT_EQ(cluster_.intent_count(), 0u);
    ASSERT_TRUE(AutoCommit({{"a", "0"}}).ok());
  }
}

// What waited in the buffer since before the savepoint, and was sent after it, has to be sent again.
TEST_F(SavepointTest, BufferedWritesOutliveTheIntentsThatWereGivenBack) {
  ASSERT_TRUE(AutoCommit({{"a", "0"}, {"b", "0"}}).ok());
  auto txn = db_->Begin({});
  LockingGet(*txn, "a");
  ASSERT_TRUE(Put(*txn, "a", "1").ok());
  const uint32_t savepoint = txn->CreateSavepoint(SavepointUse::kClient);
  LockingGet(*txn, "b");
  ASSERT_TRUE(Put(*txn, "b", "2").ok());
  EXPECT_EQ(Scan(*txn, "a", "c"), "12");
  ASSERT_TRUE(RollbackTo(*txn, savepoint).ok());
  EXPECT_EQ(cluster_.intent_count(), 0u);
  EXPECT_TRUE(AutoCommit({{"b", "other"}}).ok());
  EXPECT_EQ(Get(*txn, "a"), "1");
  txn->BeginStatement();
  EXPECT_EQ(LockingGet(*txn, "b"), "other");
  ASSERT_TRUE(Put(*txn, "b", "3").ok());
  ASSERT_TRUE(txn->Commit(context_).ok());
  EXPECT_EQ(Committed("a") + Committed("b"), "13");
}

// A buffer that is used again after each flush, against a model. Scans cause the flushes.
TEST_F(SavepointTest, AReusedBufferRollsBackToAnySavepoint) {
  for (uint32_t seed = 1; seed <= Repetitions(200); ++seed) {
    SCOPED_TRACE(seed);
    std::minstd_rand random(seed);
    std::string model(24, '0');
    const auto key = [](size_t i) { return std::string(1, char('a' + i)); };
    for (size_t i = 0; i < model.size(); ++i) ASSERT_TRUE(AutoCommit({{key(i), "0"}}).ok());
    std::vector<std::pair<uint32_t, std::string>> savepoints;
    auto txn = db_->Begin({});
    for (uint32_t step = 0; step < 120; ++step) {
      if (step == seed % 20) txn->ExpectManyWrites();
      const size_t i = random() % (seed % 2 ? 3 : model.size()), action = random() % 12;
      if (action < 6) {
        if (action > 0) {
          ASSERT_EQ(LockingGet(*txn, key(i)), model.substr(i, 1));
        }
        model[i] = char('A' + step % 26);
        ASSERT_TRUE(Put(*txn, key(i), model.substr(i, 1)).ok());
      } else if (action < 8) {
        savepoints.emplace_back(txn->CreateSavepoint(SavepointUse::kClient), model);
      } else if (action == 8 && !savepoints.empty()) {
        savepoints.resize(1 + i % savepoints.size());
        ASSERT_TRUE(RollbackTo(*txn, savepoints.back().first).ok());
        model = savepoints.back().second;
      } else if (action == 9 && !savepoints.empty()) {
        txn->ReleaseSavepoint(savepoints.back().first);
        savepoints.pop_back();
      } else if (action == 10) {
        ASSERT_EQ(Scan(*txn, "a", "z"), model);
      } else {
        ASSERT_EQ(Get(*txn, key(i)), model.substr(i, 1));
      }
    }
    ASSERT_TRUE(txn->Commit(context_).ok());
    for (size_t i = 0; i < model.size(); ++i) ASSERT_EQ(Committed(key(i)), model.substr(i, 1));
  }
}

TEST_F(SavepointTest, AViewSeesWhatWasThereWhenItWasOpened) {
  for (const auto level :
       {IsolationLevel::kReadCommitted, IsolationLevel::kRepeatableRead, IsolationLevel::kSerializable}) {
    ASSERT_TRUE(AutoCommit({{"a", "0"}, {"b", "0"}, {"c", "0"}}).ok());
    auto txn = db_->Begin({.isolation = level});
    LockingGet(*txn, "a");
    ASSERT_TRUE(Put(*txn, "a", "1").ok());  // waits in the buffer
    auto view = txn->OpenView(context_);
    ASSERT_TRUE(view.ok());
    EXPECT_EQ(ScanView(*txn, *view, "a", "b"), "1");
    for (const char* key : {"a", "b"}) ASSERT_TRUE(Put(*txn, key, "2").ok());
    ASSERT_TRUE(Put(*txn, "bb", "2").ok());
    EXPECT_EQ(ScanView(*txn, *view, "a", "d"), "100");
    EXPECT_EQ(Scan(*txn, "a", "d"), "2220");
    ASSERT_TRUE(txn->Commit(context_).ok());
    EXPECT_EQ(Committed("a") + Committed("b"), "22");
    ASSERT_TRUE(AutoCommit({{"bb", ""}}).ok());
  }
}

TEST_F(SavepointTest, AStatementMayHideItsOwnWrites) {
  for (const auto level : {IsolationLevel::kReadCommitted, IsolationLevel::kSerializable}) {
    ASSERT_TRUE(AutoCommit({{"a", "0"}, {"b", "0"}}).ok());
    auto txn = db_->Begin({.isolation = level});
    LockingGet(*txn, "a");
    ASSERT_TRUE(Put(*txn, "a", "1").ok());  // of the statement before
    const StatusOr<uint32_t> before = txn->OwnWritesSoFar(context_);
    ASSERT_TRUE(before.ok());
    for (const char* key : {"a", "b"}) ASSERT_TRUE(Put(*txn, key, "2").ok());
    Batch batch;
    batch.own_writes_up_to = *before;
    for (const char* key : {"a", "b"}) batch.Get(K(key));
    ASSERT_TRUE(txn->Run(context_, batch).ok());
    EXPECT_EQ(std::get<GetResponse>(batch.responses[0]).value, "1");
    EXPECT_EQ(std::get<GetResponse>(batch.responses[1]).value, "0");
    EXPECT_EQ(Scan(*txn, "a", "c"), "22");
    ASSERT_TRUE(txn->Commit(context_).ok());
  }
}

TEST_F(SavepointTest, AViewOfReadCommittedKeepsItsTime) {
  ASSERT_TRUE(AutoCommit({{"a", "0"}}).ok());
  auto txn = db_->Begin({});
  auto view = txn->OpenView(context_);
  ASSERT_TRUE(view.ok());
  EXPECT_EQ(ScanView(*txn, *view, "a", "b"), "0");
  runtime_.Advance(1s);
  ASSERT_TRUE(AutoCommit({{"a", "1"}}).ok());
  txn->BeginStatement();
  EXPECT_EQ(Get(*txn, "a"), "1");
  EXPECT_EQ(ScanView(*txn, *view, "a", "b"), "0");
  EXPECT_EQ(Get(*txn, "a"), "1");
}

}  // namespace
}  // namespace orrery::kv
