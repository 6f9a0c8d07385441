// Entries that wait to be sorted are there for whoever reads: alone, beside the writer, and under RocksDB.
#include "storage/engine/sorted_on_demand.h"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <cstring>
#include <memory>
#include <string>
#include <vector>

#include "orrery/runtime/threads_runtime.h"
#include "rocksdb/db.h"
#include "storage/engine/memtable.h"

namespace orrery::storage {
namespace {

constexpr size_t kWaitingMax = SortedOnDemand::kWaitingMax;

// Seven digits, another for each number below a million, in no order.
std::string UserKeyOf(size_t number) { return std::to_string(1'000'000 + number * 2654435761U % 1'000'003); }

// An entry of sixteen bytes behind its link.
struct alignas(SortedList::Link) LinkedEntry {
  SortedList::Link link{nullptr};
  std::array<char, 16> bytes{};
};

std::vector<LinkedEntry> EntriesUpTo(size_t count) {
  std::vector<LinkedEntry> entries(count);
  for (size_t i = 0; i < count; ++i) {
    const std::string user = UserKeyOf(i);
    entries[i].bytes[0] = char(user.size() + sizeof(uint64_t));
    std::memcpy(&entries[i].bytes[1], user.data(), user.size());
  }
  return entries;
}

bool Has(SortedOnDemand& list, const LinkedEntry& entry) {
  return list.Sorted().FirstAtOrAfter(SortedList::KeyOf(entry.bytes.data())) == entry.bytes.data();
}

TEST(SortedOnDemandTest, AReaderFindsAllHoweverManyHaveWaited) {
  for (const size_t between_reads : {size_t{1}, kWaitingMax - 1, kWaitingMax, kWaitingMax + 1, 3 * kWaitingMax + 7}) {
    const std::vector<LinkedEntry> entries = EntriesUpTo(5 * between_reads);
    SortedOnDemand list;
    for (size_t added = 1; added <= entries.size(); ++added) {
      list.Add(entries[added - 1].bytes.data());
      if (added % between_reads != 0) continue;
      for (size_t i = 0; i < added; ++i) ASSERT_TRUE(Has(list, entries[i])) << i << " of " << added;
    }
  }
}

// RocksDB ends the process if a memtable grows behind its last entry.
TEST(SortedOnDemandTest, ReadingDoesNotChangeItsSize) {
  const std::vector<LinkedEntry> entries = EntriesUpTo(kWaitingMax / 2);
  SortedOnDemand list;
  for (const LinkedEntry& entry : entries) list.Add(entry.bytes.data());
  const size_t before = list.TreeBytes();
  EXPECT_GT(before, entries.size());
  EXPECT_TRUE(Has(list, entries.back()));
  EXPECT_EQ(list.TreeBytes(), before);
}

TEST(SortedOnDemandTest, ReadersBesideTheWriterFindItsLatestEntry) {
  const std::vector<LinkedEntry> entries = EntriesUpTo(200'000);
  const auto runtime = runtime::ThreadsRuntime::Create();
  const runtime::Context root(*runtime);
  SortedOnDemand list;
  std::atomic<size_t> added{0};
  runtime::TaskGroup readers(root, "readers");
  for (int reader = 0; reader < 3; ++reader) {
    readers.Spawn({}, [&](const runtime::Context&) {
      for (size_t seen = 0; seen < entries.size();) {
        seen = added.load(std::memory_order_acquire);
        if (seen > 0 && !Has(list, entries[seen - 1])) return InternalError("lost " + UserKeyOf(seen - 1));
      }
      return OkStatus();
    });
  }
  for (const LinkedEntry& entry : entries) {
    list.Add(entry.bytes.data());
    added.fetch_add(1, std::memory_order_release);
  }
  const Status status = readers.Join();
  EXPECT_TRUE(status.ok()) << status.ToString();
  for (const LinkedEntry& entry : entries) ASSERT_TRUE(Has(list, entry));
}

class SortedMemtableTest : public ::testing::Test {
 protected:
  void SetUp() override {
    rocksdb::Options options;
    options.env = env_.get();
    options.create_if_missing = true;
    options.flush_verify_memtable_count = true;
    options.arena_block_size = 4 << 10;
    options.memtable_factory = MakeMemtableFactory();
    options.allow_concurrent_memtable_write = false;
    rocksdb::DB* opened = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(options, "/store", &opened).ok());
    db_.reset(opened);
  }
  rocksdb::DB& db() { return *db_; }

 private:
  const std::unique_ptr<rocksdb::Env> env_{rocksdb::NewMemEnv(rocksdb::Env::Default())};
  std::unique_ptr<rocksdb::DB> db_;
};

TEST_F(SortedMemtableTest, WhatNobodyHasReadIsFlushed) {
  constexpr size_t kCount = 2 * kWaitingMax - 1;
  for (size_t i = 0; i < kCount; ++i) ASSERT_TRUE(db().Put({}, UserKeyOf(i), "value").ok());
  ASSERT_TRUE(db().Flush({}).ok());
  std::string value;
  for (size_t i = 0; i < kCount; ++i) ASSERT_TRUE(db().Get({}, UserKeyOf(i), &value).ok()) << i;
}

TEST_F(SortedMemtableTest, ARefreshedIteratorFindsLaterEntriesByEverySearch) {
  ASSERT_TRUE(db().Put({}, "m", "").ok());
  const std::unique_ptr<rocksdb::Iterator> iterator(db().NewIterator({}));
  const auto found_after_put = [&](const std::string& key, const auto& search) {
    EXPECT_TRUE(db().Put({}, key, "").ok());
    EXPECT_TRUE(iterator->Refresh().ok());
    search();
    return iterator->Valid() ? iterator->key().ToString() : "nothing";
  };
  EXPECT_EQ(found_after_put("a", [&] { iterator->SeekToFirst(); }), "a");
  EXPECT_EQ(found_after_put("z", [&] { iterator->SeekToLast(); }), "z");
  EXPECT_EQ(found_after_put("c", [&] { iterator->Seek("b"); }), "c");
  EXPECT_EQ(found_after_put("x", [&] { iterator->SeekForPrev("y"); }), "x");
}

}  // namespace
}  // namespace orrery::storage
