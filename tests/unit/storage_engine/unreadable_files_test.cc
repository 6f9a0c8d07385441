// Whichever table file cannot be opened or read after a restart, each kind of read returns all its rows or an error.
#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "orrery/storage/engine/bulk_walks.h"
#include "rocksdb/file_system.h"
#include "storage/engine/rocksdb_store.h"

namespace orrery::storage {
namespace {

enum class FileFault : uint8_t { kNone, kOpenFails, kReadFails, kFlipped, kTruncated };

class BadTableFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  BadTableFile(std::unique_ptr<FSRandomAccessFile> file, const std::atomic<FileFault>& fault)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), fault_(fault) {}

  rocksdb::IOStatus Read(uint64_t offset, size_t size, const rocksdb::IOOptions& options, rocksdb::Slice* result,
                         char* scratch, rocksdb::IODebugContext* debug) const override {
    if (fault_ == FileFault::kReadFails) return rocksdb::IOStatus::IOError("injected");
    rocksdb::IOStatus status = target()->Read(offset, size, options, result, scratch, debug);
    if (fault_ == FileFault::kFlipped && offset == 0) scratch[0] = char(~scratch[0]);
    if (fault_ == FileFault::kTruncated) result->remove_suffix(result->size() / 2);
    return status;
  }

 private:
  const std::atomic<FileFault>& fault_;
};

struct OneBadFile final : rocksdb::FileSystemWrapper {
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "OneBadFile"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& name, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    if (name == path && fault == FileFault::kOpenFails) return rocksdb::IOStatus::IOError("injected");
    rocksdb::IOStatus status = target()->NewRandomAccessFile(name, options, file, debug);
    if (status.ok() && name == path) *file = std::make_unique<BadTableFile>(std::move(*file), fault);
    return status;
  }

  std::string path;  // changes only while the store is closed
  std::atomic<FileFault> fault{FileFault::kNone};
};

class UnreadableFilesTest : public testing::TestWithParam<FileFault> {
 protected:
  static constexpr int kFiles = 40;  // RocksDB opens only 16 when it starts
  static constexpr int kRowsOfFile = 5;
  enum class Walk : uint8_t { kForward, kBackward, kBulk, kBySeeks };

  static std::string Key(int row) { return std::to_string(1000 + row) + std::string("\0\1", 2); }

  void Open() {
    auto opened = OpenStoreIn(*env_, "/store", {.on_fatal = [](const Status&) {}});
    ASSERT_TRUE(opened.ok()) << opened.status().ToString();
    store_ = std::move(*opened);
  }

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(Open());
    for (int file = 0; file < kFiles; ++file) {
      WriteBatch rows;
      for (int row = 0; row < kRowsOfFile; ++row) rows.Put(ColumnFamily::kMvcc, Key(file * kRowsOfFile + row), "v");
      ASSERT_TRUE(store_->Ingest(rows, nullptr).ok());
    }
  }

  // Returns whether the walk has failed. If not, it must have seen every row.
  bool Fails(Walk walk) {
    const IteratorOptions bounds{Key(0), Key(kFiles * kRowsOfFile)};
    const auto it =
        walk == Walk::kBulk ? BulkIteratorOf(*store_, bounds) : store_->NewIterator(ColumnFamily::kMvcc, bounds);
    int rows = 0;
    for (walk == Walk::kBackward ? it->SeekToLast() : it->SeekToFirst(); it->Valid(); ++rows) {
      if (walk == Walk::kBackward) it->Prev();
      else if (walk == Walk::kBySeeks) it->Seek(std::string(it->key()) + '\0');
      else it->Next();
    }
    EXPECT_TRUE(!it->status().ok() || rows == kFiles * kRowsOfFile) << rows << " rows in walk " << int(walk);
    return !it->status().ok();
  }

  const std::unique_ptr<rocksdb::Env> memory_{rocksdb::NewMemEnv(rocksdb::Env::Default())};
  const std::shared_ptr<OneBadFile> disk_ = std::make_shared<OneBadFile>(memory_->GetFileSystem());
  const std::unique_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(disk_);
  std::unique_ptr<RocksDbEngine> store_;
};

TEST_P(UnreadableFilesTest, ReadsAreCompleteOrFail) {
  std::vector<rocksdb::LiveFileMetaData> files;
  store_->db().GetLiveFilesMetaData(&files);
  ASSERT_EQ(files.size(), size_t{kFiles});
  int failures = 0;
  for (size_t i = 0; i < files.size(); i += 3) {
    store_.reset();
    disk_->path = "/store" + files[i].name;
    ASSERT_NO_FATAL_FAILURE(Open());
    const auto walks = {Walk::kForward, Walk::kBackward, Walk::kBulk, Walk::kBySeeks};
    disk_->fault = GetParam();
    for (const Walk walk : walks) failures += int(Fails(walk));
    disk_->fault = FileFault::kNone;
    for (const Walk walk : walks) EXPECT_FALSE(Fails(walk)) << "a failure is not cached";
  }
  EXPECT_GT(failures, 0);
}

INSTANTIATE_TEST_SUITE_P(Faults, UnreadableFilesTest,
                         testing::Values(FileFault::kOpenFails, FileFault::kReadFails, FileFault::kFlipped,
                                         FileFault::kTruncated));

}  // namespace
}  // namespace orrery::storage
