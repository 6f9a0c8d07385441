// B67: a checked walk returns what a sound iterator does, and fails over one that omits a file or its last entries.
#include "storage/engine/bulk/checked_walk.h"

#include <gtest/gtest.h>

#include "orrery/storage/engine/mem_engine.h"
#include "storage/engine/rocksdb_errors.h"

namespace orrery::storage {
namespace {

// The store has the keys a to h in files that end at c and f, and k is a deleted landmark.
StatusOr<std::string> WalkWithout(std::string_view omitted, const IteratorOptions& bounds = {}) {
  MemEngine whole;
  MemEngine seen;
  for (const char key : std::string_view("abcdefgh")) {
    WriteBatch put;
    put.Put(ColumnFamily::kMvcc, std::string(1, key), "value");
    RETURN_IF_ERROR(whole.Write(put, SyncMode::kNoSync));
    if (omitted.find(key) == std::string_view::npos) RETURN_IF_ERROR(seen.Write(put, SyncMode::kNoSync));
  }
  std::string value;
  const auto walk = CheckWalk(
      seen.NewIterator(ColumnFamily::kMvcc, bounds),
      {.bounds = bounds,
       .landmarks = std::make_shared<std::vector<std::string>>(std::vector<std::string>{"a", "c", "d", "f", "f", "k"}),
       .exists = [&](std::string_view key) { return whole.GetInto(ColumnFamily::kMvcc, key, value); },
       .walk_again = [&] { return whole.NewIterator(ColumnFamily::kMvcc, bounds); }});
  std::string keys;
  for (walk->SeekToFirst(); walk->Valid(); walk->Next()) keys += walk->key();
  walk->Seek("b");
  RETURN_IF_ERROR(walk->status());
  return keys;
}

TEST(CheckedWalk, PassesASoundIterator) {
  EXPECT_EQ(*WalkWithout(""), "abcdefgh");
  EXPECT_EQ(*WalkWithout("afgh", {"b", "f"}), "bcde");
}

TEST(CheckedWalk, FailsForGoodIfEntriesAreSkipped) {
  for (const std::string_view omitted : {"abc", "def", "ef", "h", "abcdefgh"})
    EXPECT_EQ(WalkWithout(omitted).status().code(), Code::kDataLoss) << omitted;
}

TEST(RocksDbErrors, AQuotaIsAFullDiskAndAShortageOfDescriptorsIsNoDamage) {
  const auto error = [](int number) {
    return rocksdb::Status::IOError("file", std::generic_category().message(number));
  };
  EXPECT_TRUE(IsOutOfSpace(error(EDQUOT)));
  EXPECT_TRUE(IsFileLost(error(EIO)));
  EXPECT_FALSE(IsFileLost(error(EMFILE)));
}

}  // namespace
}  // namespace orrery::storage
