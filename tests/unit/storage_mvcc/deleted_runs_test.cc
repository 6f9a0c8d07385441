// Stretches of deleted keys: scans pass them, and give what they would give if they walked over them.
#include <gtest/gtest.h>

#include <random>

#include "orrery/storage/engine/cached_engine.h"
#include "orrery/storage/engine/mem_engine.h"
#include "orrery/storage/engine/saved_runs.h"
#include "orrery/storage/mvcc.h"
#include "orrery/storage/mvcc/write_many.h"
#include "support/repetitions.h"
#include "unit/storage_mvcc/some_txn.h"

namespace orrery::storage {
namespace {

constexpr int64_t kMs = 1'000'000;

class CountedIterator final : public Iterator {
 public:
  CountedIterator(std::unique_ptr<Iterator> base, uint64_t& steps) : base_(std::move(base)), steps_(steps) {}
  void Seek(std::string_view target) override { Count().Seek(target); }
  void SeekForPrev(std::string_view target) override { Count().SeekForPrev(target); }
  void SeekToFirst() override { Count().SeekToFirst(); }
  void SeekToLast() override { Count().SeekToLast(); }
  void Next() override { Count().Next(); }
  void Prev() override { Count().Prev(); }
  bool Valid() const override { return base_->Valid(); }
  std::string_view key() const override { return base_->key(); }
  std::string_view value() const override { return base_->value(); }
  Status status() const override { return base_->status(); }

 private:
  Iterator& Count() {
    ++steps_;
    return *base_;
  }
  std::unique_ptr<Iterator> base_;
  uint64_t& steps_;
};

// Counts how far iterators walk.
class CountedEngine final : public Engine {
 public:
  mutable uint64_t steps = 0;

  StatusOr<bool> SeekInPrefix(ColumnFamily cf, std::string_view target, size_t prefix_bytes, std::string& key,
                              std::string& value) const override {
    return base_.SeekInPrefix(cf, target, prefix_bytes, key, value);
  }
  Status Write(const WriteBatch& batch, SyncMode sync) override { return base_.Write(batch, sync); }
  StatusOr<bool> GetInto(ColumnFamily cf, std::string_view key, std::string& value) const override {
    return base_.GetInto(cf, key, value);
  }
  std::unique_ptr<Iterator> NewIterator(ColumnFamily cf, IteratorOptions options) const override {
    return std::make_unique<CountedIterator>(base_.NewIterator(cf, std::move(options)), steps);
  }
  std::unique_ptr<EngineSnapshot> NewSnapshot() const override { return base_.NewSnapshot(); }
  DiskSpace CheckSpace() const override { return base_.CheckSpace(); }
  Status SyncAll() override { return base_.SyncAll(); }
  Status Flush() override { return base_.Flush(); }
  uint64_t LastSequence() const override { return base_.LastSequence(); }
  Status Close() override { return base_.Close(); }

 private:
  MemEngine base_;
};

class DeletedRunsTest : public ::testing::Test {
 protected:
  CountedEngine base_;
  CachedEngine engine_{base_, 1 << 20, 0};  // no scan cache: each step is one of an iterator

  static std::string K(int i) { return "k" + std::to_string(100'000 + i); }
  void Put(int i, int64_t ms) {
    OverlayBatch batch(engine_);
    ASSERT_TRUE(MvccPut(batch, K(i), {ms * kMs, 0}, "job " + std::to_string(i), {}).ok());
    ASSERT_TRUE(engine_.Write(batch.TakeBatch(), SyncMode::kNoSync).ok());
  }
  void Delete(int i, int64_t ms) {
    OverlayBatch batch(engine_);
    ASSERT_TRUE(MvccDelete(batch, K(i), {ms * kMs, 0}, {}).ok());
    ASSERT_TRUE(engine_.Write(batch.TakeBatch(), SyncMode::kNoSync).ok());
  }
  // The keys of the first rows, as a queue's worker asks for them.
  std::string First(int64_t ms, uint64_t rows_max = 2, std::string_view start = "k") {
    MvccScanOptions options;
    options.rows_max = rows_max;
    const auto found = MvccScan(engine_, start, "l", {ms * kMs, 0}, options);
    if (!found.ok()) return found.status().ToString();
    std::string keys;
    for (auto row = found->rows.Begin(); row.Next();) keys += std::string(row.key()) + " ";
    return keys;
  }
  uint64_t StepsOf(int64_t ms) {
    const uint64_t before = base_.steps;
    (void)First(ms);
    return base_.steps - before;
  }
  // Deletes the keys from `first` up to `end` as one block, as a leaseholder does.
  void DeleteBlock(const TxnMeta& txn, int first, int end, int spared = -1) {
    std::vector<std::string> keys;
    for (int i = first; i < end; ++i) {
      if (i != spared) keys.push_back(K(i));
    }
    std::vector<MvccManyWrite> writes;
    for (const std::string& key : keys) writes.push_back({key, std::nullopt, txn.write_ts});
    OverlayBatch batch(engine_);
    std::vector<PendingRun> deleted;
    ASSERT_EQ(MvccWriteMany(batch, writes, {.txn = &txn}, &deleted).value(), writes.size());
    ASSERT_TRUE(engine_.Write(batch.TakeBatch(), SyncMode::kNoSync).ok());
    for (PendingRun& run : deleted) engine_.deleted_runs().AddPending(std::move(run));
  }
  void Commit(const TxnMeta& txn, int64_t ms) {
    engine_.deleted_runs().EndTransaction(txn.id, {ms * kMs, 0}, [](const PendingRun&) { return true; });
  }
  void Resolve(const TxnMeta& txn, int64_t ms) {
    OverlayBatch batch(engine_);
    const LockUpdate update{"k", "l", txn.id, txn.epoch, TxnStatus::kCommitted, {ms * kMs, 0}, {}};
    ASSERT_TRUE(MvccResolveLocks(batch, update, 0, nullptr).ok());
    ASSERT_TRUE(engine_.Write(batch.TakeBatch(), SyncMode::kNoSync).ok());
  }
};

TEST_F(DeletedRunsTest, AQueuesHeadIsWalkedOverOnce) {
  constexpr int kDone = 5000;
  for (int i = 0; i < kDone + 3; ++i) Put(i, 100);
  for (int i = 0; i < kDone; ++i) Delete(i, 200 + i);
  const int64_t now = 200 + kDone + 100;
  const std::string next = K(kDone) + " " + K(kDone + 1) + " ";
  EXPECT_GT(StepsOf(now), uint64_t{kDone});
  EXPECT_LT(StepsOf(now), 20u);
  EXPECT_EQ(First(now), next);
  // Who reads the past finds what was there.
  EXPECT_EQ(First(150), K(0) + " " + K(1) + " ");
  EXPECT_EQ(First(200 + 1000), K(1001) + " " + K(1002) + " ");
  // A job that is to be done again.
  Put(77, now);
  EXPECT_EQ(First(now), K(77) + " " + K(kDone) + " ");
  EXPECT_LT(StepsOf(now), 40u);
  Delete(77, now + 1);
  EXPECT_EQ(First(now + 50), next);
}

// While jobs are done one after the other, what a worker walks over does not grow with their number.
TEST_F(DeletedRunsTest, AQueueInUseStaysShort) {
  constexpr int kJobs = 4000;
  for (int i = 0; i < kJobs + 2; ++i) Put(i, 100);
  uint64_t steps = 0;
  for (int i = 0; i < kJobs; ++i) {
    ASSERT_EQ(First(200 + i), K(i) + " " + K(i + 1) + " ");
    steps += StepsOf(200 + i);
    Delete(i, 200 + i);
  }
  EXPECT_LT(steps / kJobs, 250u);
  EXPECT_LT(engine_.metrics().deleted_runs, 40u);
}

// An intent's deletion may be taken back: it makes no run, whoever reads.
TEST_F(DeletedRunsTest, WhatIsLockedIsNotPassed) {
  for (int i = 0; i < 200; ++i) Put(i, 100);
  for (int i = 0; i < 200; ++i) {
    if (i != 150) Delete(i, 200);
  }
  TxnMeta txn = SomeTxn('t', 300 * kMs);
  OverlayBatch batch(engine_);
  MvccWriteOptions options;
  options.txn = &txn;
  ASSERT_TRUE(MvccDelete(batch, K(150), txn.write_ts, options).ok());
  ASSERT_TRUE(engine_.Write(batch.TakeBatch(), SyncMode::kNoSync).ok());
  EXPECT_EQ(First(299), K(150) + " ");
  EXPECT_EQ(First(299), K(150) + " ");
  const LockUpdate aborted{.start = K(150),
                           .end = "",
                           .txn_id = txn.id,
                           .epoch = txn.epoch,
                           .status = TxnStatus::kAborted,
                           .ts = {},
                           .ignored = {}};
  OverlayBatch resolved(engine_);
  ASSERT_TRUE(MvccResolveLocks(resolved, aborted, 0, nullptr).ok());
  ASSERT_TRUE(engine_.Write(resolved.TakeBatch(), SyncMode::kNoSync).ok());
  for (int64_t ms : {400, 500, 600}) EXPECT_EQ(First(ms), K(150) + " ");
}

TEST_F(DeletedRunsTest, ACommittedBlockIsNeverWalkedOver) {
  for (int i = 0; i < 3002; ++i) Put(i, 100);
  const TxnMeta txn = SomeTxn('t', 200 * kMs);
  for (int first = 0; first < 3000; first += 100) DeleteBlock(txn, first, first + 100);
  const std::string next = K(3000) + " " + K(3001) + " ";
  EXPECT_NE(First(400), next) << "the transaction may still roll back";
  Commit(txn, 300);
  EXPECT_LT(StepsOf(400), 100u);
  EXPECT_EQ(First(400), next);
  EXPECT_TRUE(MvccRefresh(engine_, "k", "l", {400 * kMs, 0}, {500 * kMs, 0}, nullptr).ok());
  EXPECT_FALSE(MvccRefresh(engine_, "k", "l", {150 * kMs, 0}, {500 * kMs, 0}, nullptr).ok());
  Resolve(txn, 300);  // moves every tombstone
  EXPECT_EQ(First(250), K(0) + " " + K(1) + " ");
  EXPECT_LT(StepsOf(400), 300u);
  EXPECT_LT(StepsOf(400), 20u) << "the runs of the blocks have merged";
  Put(1234, 450);
  EXPECT_FALSE(MvccRefresh(engine_, "k", "l", {400 * kMs, 0}, {500 * kMs, 0}, nullptr).ok());
}

TEST_F(DeletedRunsTest, ABlockHidesNoRowBetweenItsKeys) {
  for (int i = 0; i < 400; ++i) {
    if (i != 300) Put(i, 100);
  }
  const TxnMeta txn = SomeTxn('t', 200 * kMs);
  DeleteBlock(txn, 0, 200, /*spared=*/100);
  DeleteBlock(txn, 200, 400, /*spared=*/300);
  Put(300, 250);
  Commit(txn, 200);
  Resolve(txn, 200);
  EXPECT_EQ(First(400, 3), K(100) + " " + K(300) + " ");
}

TEST_F(DeletedRunsTest, SavedRunsCountOnlyIfNothingWasWrittenSince) {
  for (int i = 0; i < 202; ++i) Put(i, 100);
  for (int i = 0; i < 200; ++i) Delete(i, 200);
  EXPECT_GT(StepsOf(300), 200u);
  for (const bool is_written : {false, true}) {
    ASSERT_TRUE(SaveDeletedRuns(engine_).ok());
    if (is_written) {  // as by a release that knows nothing of the record
      OverlayBatch batch(base_);
      ASSERT_TRUE(MvccPut(batch, K(7), {400 * kMs, 0}, "again", {}).ok());
      ASSERT_TRUE(base_.Write(batch.TakeBatch(), SyncMode::kSync).ok());
    }
    CachedEngine restarted(base_, 1 << 20);
    ASSERT_TRUE(RestoreDeletedRuns(restarted).ok());
    EXPECT_EQ(restarted.deleted_runs().size(), is_written ? 0u : 1u);
    CachedEngine crashed(base_, 1 << 20);
    ASSERT_TRUE(RestoreDeletedRuns(crashed).ok());
    EXPECT_EQ(crashed.deleted_runs().size(), 0u);
  }
}

std::string AllPages(const Reader& reader, std::string start, Timestamp ts, const MvccScanOptions& options) {
  std::string rows;
  while (true) {
    const auto page = MvccScan(reader, start, "l", ts, options);
    if (!page.ok()) return page.status().ToString();
    for (auto row = page->rows.Begin(); row.Next();) rows.append(row.key()).append("=").append(row.value()).append(" ");
    if (!page->resume) return rows;
    start = page->resume->first;
  }
}

// Whatever is written, deleted and collected: scans give what a reader without such knowledge gives.
TEST(DeletedRuns, ScansAreAsWithoutThem) {
  uint64_t passed = 0;
  for (uint64_t seed = 1; seed <= Repetitions(60); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed);
    MemEngine base;
    CachedEngine engine(base, 1 << 20, seed % 2 == 0 ? 1 << 20 : 0);
    constexpr int kKeys = 400;
    const auto key = [](uint64_t i) { return "k" + std::to_string(1000 + i); };
    int64_t now = 1'000 * kMs;
    int64_t collected = 0;
    for (int step = 0; step < 400; ++step) {
      now += int64_t(random() % 30) * kMs + 1;
      OverlayBatch batch(engine);
      const uint64_t what = random() % 10;
      const uint64_t first = random() % kKeys;
      if (what < 3) {
        ASSERT_TRUE(MvccPut(batch, key(first), {now, 0}, std::to_string(step), {}).ok());
      } else if (what < 6) {
        for (uint64_t i = first; i < std::min<uint64_t>(kKeys, first + random() % 200); ++i) {
          ASSERT_TRUE(MvccDelete(batch, key(i), {now, 0}, {}).ok());
        }
      } else if (what == 6 && random() % 4 == 0) {
        collected = now - int64_t(random() % 2000) * kMs;
        const auto garbage = MvccFindGarbage(engine, "k", "l", {collected, 0}, random() % 300);
        ASSERT_TRUE(garbage.ok());
        ASSERT_TRUE(MvccGarbageCollect(batch, *garbage, nullptr).ok());
      }
      if (!batch.batch().empty()) {
        ASSERT_TRUE(engine.Write(batch.TakeBatch(), SyncMode::kNoSync).ok());
      }
      MvccScanOptions options;
      options.rows_max = random() % 3 == 0 ? 0 : random() % 20 + 1;
      const std::string start = random() % 2 == 0 ? "k" : key(random() % kKeys);
      const int64_t back = random() % 3 == 0 ? int64_t(random() % 3000) * kMs : 0;
      const Timestamp ts{std::max({int64_t{1}, collected + 1, now - back}), 0};
      ASSERT_EQ(AllPages(engine, start, ts, options), AllPages(*base.NewSnapshot(), start, ts, options));
      passed += engine.metrics().deleted_runs;
    }
  }
  EXPECT_GT(passed, Repetitions(1000));
}

}  // namespace
}  // namespace orrery::storage
