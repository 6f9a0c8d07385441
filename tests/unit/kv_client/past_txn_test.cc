// TxnOptions::read_at: what was committed by then, on every range, and nothing else.
#include "unit/kv_client/fixture.h"

namespace orrery::kv {
namespace {

class PastTxnTest : public KvClientTest {
 protected:
  Timestamp After(const std::vector<std::pair<std::string, std::string>>& writes) {
    EXPECT_TRUE(AutoCommit(writes).ok());
    runtime_.Advance(1s);
    return {runtime_.clock().WallNowNs() - 1, 0};
  }
  std::unique_ptr<Txn> AsOf(Timestamp ts) { return db_->Begin({.read_at = ts}); }
};

TEST_F(PastTxnTest, ReadsWhatWasThereThen) {
  const Timestamp first = After({{"b", "1"}, {"n", "1"}});
  const Timestamp second = After({{"b", "2"}, {"n", "2"}});
  EXPECT_TRUE(AutoDelete("n").ok());
  const auto then = AsOf(first);
  EXPECT_EQ(Get(*then, "b") + Get(*then, "n"), "11");
  const auto later = AsOf(second);
  Batch batch;
  batch.Scan({K("a"), K("z")});
  ASSERT_TRUE(later->Run(context_, batch).ok());
  std::string rows;
  for (auto row = std::get<ScanResponse>(batch.responses[0]).rows.Begin(); row.Next();) rows += row.value();
  EXPECT_EQ(rows, "22");
  EXPECT_TRUE(later->Commit(context_).ok());
  EXPECT_FALSE(later->Run(context_, batch).ok());
}

TEST_F(PastTxnTest, WritesAndLocksNothing) {
  const auto then = AsOf(After({{"b", "1"}}));
  EXPECT_EQ(Put(*then, "b", "2").sqlstate(), "25006");
  EXPECT_NE(LockingGet(*then, "b").find("25006"), std::string::npos);
  EXPECT_EQ(Committed("b"), "1");
}

TEST_F(PastTxnTest, ASessionsSnapshotIsListedWhileItIsOpen) {
  const Timestamp first = After({{"b", "1"}});
  const Timestamp second = After({{"b", "2"}});
  const auto open = [&](Timestamp ts) {
    TxnOptions options{.read_at = ts};
    options.owner = 7;
    return db_->Begin(options);
  };
  auto older = open(first);
  auto newer = open(second);
  EXPECT_EQ(client_->OldestSnapshotAfter({}), first);
  EXPECT_EQ(client_->OldestSnapshotAfter(first), second);
  older.reset();
  EXPECT_EQ(client_->OldestSnapshotAfter({}), second);
  newer.reset();
  EXPECT_EQ(client_->OldestSnapshotAfter({}), std::nullopt);
}

TEST_F(PastTxnTest, TheFutureIsRefused) {
  const auto txn = AsOf({clock_.Now().wall_ns + 1'000'000'000, 0});
  EXPECT_NE(Get(*txn, "b").find("future"), std::string::npos);
}

}  // namespace
}  // namespace orrery::kv
