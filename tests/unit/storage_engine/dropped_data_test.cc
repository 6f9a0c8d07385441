// Reads beside and within data that was erased a moment ago: they cost what is there, not what was.
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "gtest/gtest.h"
#include "orrery/storage/engine/cached_engine.h"
#include "orrery/storage/engine/rocksdb_engine.h"
#include "orrery/storage/mvcc.h"
#include "rocksdb/perf_context.h"
#include "rocksdb/perf_level.h"
#include "rocksdb/snapshot.h"
#include "storage/engine/rocksdb_store.h"
#include "unit/storage_engine/faulty_env.h"
#include "unit/storage_engine/folder.h"

namespace orrery::storage {
namespace {

constexpr int kErased = 20'000;
constexpr int kKept = 10;
constexpr uint64_t kStepsMax = 200;  // a few for each row that is there

std::string Row(char table, int row) {
  return std::string(1, table) + std::to_string(100'000 + row) + std::string(12, '~');
}

class DroppedDataTest : public testing::Test {
 protected:
  void SetUp() override {
    StoreOptions options;
    options.memtable_bytes = 64 << 20;
    options.open_files_max = 40;
    auto opened = OpenStoreIn(*env_.get(), "/store", options);
    ASSERT_TRUE(opened.ok()) << opened.status().ToString();
    store_ = std::move(*opened);
    rocksdb::SetPerfLevel(rocksdb::kEnableCount);
  }
  void TearDown() override { rocksdb::SetPerfLevel(rocksdb::kDisable); }

  void Fill(char table, int rows) {
    WriteBatch batch;
    for (int i = 0; i < rows; ++i) batch.Put(ColumnFamily::kMvcc, Row(table, i), "value");
    ASSERT_TRUE(store_->Write(batch, SyncMode::kNoSync).ok());
  }
  void Drop(char table) {
    WriteBatch batch;
    batch.DeleteRange(ColumnFamily::kMvcc, std::string(1, table), std::string(1, char(table + 1)));
    ASSERT_TRUE(store_->Write(batch, SyncMode::kNoSync).ok());
  }
  // Rows of the table; `steps`: what the store's iterators did for them.
  int Scan(char table, bool forward, uint64_t& steps) {
    rocksdb::get_perf_context()->Reset();
    const auto it = store_->NewIterator(ColumnFamily::kMvcc, {std::string(1, table), std::string(1, char(table + 1))});
    int rows = 0;
    for (forward ? it->SeekToFirst() : it->SeekToLast(); it->Valid(); forward ? it->Next() : it->Prev()) ++rows;
    EXPECT_TRUE(it->status().ok());
    const rocksdb::PerfContext& work = *rocksdb::get_perf_context();
    steps = work.next_on_memtable_count + work.prev_on_memtable_count + work.internal_key_skipped_count;
    return rows;
  }

  FaultyEnv env_;
  std::unique_ptr<RocksDbEngine> store_;
};

TEST_F(DroppedDataTest, ScansPassItAtOnceInBothDirections) {
  Fill('b', kKept);
  Fill('c', kErased);
  Drop('c');
  Fill('d', kKept);
  for (const bool forward : {true, false}) {
    uint64_t steps = 0;
    EXPECT_EQ(Scan('b', forward, steps), kKept);
    EXPECT_LT(steps, kStepsMax) << "before it, forward " << forward;
    EXPECT_EQ(Scan('c', forward, steps), 0);
    EXPECT_LT(steps, kStepsMax) << "within it, forward " << forward;
    EXPECT_EQ(Scan('d', forward, steps), kKept);
    EXPECT_LT(steps, kStepsMax) << "behind it, forward " << forward;
  }
}

// A large transaction's intents are resolved in many adjacent intervals, and the next one locks the same keys.
TEST_F(DroppedDataTest, APointReadPassesOnlyTheIntervalOfItsKey) {
  constexpr int kPerInterval = 10;
  const auto prefix = [](int row) { return Row('c', row) + std::string("\0\1", 2); };
  for (const ColumnFamily cf : {ColumnFamily::kLock, ColumnFamily::kMvcc}) {
    WriteBatch written;
    WriteBatch erased;
    WriteBatch again;
    for (int i = 0; i < kErased; ++i) written.Put(cf, prefix(i) + "a", "old");
    for (int i = 0; i < kErased; i += kPerInterval)
      erased.DeleteRange(cf, prefix(i), prefix(i + kPerInterval - 1) + "b");
    again.Put(cf, prefix(0) + "a", "new");
    again.Put(cf, prefix(kErased - 1) + "a", "new");
    for (const WriteBatch* batch : {&written, &erased, &again}) {
      ASSERT_TRUE(store_->Write(*batch, SyncMode::kNoSync).ok());
      ASSERT_TRUE(store_->Flush().ok());
    }
    const auto snapshot = store_->NewSnapshot();  // has no index of locks
    for (const Reader* reader : std::initializer_list<const Reader*>{store_.get(), snapshot.get()}) {
      for (const int row : {1, kErased - 1, kErased / 2, 0}) {
        std::string key;
        std::string value;
        rocksdb::get_perf_context()->Reset();
        const auto found = reader->SeekInPrefix(cf, prefix(row), prefix(row).size(), key, value);
        ASSERT_TRUE(found.ok());
        EXPECT_EQ(*found ? value : "none", row == 0 || row == kErased - 1 ? "new" : "none") << row;
        EXPECT_LE(rocksdb::get_perf_context()->internal_range_del_reseek_count, 2U) << row;
      }
    }
  }
}

TEST_F(DroppedDataTest, LittleIsNotWorthAFlush) {
  Fill('b', kKept);
  Drop('b');
  uint64_t entries = 0;
  ASSERT_TRUE(store_->db().GetAggregatedIntProperty("rocksdb.num-entries-active-mem-table", &entries));
  EXPECT_GE(entries, uint64_t(kKept)) << "they have left the memtable";
}

TEST_F(DroppedDataTest, OnlyLongRunsOfTombstonesAreCompacted) {
  Fill('c', kErased + kKept);
  for (const int first : {0, 1}) {
    WriteBatch batch;
    for (int i = first; i < kErased; i += 2) batch.Delete(ColumnFamily::kMvcc, Row('c', i));
    ASSERT_TRUE(store_->Write(batch, SyncMode::kNoSync).ok());
    EXPECT_EQ(store_->CompactSome(), first == 1);
  }
  uint64_t steps = 0;
  EXPECT_EQ(Scan('c', false, steps), kKept);
  EXPECT_LT(steps + rocksdb::get_perf_context()->internal_delete_skipped_count, kStepsMax);
}

TEST_F(DroppedDataTest, TheSmallFilesOfLoadsAreMerged) {
  for (int i = 0; i < 30; ++i) {
    WriteBatch rows;
    rows.Put(ColumnFamily::kMvcc, Row('c', i), "value");
    ASSERT_TRUE(store_->Ingest(rows, nullptr).ok());
  }
  EXPECT_TRUE(store_->CompactSome());
  std::vector<rocksdb::LiveFileMetaData> files;
  store_->db().GetLiveFilesMetaData(&files);
  EXPECT_EQ(files.size(), 1U);
  uint64_t steps = 0;
  EXPECT_EQ(Scan('c', true, steps), 30);
}

std::string DescribeFiles(rocksdb::DB& db) {
  std::string text;
  EXPECT_TRUE(db.GetProperty(rocksdb::DB::Properties::kSSTables, &text));
  return text;
}

void CompactIntoSmallFiles(rocksdb::DB& db, size_t from, int to) {
  rocksdb::ColumnFamilyMetaData tree;
  db.GetColumnFamilyMetaData(&tree);
  std::vector<std::string> names;
  for (const rocksdb::SstFileMetaData& file : tree.levels[from].files) names.push_back(file.name);
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kNoCompression;
  options.output_file_size_limit = 32 << 10;
  ASSERT_TRUE(db.CompactFiles(options, names, to).ok());
}

// The upgrade can be rolled back only if RocksDB 7.8 knows the key types in the manifest (tools/dev/rocksdb.sh).
TEST_F(DroppedDataTest, BoundsOfFilesAreStoredAsEarlierReleasesRead) {
  constexpr std::string_view kLaterType = "type:26";
  constexpr int kLastLevel = 6;
  rocksdb::DB& db = store_->db();
  ASSERT_TRUE(db.SetOptions({{"disable_auto_compactions", "true"}}).ok());
  const auto fill = [&] {
    for (int i = 0; i < 2'000; ++i) ASSERT_TRUE(db.Put({}, Row('a', i), std::string(100, 'v')).ok());
  };
  fill();
  ASSERT_TRUE(db.Flush({}).ok());
  CompactIntoSmallFiles(db, 0, kLastLevel);
  fill();
  {
    const rocksdb::ManagedSnapshot keeps_the_rows(&db);
    ASSERT_TRUE(db.DeleteRange({}, db.DefaultColumnFamily(), "a", "b").ok());
    ASSERT_TRUE(db.Flush({}).ok());
    CompactIntoSmallFiles(db, 0, kLastLevel - 2);
    CompactIntoSmallFiles(db, kLastLevel - 2, kLastLevel - 1);
    ASSERT_NE(DescribeFiles(db).find(kLaterType), std::string::npos);
  }
  store_.reset();
  rocksdb::Options options;
  options.env = env_.get();
  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::OpenForReadOnly(options, "/store", &opened).ok());
  const std::unique_ptr<rocksdb::DB> again(opened);
  EXPECT_EQ(DescribeFiles(*again).find(kLaterType), std::string::npos);
  std::string value;
  for (int i = 0; i < 2'000; ++i) ASSERT_TRUE(again->Get({}, Row('a', i), &value).IsNotFound());
}

TEST(StagedVersionsTest, SurviveARestartAndCanBeIngestedAgain) {
  const Folder folder;
  auto store = std::move(*OpenStore(folder.path(), {}));
  const std::string prefix("k\0\1", 3);
  {
    WriteBatch rows;
    rows.Put(ColumnFamily::kMvcc, prefix + std::string(12, '~'), "value");
    const auto staged = store->Stage(7);
    ASSERT_TRUE(staged->Add(rows).ok());
    ASSERT_TRUE(staged->Finish().ok());
  }
  for (int attempt = 0; attempt < 2; ++attempt) {
    store.reset();
    store = std::move(*OpenStore(folder.path(), {}));
    CachedEngine cached(*store, 1 << 20);
    WriteBatch clear;
    clear.DeleteRange(ColumnFamily::kMvcc, "a", "z");
    ASSERT_TRUE(cached.Write(clear, SyncMode::kNoSync).ok());
    std::string key, value;
    EXPECT_FALSE(*cached.SeekInPrefix(ColumnFamily::kMvcc, prefix, prefix.size(), key, value));
    ASSERT_TRUE(cached.IngestStaged(7, {"a", "z"}).ok());
    EXPECT_TRUE(*cached.SeekInPrefix(ColumnFamily::kMvcc, prefix, prefix.size(), key, value));
  }
  store->DropStaged(std::nullopt);
  EXPECT_TRUE(std::filesystem::is_empty(folder.path() + "/staged"));
}

TEST(StagedVersionsTest, OneThatIsLostBeforeARestartIsDataLossAndNotFatal) {
  const Folder folder;
  auto store = std::move(*OpenStore(folder.path(), {}));
  for (const uint64_t id : {1, 2}) {
    WriteBatch rows;
    rows.Put(ColumnFamily::kMvcc, Row('a', 1), "value");
    const auto staged = store->Stage(id);
    ASSERT_TRUE(staged->Add(rows).ok());
    ASSERT_TRUE(staged->Finish().ok());
  }
  store.reset();
  std::filesystem::remove(folder.path() + "/staged/1.sst");
  std::filesystem::resize_file(folder.path() + "/staged/2.sst", 100);
  StoreOptions options;
  options.on_fatal = [](const Status& error) { ADD_FAILURE() << error.ToString(); };
  store = std::move(*OpenStore(folder.path(), options));
  for (const uint64_t id : {1, 2}) EXPECT_EQ(store->IngestStaged(id, {"a", "z"}).code(), Code::kDataLoss) << id;
}

}  // namespace
}  // namespace orrery::storage
