// RocksDB reads the files of TableFileWriter as it reads its own. These tests fail if its format changes.
#include "storage/engine/bulk/table_writer.h"

#include <iterator>
#include <map>
#include <memory>
#include <random>
#include <string>

#include "faulty_env.h"
#include "gtest/gtest.h"
#include "orrery/storage/engine/bulk_walks.h"
#include "rocksdb/perf_context.h"
#include "storage/engine/rocksdb_store.h"
#include "support/repetitions.h"

namespace orrery::storage {
namespace {

using Entries = std::map<std::string, std::string>;

class TableWriterTest : public testing::Test {
 protected:
  void Open(const std::string& path) {
    store_.reset();
    auto opened = OpenStoreIn(*env_.get(), path, {.on_fatal = [](const Status&) {}});
    ASSERT_TRUE(opened.ok()) << opened.status().ToString();
    store_ = std::move(*opened);
  }

  std::string Prefix(uint64_t number) const {
    return std::string(padding_, 'k') + std::to_string(1'000'000 + number) + std::string("\0\1", 2);
  }
  std::string RandomValue() {
    std::string value(random_() % 500 == 0 ? random_() % 40'000 : random_() % 200, 'v');
    if (is_incompressible_) {
      for (char& byte : value) byte = char(random_());
    }
    return value;
  }
  // Only even numbers have keys, and a few have more than fit into a block.
  Entries RandomEntries(uint64_t count) {
    Entries entries;
    for (uint64_t i = 0; i < count; ++i) {
      const uint64_t versions = random_() % 300 == 0 ? 200 : 1 + random_() % 2;
      for (uint64_t version = 0; version < versions; ++version)
        entries[Prefix(2 * i) + std::to_string(version)] = RandomValue();
    }
    return entries;
  }
  void Ingest(ColumnFamily cf, const Entries& entries) {
    WriteBatch rows;
    for (const auto& [key, value] : entries) rows.Put(cf, key, value);
    const Status status = store_->Ingest(rows, nullptr);
    ASSERT_TRUE(status.ok()) << status.ToString();
  }

  static void ExpectWalk(Iterator& it, const Entries& entries) {
    it.SeekToFirst();
    for (const auto& [key, value] : entries) {
      ASSERT_TRUE(it.Valid()) << it.status().ToString();
      ASSERT_EQ(it.key(), key);
      ASSERT_EQ(it.value(), value);
      it.Next();
    }
    ASSERT_FALSE(it.Valid());
    ASSERT_TRUE(it.status().ok());
  }
  // The filter and the index must find each key, and nothing between the keys.
  void ExpectSeeks(const Entries& entries, uint64_t count) {
    const auto it = store_->NewIterator(ColumnFamily::kMvcc, {});
    std::string key;
    std::string value;
    for (uint64_t number = 0; number <= 2 * count; ++number) {
      const std::string prefix = Prefix(number);
      const std::string target = prefix + (random_() % 2 == 0 ? "" : std::to_string(random_() % 200));
      const auto next = entries.lower_bound(target);
      const bool exists = next != entries.end() && next->first.starts_with(prefix);
      ASSERT_EQ(store_->SeekInPrefix(ColumnFamily::kMvcc, target, prefix.size(), key, value).value(), exists) << number;
      if (exists) {
        ASSERT_EQ(key, next->first);
        ASSERT_TRUE(store_->GetInto(ColumnFamily::kMvcc, key, value).value());
        ASSERT_EQ(value, next->second);
      }
      it->Seek(target);
      ASSERT_EQ(it->Valid(), next != entries.end());
      if (!it->Valid() || next == entries.begin()) continue;
      it->Prev();
      ASSERT_EQ(it->key(), std::prev(next)->first);
    }
  }

  std::mt19937_64 random_{1};
  size_t padding_ = 0;
  bool is_incompressible_ = false;
  FaultyEnv env_;
  std::unique_ptr<RocksDbEngine> store_;
};

TEST_F(TableWriterTest, RocksDbFindsWhatWasWritten) {
  for (uint64_t round = 0; round < Repetitions(12); ++round) {
    SCOPED_TRACE(round);
    padding_ = round % 3 == 1 ? 300 : 0;  // long keys fill the partitions of the index before those of the filter
    is_incompressible_ = round % 2 == 1;
    const uint64_t count = round < 2 ? 1 : 1 + random_() % 9000;
    const Entries entries = RandomEntries(count);
    const std::string path = "/store" + std::to_string(round);
    ASSERT_NO_FATAL_FAILURE(Open(path));
    ASSERT_NO_FATAL_FAILURE(Ingest(ColumnFamily::kMvcc, entries));
    if (round % 4 == 0) Open(path);
    ASSERT_TRUE(store_->db().VerifyChecksum().ok());
    ASSERT_NO_FATAL_FAILURE(ExpectWalk(*store_->NewIterator(ColumnFamily::kMvcc, {}), entries));
    ASSERT_NO_FATAL_FAILURE(ExpectWalk(*BulkIteratorOf(*store_, {Prefix(0), Prefix(2 * count)}), entries));
    ASSERT_NO_FATAL_FAILURE(ExpectSeeks(entries, count));
  }
}

// Blocks of different files must not share their keys in the block cache.
TEST_F(TableWriterTest, ALaterFileOverwritesAnEarlierOne) {
  for (int round = 0; round < 4; ++round) {
    if (round % 2 == 0) Open("/store");
    for (const ColumnFamily cf : {ColumnFamily::kMvcc, ColumnFamily::kLock}) {
      Entries entries;
      for (uint64_t i = 0; i < 3000; ++i) entries[Prefix(i) + "0"] = std::to_string(10 * round + int(cf));
      ASSERT_NO_FATAL_FAILURE(Ingest(cf, entries));
      ASSERT_NO_FATAL_FAILURE(ExpectWalk(*store_->NewIterator(cf, {}), entries));
    }
  }
}

TEST_F(TableWriterTest, TheFilterRejectsMostAbsentKeys) {
  constexpr uint64_t kCount = 10'000;
  ASSERT_NO_FATAL_FAILURE(Open("/store"));
  ASSERT_NO_FATAL_FAILURE(Ingest(ColumnFamily::kMvcc, RandomEntries(kCount)));
  rocksdb::SetPerfLevel(rocksdb::kEnableCount);
  rocksdb::get_perf_context()->Reset();
  std::string value;
  for (uint64_t i = 1; i < kCount; ++i)
    EXPECT_FALSE(store_->GetInto(ColumnFamily::kMvcc, Prefix(2 * i - 1) + "0", value).value());
  EXPECT_GT(rocksdb::get_perf_context()->bloom_sst_miss_count, kCount * 98 / 100);
  rocksdb::SetPerfLevel(rocksdb::kDisable);
}

TEST_F(TableWriterTest, KeysOutOfOrderAreRefused) {
  for (const std::string second : {"", "a", "ab", "abb", "abc", "abcd"}) {
    ASSERT_NO_FATAL_FAILURE(Open("/store"));
    WriteBatch rows;
    rows.Put(ColumnFamily::kMvcc, "abc", "");
    rows.Put(ColumnFamily::kMvcc, second, "");
    EXPECT_EQ(store_->PrepareLoad(rows).ok(), second > "abc") << second;
  }
}

}  // namespace
}  // namespace orrery::storage
