// Bulk iterators return what RocksDB's own return, and do without these where they should.
#include "orrery/storage/engine/bulk_walks.h"

#include <random>
#include <string>
#include <vector>

#include "faulty_env.h"
#include "gtest/gtest.h"
#include "rocksdb/perf_context.h"
#include "storage/engine/rocksdb_store.h"
#include "support/repetitions.h"

namespace orrery::storage {
namespace {

class BulkWalksTest : public testing::Test {
 protected:
  static constexpr uint64_t kKeys = 1500;

  void SetUp() override { Open(); }
  void Open() {
    store_.reset();
    StoreOptions options;
    options.file_bytes = 32 << 10;
    auto opened = OpenStoreIn(*env_.get(), "/store", options);
    ASSERT_TRUE(opened.ok()) << opened.status().ToString();
    store_ = std::move(*opened);
  }

  // Long keys give an index several partitions.
  static std::string Key(uint64_t number) {
    return std::to_string(1000 + number / 500) + std::string(number < 500 ? 900 : 0, 'k') +
           std::to_string(10'000 + number) + std::string("\0\1", 2) + std::string(number % 3, 's');
  }
  WriteBatch Puts(uint64_t begin, uint64_t end, uint64_t stride = 1) {
    WriteBatch batch;
    for (uint64_t i = begin; i < end; i += stride)
      batch.Put(ColumnFamily::kMvcc, Key(i), std::to_string(random_()) + std::string(random_() % 300, 'v'));
    return batch;
  }
  void Write(const WriteBatch& batch) { ASSERT_TRUE(store_->Write(batch, SyncMode::kNoSync).ok()); }
  void Flush() { ASSERT_TRUE(store_->Flush().ok()); }

  void ChangeAtRandom() {
    const uint64_t begin = random_() % kKeys;
    const uint64_t end = begin + 1 + random_() % 400;
    const uint64_t kind = random_() % 20;
    WriteBatch batch;
    if (kind < 8) batch = Puts(begin, end, 1 + random_() % 9);
    for (uint64_t i = begin; kind >= 6 && kind < 11 && i < end; i += 1 + random_() % 50)
      batch.Delete(ColumnFamily::kMvcc, Key(i));
    if (kind == 11) batch.DeleteRange(ColumnFamily::kMvcc, Key(begin), Key(begin + 1 + random_() % 40));
    if (!batch.empty()) return Write(batch);
    if (kind < 18) return Flush();
    ASSERT_TRUE(store_->Ingest(Puts(begin, end), nullptr).ok());
  }

  // The iterators are read after a further change, which they must not see.
  void CompareAtRandom() {
    const uint64_t begin = random_() % kKeys;
    const IteratorOptions bounds{Key(begin), Key(begin + 1 + random_() % kKeys)};
    const auto bulk = BulkIteratorOf(*store_, bounds);
    const auto plain = store_->NewIterator(ColumnFamily::kMvcc, bounds);
    ChangeAtRandom();
    bulk->SeekToFirst();
    for (plain->SeekToFirst(); plain->Valid();) {
      ASSERT_TRUE(bulk->Valid());
      ASSERT_EQ(bulk->key(), plain->key());
      ASSERT_EQ(bulk->value(), plain->value());
      const uint64_t move = random_() % 1000;
      const std::string target = move < 3 ? Key(begin + random_() % kKeys) : "";
      for (Iterator* const it : {bulk.get(), plain.get()})
        move < 3 ? it->Seek(target) : move == 3 ? it->Prev() : it->Next();
    }
    ASSERT_FALSE(bulk->Valid());
    ASSERT_TRUE(bulk->status().ok());
  }

  StatusOr<uint64_t> CountAll() {
    const auto it = BulkIteratorOf(*store_, {Key(0), Key(kKeys), true});
    uint64_t count = 0;
    for (it->SeekToFirst(); it->Valid(); it->Next()) ++count;
    RETURN_IF_ERROR(it->status());
    return count;
  }

  std::mt19937_64 random_{1};
  FaultyEnv env_;
  std::unique_ptr<RocksDbEngine> store_;
};

TEST_F(BulkWalksTest, AgreeWithRocksDbUnderRandomChanges) {
  for (uint64_t round = 0; round < Repetitions(40); ++round) {
    SCOPED_TRACE(round);
    if (round % 2 == 0) Open();
    const auto snapshot = round % 3 == 0 ? nullptr : store_->NewSnapshot();  // files keep the entries that it needs
    for (int i = 0; i < 100; ++i) ASSERT_NO_FATAL_FAILURE(CompareAtRandom());
  }
}

// This fails if the format of the files is no longer the supported one.
TEST_F(BulkWalksTest, RocksDbReadsOnlyTheMemtable) {
  ASSERT_TRUE(store_->Ingest(Puts(0, kKeys), nullptr).ok());
  WriteBatch changes = Puts(0, kKeys, 2);
  changes.Delete(ColumnFamily::kMvcc, Key(7));
  Write(changes);
  Flush();
  const WriteBatch recent = Puts(0, kKeys, 100);
  Write(recent);
  rocksdb::SetPerfLevel(rocksdb::kEnableCount);
  rocksdb::get_perf_context()->Reset();
  EXPECT_EQ(*CountAll(), kKeys - 1);
  EXPECT_GT(rocksdb::get_perf_context()->iter_read_bytes, 0U);
  EXPECT_LE(rocksdb::get_perf_context()->iter_read_bytes, recent.bytes().size());
  rocksdb::SetPerfLevel(rocksdb::kDisable);
}

TEST_F(BulkWalksTest, ManyRangeDeletionsInTheMemtableCount) {
  Write(Puts(0, kKeys));
  Flush();
  WriteBatch batch;
  batch.DeleteRange(ColumnFamily::kMvcc, "0", Key(10));
  for (uint64_t i = kKeys + 1; i < kKeys + 300; ++i) batch.DeleteRange(ColumnFamily::kMvcc, Key(i), Key(i + 1));
  Write(batch);
  EXPECT_EQ(*CountAll(), kKeys - 10);
}

TEST_F(BulkWalksTest, ACorruptBlockIsReported) {
  ASSERT_TRUE(store_->Ingest(Puts(0, kKeys), nullptr).ok());
  std::vector<rocksdb::LiveFileMetaData> files;
  store_->db().GetLiveFilesMetaData(&files);
  ASSERT_EQ(files.size(), 1U);
  store_.reset();
  const std::string path = files[0].db_path + files[0].name;
  std::string bytes;
  ASSERT_TRUE(rocksdb::ReadFileToString(env_.get(), path, &bytes).ok());
  bytes[bytes.size() / 2] ^= 1;
  ASSERT_TRUE(rocksdb::WriteStringToFile(env_.get(), bytes, path).ok());
  Open();
  EXPECT_EQ(CountAll().status().code(), Code::kDataLoss);
}

}  // namespace
}  // namespace orrery::storage
