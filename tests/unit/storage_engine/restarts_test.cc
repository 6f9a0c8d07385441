// Loads, small writes and restarts, with tables, compactions and logs that come and go all the time: where this release
// of RocksDB has known faults. Tables that are taken in beside a memtable can leave level 0 in an order that its own
// checks refuse, and a log that the manifest remembers can be missed although nothing of it is needed.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "rocksdb/db.h"
#include "rocksdb/env.h"
#include "storage/engine/rocksdb_store.h"
#include "unit/storage_engine/random_ops.h"

namespace orrery::storage {
namespace {

constexpr int kKeys = 3000;
constexpr int kLives = 8;
constexpr int kStepsALife = 120;

std::string KeyOf(uint64_t number) { return "k" + std::to_string(10'000 + number % kKeys) + std::string("\0\x01", 2); }

class BusyStore {
 public:
  explicit BusyStore(uint64_t seed) : random_(seed) {}

  void Open() {
    auto store =
        OpenStoreIn(*env_, "/store",
                    {.block_cache_bytes = 1 << 20, .memtable_bytes = 1 << 19, .on_fatal = [](const Status& status) {
                       ADD_FAILURE() << status.ToString();
                     }});
    ASSERT_TRUE(store.ok()) << store.status().ToString();
    store_ = std::move(*store);
  }

  void Work() {
    for (int step = 0; step < kStepsALife; ++step) {
      const Status status = random_() % 3 == 0 ? TakeIn(Rows()) : Write(SmallBatch());
      ASSERT_TRUE(status.ok()) << status.ToString();
      if (random_() % 40 == 0) {
        ASSERT_TRUE(store_->Flush().ok());
      }
      uint64_t files = 0;
      EXPECT_TRUE(store_->db().GetIntProperty("rocksdb.num-running-compactions", &files));
      compactions_seen_ += files;
    }
  }

  // In order, or as a machine that loses its power leaves the files: whatever they are at some moment.
  void Restart() {
    if (random_() % 2 == 0) {
      ASSERT_TRUE(store_->Close().ok());
      store_.reset();
    } else {
      ASSERT_TRUE(store_->SyncAll().ok());
      ASSERT_TRUE(store_->db().PauseBackgroundWork().ok());
      auto copy = Copy();
      ASSERT_TRUE(store_->db().ContinueBackgroundWork().ok());
      store_.reset();
      env_ = std::move(copy);
    }
    Open();
  }

  void Compare() {
    for (size_t i = 0; i < kColumnFamilyCount; ++i) {
      EXPECT_TRUE(ReadAll(*store_, ColumnFamily(i)) == model_[i]) << "family " << i;
    }
  }

  uint64_t compactions_seen() const { return compactions_seen_; }

 private:
  WriteBatch SmallBatch() {
    WriteBatch batch;
    for (uint64_t n = 1 + random_() % 4; n > 0; --n) {
      const auto family = ColumnFamily(random_() % kColumnFamilyCount);
      const std::string key = KeyOf(random_());
      if (random_() % 8 == 0) {
        batch.DeleteRange(family, key, key + "~");
      } else if (random_() % 4 == 0) {
        batch.Delete(family, key);
      } else {
        batch.Put(family, key, std::string(random_() % 3000, char('a' + random_() % 26)));
      }
    }
    return batch;
  }

  // Neighbours: they overlap what other loads have brought, and rarely what the memtable has.
  WriteBatch Rows() {
    WriteBatch rows;
    const uint64_t first = random_() % (kKeys - 100);
    const bool has_intents = random_() % 4 == 0;
    for (uint64_t i = first; i < first + 1 + random_() % 99; ++i) {
      rows.Put(ColumnFamily::kMvcc, KeyOf(i), std::string(100, char('a' + random_() % 26)));
      if (has_intents) rows.Put(ColumnFamily::kLock, KeyOf(i), "intent");
    }
    return rows;
  }

  Status Write(const WriteBatch& batch) {
    ApplyToMaps(batch, model_);
    return store_->Write(batch, random_() % 4 == 0 ? SyncMode::kSync : SyncMode::kNoSync);
  }
  Status TakeIn(const WriteBatch& rows) {
    ApplyToMaps(rows, model_);
    return store_->Ingest(rows, nullptr);
  }

  std::unique_ptr<rocksdb::Env> Copy() {
    std::unique_ptr<rocksdb::Env> copy(rocksdb::NewMemEnv(rocksdb::Env::Default()));
    EXPECT_TRUE(copy->CreateDirIfMissing("/store").ok());
    std::vector<std::string> names;
    EXPECT_TRUE(env_->GetChildren("/store", &names).ok());
    for (const std::string& name : names) {
      std::string data;
      if (name == "LOCK" || name == "load" || name.starts_with("LOG")) continue;
      EXPECT_TRUE(rocksdb::ReadFileToString(env_.get(), "/store/" + name, &data).ok()) << name;
      EXPECT_TRUE(rocksdb::WriteStringToFile(copy.get(), data, "/store/" + name).ok()) << name;
    }
    return copy;
  }

  std::mt19937_64 random_;
  std::unique_ptr<rocksdb::Env> env_{rocksdb::NewMemEnv(rocksdb::Env::Default())};
  std::unique_ptr<RocksDbEngine> store_;
  FamilyMaps model_;
  uint64_t compactions_seen_ = 0;
};

TEST(RocksDbRestartsTest, LoadsBesideSmallWritesSurviveThem) {
  uint64_t compactions_seen = 0;
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    BusyStore store(seed);
    ASSERT_NO_FATAL_FAILURE(store.Open());
    for (int life = 1; life <= kLives; ++life) {
      SCOPED_TRACE("life " + std::to_string(life));
      ASSERT_NO_FATAL_FAILURE(store.Work());
      ASSERT_NO_FATAL_FAILURE(store.Restart());
      store.Compare();
    }
    compactions_seen += store.compactions_seen();
  }
  EXPECT_GT(compactions_seen, 0u) << "nothing went on beside the writes: this test would prove little";
}

}  // namespace
}  // namespace orrery::storage
