// The locks of many rows go as an interval where they lie side by side, and one by one where they do not.
#include <gtest/gtest.h>

#include "orrery/storage/engine/mem_engine.h"
#include "orrery/storage/mvcc.h"
#include "orrery/storage/mvcc/errors.h"
#include "orrery/storage/mvcc/keys.h"
#include "unit/storage_mvcc/some_txn.h"

namespace orrery::storage {
namespace {

constexpr int kLockedKeys = 2000;

std::string LockedKey(int i) { return "k" + std::to_string(10'000 + i); }

class Resolve : public ::testing::Test {
 protected:
  void Write(const TxnMeta& txn, int first, int end, int step = 1, const std::string& value = "new") {
    OverlayBatch batch(engine_);
    for (int i = first; i < end; i += step) {
      MvccWriteOptions options;
      options.txn = &txn;
      options.stats = &stats_;
      ASSERT_TRUE(MvccPut(batch, LockedKey(i), txn.write_ts, value, options).ok());
    }
    ASSERT_TRUE(engine_.Write(batch.TakeBatch(), SyncMode::kNoSync).ok());
  }
  // Of operations that the commit at `ts` takes.
  size_t Commit(const TxnMeta& txn, int64_t ts, uint64_t locks_max = 0) {
    OverlayBatch batch(engine_);
    const LockUpdate update{"k", "l", txn.id, txn.epoch, TxnStatus::kCommitted, {ts, 0}, {}};
    const auto resolved = MvccResolveLocks(batch, update, locks_max, &stats_);
    EXPECT_TRUE(resolved.ok()) << resolved.status().ToString();
    resolved_count_ = resolved->resolved_count;
    resume_ = resolved->resume ? resolved->resume->first : "";
    const size_t operations = batch.batch().op_count();
    EXPECT_TRUE(engine_.Write(batch.TakeBatch(), SyncMode::kNoSync).ok());
    EXPECT_EQ(stats_, MvccComputeStats(engine_, "k", "l").value());
    return operations;
  }

  MemEngine engine_;
  MvccStats stats_;
  uint64_t resolved_count_ = 0;
  std::string resume_;
};

TEST_F(Resolve, LocksSideBySideGoAtOnce) {
  const TxnMeta txn = SomeTxn('t', 10);
  Write(txn, 0, kLockedKeys);
  EXPECT_EQ(Commit(txn, 10), 1u);
  EXPECT_EQ(resolved_count_, uint64_t(kLockedKeys));
  EXPECT_EQ(stats_.lock_count, 0);
  EXPECT_EQ(MvccGet(engine_, LockedKey(7), {10, 0}).value()->value, "new");
}

TEST_F(Resolve, AtOnceOnlyAsFarAsAsked) {
  const TxnMeta txn = SomeTxn('t', 10);
  Write(txn, 0, kLockedKeys);
  EXPECT_EQ(Commit(txn, 10, 1500), 1u);
  EXPECT_EQ(stats_.lock_count, kLockedKeys - 1500);
}

TEST_F(Resolve, MovesOnlyAsManyBytesAsFitIntoACommand) {
  const TxnMeta txn = SomeTxn('t', 10);
  const std::string value(10'000, 'v');
  Write(txn, 0, kLockedKeys, 1, value);
  Commit(txn, 20);
  ASSERT_LT(resolved_count_ * value.size(), 16U << 20);
  EXPECT_EQ(resume_, LockedKey(int(resolved_count_)));
  EXPECT_EQ(stats_.lock_count, kLockedKeys - int64_t(resolved_count_));
  Commit(txn, 20);
  EXPECT_EQ(stats_.lock_count, 0);
  EXPECT_EQ(MvccGet(engine_, LockedKey(kLockedKeys - 1), {20, 0}).value()->value, value);
}

TEST_F(Resolve, MovesOneValueOfAnySizeInEachBatch) {
  const TxnMeta txn = SomeTxn('t', 10);
  Write(txn, 0, 2, 1, std::string(17 << 20, 'v'));
  for (const TxnStatus status : {TxnStatus::kPending, TxnStatus::kCommitted}) {
    OverlayBatch batch(engine_);
    for (const int key : {0, 1}) {
      const LockUpdate update{LockedKey(key), "", txn.id, txn.epoch, status, {20, 0}, {}};
      const MvccResolveResult result = MvccResolveLocks(batch, update, 0, nullptr).value();
      EXPECT_EQ(result.resolved_count, key == 0 ? 1U : 0U);
      EXPECT_EQ(result.resume.has_value(), key == 1);
    }
  }
}

TEST_F(Resolve, RemovesOnlyAsManyLongKeysAsFitIntoACommand) {
  const TxnMeta txn = SomeTxn('t', 10);
  OverlayBatch written(engine_);
  MvccWriteOptions options;
  options.txn = &txn;
  for (int i = 0; i < 12; ++i)
    ASSERT_TRUE(MvccPut(written, LockedKey(i) + std::string(1 << 20, 'k'), txn.write_ts, "", options).ok());
  ASSERT_TRUE(engine_.Write(written.TakeBatch(), SyncMode::kNoSync).ok());
  OverlayBatch batch(engine_);
  const LockUpdate update{"k", "l", txn.id, txn.epoch, TxnStatus::kAborted, {}, {}};
  EXPECT_TRUE(MvccResolveLocks(batch, update, 0, nullptr).value().resume.has_value());
  EXPECT_LT(batch.batch().bytes().size(), 18U << 20);
}

TEST_F(Resolve, ReadsOnlyAsManyLongKeysAsFitIntoACommand) {
  const TxnMeta txn = SomeTxn('t', 10);
  OverlayBatch batch(engine_);
  MvccWriteOptions options;
  options.txn = &txn;
  for (int i = 0; i < 100; ++i)
    ASSERT_TRUE(MvccPut(batch, LockedKey(i) + std::string(100'000, 'k'), txn.write_ts, "", options).ok());
  ASSERT_TRUE(engine_.Write(batch.TakeBatch(), SyncMode::kNoSync).ok());
  OverlayBatch unchanged(engine_);
  const LockUpdate needless_push{"k", "l", txn.id, txn.epoch, TxnStatus::kPending, txn.write_ts, {}};
  const MvccResolveResult result = MvccResolveLocks(unchanged, needless_push, 0, nullptr).value();
  EXPECT_EQ(result.resolved_count, 0U);
  EXPECT_LT(result.resume.value_or(std::pair("l", "l")).first, LockedKey(50));
}

TEST_F(Resolve, ASampleOfLargeLocksEndsEarly) {
  TxnMeta txn = SomeTxn('t', 10);
  txn.anchor_key.assign(100'000, 'a');
  Write(txn, 0, 100);
  const size_t sampled = MvccScanLocks(engine_, "k", "l", 100).value().size();
  EXPECT_GT(sampled, 0U);
  EXPECT_LT(sampled * txn.anchor_key.size(), 5U << 20);
  EXPECT_EQ(MvccScanLocks(engine_, "k", "l").value().size(), 100U);
}

TEST_F(Resolve, OthersLocksBetweenThemStay) {
  const TxnMeta txn = SomeTxn('t', 10);
  const TxnMeta other = SomeTxn('o', 11);
  Write(txn, 0, kLockedKeys / 2);
  Write(other, kLockedKeys / 2, kLockedKeys / 2 + 1);
  Write(txn, kLockedKeys / 2 + 1, kLockedKeys);
  EXPECT_EQ(Commit(txn, 10), size_t(kLockedKeys - 1));
  EXPECT_EQ(stats_.lock_count, 1);
  EXPECT_EQ(resolved_count_, uint64_t(kLockedKeys - 1));
}

TEST_F(Resolve, OthersLocksBehindThemStay) {
  const TxnMeta txn = SomeTxn('t', 10);
  const TxnMeta other = SomeTxn('o', 11);
  Write(txn, 0, kLockedKeys);
  Write(other, kLockedKeys, kLockedKeys + 1);
  Write(txn, kLockedKeys + 1, kLockedKeys + 3);
  EXPECT_EQ(Commit(txn, 10), 1u);
  EXPECT_EQ(stats_.lock_count, 3);
  EXPECT_EQ(resume_, LockedKey(kLockedKeys));
  EXPECT_EQ(Commit(txn, 10), 2u);
  EXPECT_EQ(stats_.lock_count, 1);
}

// What was written below the commit's timestamp has to move there.
TEST_F(Resolve, VersionsThatMoveAreWrittenAgain) {
  const TxnMeta txn = SomeTxn('t', 10);
  Write(txn, 0, kLockedKeys);
  EXPECT_EQ(Commit(txn, 12), size_t(2 * kLockedKeys + 1));  // one deletion removes all locks
  EXPECT_FALSE(MvccGet(engine_, LockedKey(7), {11, 0}).value().has_value());
  EXPECT_EQ(MvccGet(engine_, LockedKey(7), {12, 0}).value()->value, "new");
}

// A read below an intent is not latched against its resolution, so it can find the intent and then miss its value.
TEST_F(Resolve, AnIntentThatIsResolvedDuringAReadIsUncertain) {
  Write(SomeTxn('t', 20), 0, 1);
  WriteBatch removal;
  removal.Delete(ColumnFamily::kMvcc, VersionKey(LockedKey(0), {20, 0}));
  ASSERT_TRUE(engine_.Write(removal, SyncMode::kNoSync).ok());
  MvccReadOptions options;
  options.uncertainty_limit = {30, 0};
  options.local_limit = {15, 0};
  const Status status = MvccGet(engine_, LockedKey(0), {10, 0}, options).status();
  const auto* error = status.payload<UncertaintyError>();
  ASSERT_NE(error, nullptr) << status.ToString();
  EXPECT_TRUE(error->intent.has_value());
}

}  // namespace
}  // namespace orrery::storage
