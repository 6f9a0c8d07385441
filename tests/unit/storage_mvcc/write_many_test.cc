// Many writes at once leave what the same writes leave one by one.
#include "orrery/storage/mvcc/write_many.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "orrery/storage/engine/mem_engine.h"
#include "orrery/storage/engine/rocksdb_engine.h"
#include "unit/storage_mvcc/some_txn.h"

namespace orrery::storage {
namespace {

std::string WrittenKey(uint64_t i) { return "k" + std::to_string(100 + i); }

struct Side {
  MemEngine engine;
  MvccStats stats;
  void Write(OverlayBatch& batch) { ASSERT_TRUE(engine.Write(batch.TakeBatch(), SyncMode::kNoSync).ok()); }
};

std::vector<std::string> Contents(const MemEngine& engine) {
  std::vector<std::string> all;
  for (const ColumnFamily cf : {ColumnFamily::kMvcc, ColumnFamily::kLock}) {
    const auto it = engine.NewIterator(cf, {});
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      all.push_back(std::string(it->key()) + "=" + std::string(it->value()));
    }
  }
  return all;
}

TEST(WriteMany, LeavesWhatSingleWritesLeave) {
  uint64_t stopped = 0;
  uint64_t whole = 0;
  for (uint64_t seed = 1; seed <= 500; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed);
    Side one, many;
    // Old versions, some of them deletions, and now and then one that is newer than the transaction has read.
    for (int i = 0; i < 60; ++i) {
      const std::string key = WrittenKey(random() % 50);
      const Timestamp ts{int64_t(1 + i), 0};
      const bool deletes = random() % 4 == 0;
      for (Side* side : {&one, &many}) {
        OverlayBatch batch(side->engine);
        MvccWriteOptions options;
        options.stats = &side->stats;
        ASSERT_TRUE((deletes ? MvccDelete(batch, key, ts, options) : MvccPut(batch, key, ts, "old", options)).ok());
        side->Write(batch);
      }
    }
    const int64_t read = random() % 3 == 0 ? 58 : 100;
    const TxnMeta txn = SomeTxn('t', 200);
    MvccWriteOptions options;
    options.txn = &txn;
    options.abbreviates_locks = seed % 2 == 0;
    std::vector<std::string> keys;
    for (uint64_t i = 0; i < 50; ++i) {
      if (random() % 2 == 0) keys.push_back(WrittenKey(i));
    }
    std::vector<MvccManyWrite> writes;
    for (const std::string& key : keys) {
      writes.push_back({key,
                        random() % 3 == 0 ? std::nullopt : std::optional<std::string_view>("new"),
                        {read, 0},
                        random() % 2 == 0 ? LockStrength::kIntent : LockStrength::kNoKeyIntent});
      if (!writes.back().value) writes.back().strength = LockStrength::kIntent;
    }
    OverlayBatch at_once(many.engine);
    options.stats = &many.stats;
    const auto done = MvccWriteMany(at_once, writes, options);
    ASSERT_TRUE(done.ok()) << done.status().ToString();
    many.Write(at_once);
    OverlayBatch by_key(one.engine);
    options.stats = &one.stats;
    for (size_t i = 0; i < writes.size(); ++i) {
      options.strength = writes[i].strength;
      const auto& [key, value, read_ts, strength] = writes[i];
      const auto written =
          value ? MvccPut(by_key, key, read_ts, *value, options) : MvccDelete(by_key, key, read_ts, options);
      ASSERT_EQ(written.ok(), i < *done) << key;
      if (!written.ok()) break;
    }
    one.Write(by_key);
    EXPECT_EQ(Contents(many.engine), Contents(one.engine));
    EXPECT_EQ(many.stats, one.stats);
    EXPECT_EQ(many.stats, MvccComputeStats(many.engine, "", "z").value());
    ++(*done < writes.size() ? stopped : whole);
  }
  EXPECT_GT(stopped, 20u);
  EXPECT_GT(whole, 100u);
}

// Close keys are walked with a bulk iterator, and distant ones are sought.
TEST(WriteMany, FindsTheNewestVersionsOfCloseAndDistantKeys) {
  constexpr uint64_t kRows = 40'000;
  const auto key_of = [](uint64_t i) { return WrittenKey(100'000 + i); };
  for (const uint64_t close_until : {uint64_t{0}, uint64_t{1000}, kRows}) {
    SCOPED_TRACE(close_until);
    const auto engine = OpenStoreInMemory({}).value();
    MvccStats stats;
    MvccWriteOptions options;
    options.stats = &stats;
    for (const int64_t time : {1, 2, 50}) {
      OverlayBatch batch(*engine);
      for (uint64_t i = time == 50 ? kRows - 1 : 0; i < kRows; i += uint64_t(time))
        ASSERT_TRUE(MvccPut(batch, key_of(i), {time, 0}, std::string(i % 7, 'v'), options).ok());
      ASSERT_TRUE(
          (time == 1 ? engine->Ingest(batch.batch(), nullptr) : engine->Write(batch.batch(), SyncMode::kNoSync)).ok());
    }
    std::vector<std::string> keys;
    for (uint64_t i = 0; i < kRows - 1; i += i < close_until || i > kRows - 3000 ? 1 : 500) keys.push_back(key_of(i));
    keys.push_back(key_of(kRows - 1));
    std::vector<MvccManyWrite> writes;
    for (const std::string& key : keys) writes.push_back({key, std::nullopt, {10, 0}});
    const TxnMeta txn = SomeTxn('t', 200);
    options.txn = &txn;
    OverlayBatch batch(*engine);
    EXPECT_EQ(MvccWriteMany(batch, writes, options).value(), writes.size() - 1) << "the last key is newer";
    ASSERT_TRUE(engine->Write(batch.batch(), SyncMode::kNoSync).ok());
    EXPECT_EQ(stats, MvccComputeStats(*engine, "", "z").value());
  }
}

TEST(WriteMany, EndsBeforeALockedKeyAndPassesOthersLocks) {
  MemEngine engine;
  const TxnMeta other = SomeTxn('o', 5);
  OverlayBatch lock(engine);
  ASSERT_TRUE(MvccAcquireLock(lock, "k150", LockStrength::kExclusive, other, nullptr).ok());
  ASSERT_TRUE(MvccAcquireLock(lock, "k300", LockStrength::kExclusive, other, nullptr).ok());
  ASSERT_TRUE(engine.Write(lock.TakeBatch(), SyncMode::kNoSync).ok());
  const TxnMeta txn = SomeTxn('t', 200);
  MvccWriteOptions options;
  options.txn = &txn;
  const std::vector<MvccManyWrite> writes = {{"k100", "v", {10, 0}}, {"k200", "v", {10, 0}}, {"k300", "v", {10, 0}}};
  OverlayBatch batch(engine);
  EXPECT_EQ(MvccWriteMany(batch, writes, options).value(), 2u);
  EXPECT_EQ(batch.batch().op_count(), 4u);
}

}  // namespace
}  // namespace orrery::storage
