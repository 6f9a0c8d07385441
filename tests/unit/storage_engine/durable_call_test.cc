// WriteBatch::CallWhenDurable on RocksDB: never before the sync, never without one.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "storage/engine/rocksdb_store.h"
#include "unit/storage_engine/faulty_env.h"

namespace orrery::storage {
namespace {

class DurableCallTest : public testing::Test {
 protected:
  void Open() {
    auto opened = OpenStoreIn(*env.get(), "/store",
                              {.block_cache_bytes = 1 << 20, .memtable_bytes = 1 << 20, .on_fatal = [](auto&&) {}});
    ASSERT_TRUE(opened.ok()) << opened.status().ToString();
    store = std::move(*opened);
  }
  Status Write(const std::string& key, SyncMode sync, const std::function<void()>& call) {
    WriteBatch batch;
    batch.Put(ColumnFamily::kRaft, key, std::string(500, 'v'));
    batch.Put(ColumnFamily::kMvcc, key, "second");
    batch.CallWhenDurable(&call);
    return store->Write(batch, sync);
  }

  FaultyEnv env;
  std::unique_ptr<RocksDbEngine> store;
};

TEST_F(DurableCallTest, ComesOnceBetweenTheSyncAndTheEffect) {
  Open();
  const uint64_t syncs = env.faults.sync_count;
  const uint64_t sequence = store->LastSequence();
  int calls = 0;
  const Status status = Write("key", SyncMode::kSync, [&] {
    ++calls;
    EXPECT_EQ(env.faults.sync_count, syncs + 1);
    EXPECT_EQ(store->LastSequence(), sequence);
  });
  EXPECT_TRUE(status.ok());
  EXPECT_GT(store->LastSequence(), sequence);
  EXPECT_EQ(calls, 1);
}

TEST_F(DurableCallTest, DoesNotComeWithoutASyncNorAfterOneThatFailed) {
  Open();
  int calls = 0;
  EXPECT_TRUE(Write("unsynced", SyncMode::kNoSync, [&] { ++calls; }).ok());
  env.faults.sync_error = true;
  EXPECT_FALSE(Write("lost", SyncMode::kSync, [&] { ++calls; }).ok());
  EXPECT_EQ(calls, 0);
}

// Writers lead each other's groups, and memtables and logs are switched meanwhile. A log's bytes reach its file when a
// sync asks for them, so a call that comes of another group's entry finds its key missing there.
TEST_F(DurableCallTest, IsOfTheWritersOwnBatchAmongOthers) {
  std::mutex mutex;
  std::string logged;
  env.faults.on_log_write = [&](uint64_t, const rocksdb::Slice& data) {
    const std::lock_guard lock(mutex);
    logged.append(data.data(), data.size());
  };
  Open();
  std::atomic<int> calls{0};
  const auto write_many = [&](char writer) {
    for (int i = 0; i < 500; ++i) {
      const std::string key = "key of " + std::string(1, writer) + std::to_string(1000 + i);
      const Status status = Write(key, writer == 'a' ? SyncMode::kNoSync : SyncMode::kSync, [&] {
        const std::lock_guard lock(mutex);
        EXPECT_NE(logged.rfind(key), std::string::npos) << key;  // of its two copies no block's end cuts both
        ++calls;
      });
      EXPECT_TRUE(status.ok());
    }
  };
  std::vector<std::thread> writers;
  for (const char writer : {'a', 'b', 'c', 'd'}) writers.emplace_back(write_many, writer);
  for (std::thread& writer : writers) writer.join();
  EXPECT_GT(calls, 0);
  store.reset();
}

}  // namespace
}  // namespace orrery::storage
