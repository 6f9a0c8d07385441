// Walks for entries with certain last bytes pass files by, and are never told what is not so.
#include "orrery/storage/engine/suffix_walks.h"

#include <gtest/gtest.h>

#include "orrery/storage/engine/cached_engine.h"
#include "orrery/storage/engine/rocksdb_engine.h"

namespace orrery::storage {
namespace {

std::string Suffix(char c) { return std::string(kSuffixBytes, c); }
std::string Key(char key, char suffix) { return std::string(1, key) + std::string("\0\1", 2) + Suffix(suffix); }

class SuffixWalksTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto opened = OpenStoreInMemory({});
    ASSERT_TRUE(opened.ok()) << opened.status().ToString();
    store_ = std::move(*opened);
  }
  // Each becomes a file.
  void WriteFile(const WriteBatch& batch) {
    ASSERT_TRUE(store_->Write(batch, SyncMode::kNoSync).ok());
    ASSERT_TRUE(store_->Flush().ok());
  }
  static std::string Read(const Reader& reader, char first, char beyond) {
    std::string out;
    const auto it = NewSuffixIterator(reader, {}, {Suffix(first), Suffix(beyond)});
    for (it->SeekToFirst(); it->Valid(); it->Next()) out += std::string(1, it->key().front()) + it->key().back() + ' ';
    EXPECT_TRUE(it->status().ok());
    return out;
  }
  std::unique_ptr<Engine> store_;
};

TEST_F(SuffixWalksTest, FilesOfOtherTimesArePassedBy) {
  WriteBatch early;
  early.Put(ColumnFamily::kMvcc, Key('a', 'x'), "1");
  early.Put(ColumnFamily::kMvcc, Key('b', 'z'), "1");
  WriteFile(early);
  WriteBatch late;
  late.Put(ColumnFamily::kMvcc, Key('a', 'c'), "2");
  late.Put(ColumnFamily::kMvcc, Key('c', 'd'), "2");
  WriteFile(late);
  EXPECT_EQ(Read(*store_, 'a', 'x'), "ac cd ");
  EXPECT_EQ(Read(*store_, 'z', '~'), "ax bz ");  // whole files: "ax" may be there or not
  EXPECT_EQ(Read(*store_, 'd', 'y'), "ac ax bz cd ");
  EXPECT_EQ(Read(*store_, 'e', 'x'), "");
  const CachedEngine cached(*store_, 1 << 20);
  EXPECT_EQ(Read(cached, 'a', 'x'), "ac cd ");
}

TEST_F(SuffixWalksTest, WhatWasDeletedDoesNotComeBack) {
  WriteBatch first;
  for (const char key : {'a', 'b', 'c'}) first.Put(ColumnFamily::kMvcc, Key(key, 'm'), "1");
  WriteFile(first);
  WriteBatch second;
  second.Delete(ColumnFamily::kMvcc, Key('a', 'm'));
  second.Put(ColumnFamily::kMvcc, Key('d', 'a'), "2");
  WriteFile(second);
  WriteBatch third;
  third.DeleteRange(ColumnFamily::kMvcc, "b", "c");
  third.Put(ColumnFamily::kMvcc, Key('e', 'a'), "2");
  WriteFile(third);
  const std::string read = Read(*store_, 'm', 'n');
  EXPECT_EQ(read.find("am"), std::string::npos) << read;
  EXPECT_EQ(read.find("bm"), std::string::npos) << read;
  EXPECT_NE(read.find("cm"), std::string::npos) << read;
}

}  // namespace
}  // namespace orrery::storage
