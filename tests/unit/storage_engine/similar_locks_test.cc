// A batch with abbreviated locks reads like one with whole locks.
#include <random>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "orrery/storage/engine/write_batch.h"

namespace orrery::storage {
namespace {

std::vector<std::string> OperationsOf(const WriteBatch& batch, size_t offset = 0) {
  std::vector<std::string> all;
  const auto note = [&](const WriteBatch::Op& op) {
    all.push_back(std::string{char(op.kind), char(op.cf)}.append(op.key).append("=").append(op.value));
  };
  batch.ForEach(note, offset);
  return all;
}

struct TwinBatches {
  WriteBatch abbreviated;
  WriteBatch whole;
  size_t abbreviated_offset = 0;  // of the same operation
  size_t whole_offset = 0;
};

TwinBatches RandomTwins(std::mt19937_64& random) {
  TwinBatches twins;
  std::string lock;
  for (uint64_t left = random() % 300; left > 0; --left) {
    if (random() % 100 == 0) {
      twins.abbreviated_offset = twins.abbreviated.bytes().size();
      twins.whole_offset = twins.whole.bytes().size();
    }
    const std::string key = std::to_string(random()) + std::string(random() % 10 == 0 ? 200 : 0, 'k');
    const uint64_t kind = random() % 10;
    if (kind < 4) {
      const ColumnFamily cf = kind == 0 ? ColumnFamily::kState : ColumnFamily::kMvcc;
      for (WriteBatch* batch : {&twins.abbreviated, &twins.whole}) batch->Put(cf, key, key);
    } else if (kind == 4) {
      for (WriteBatch* batch : {&twins.abbreviated, &twins.whole}) batch->Delete(ColumnFamily::kLock, key);
    } else if (kind == 5 || lock.empty()) {
      lock.assign(4 + random() % 120, char(random()));
      for (WriteBatch* batch : {&twins.abbreviated, &twins.whole}) batch->Put(ColumnFamily::kLock, key, lock);
    } else {
      lock.replace(0, 4, key, 0, 4);
      twins.abbreviated.PutSimilarLock(key, lock);
      twins.whole.Put(ColumnFamily::kLock, key, lock);
    }
  }
  return twins;
}

void ExpectAlike(const WriteBatch& abbreviated, const WriteBatch& whole) {
  EXPECT_EQ(OperationsOf(abbreviated), OperationsOf(whole));
  EXPECT_EQ(abbreviated.op_count(), whole.op_count());
  EXPECT_EQ(abbreviated.expanded_bytes(), whole.bytes().size());
}

TEST(SimilarLocks, ReadLikeWholeOnes) {
  size_t saved = 0;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    auto [abbreviated, whole, abbreviated_offset, whole_offset] = RandomTwins(random);
    saved += whole.bytes().size() - abbreviated.bytes().size();
    const TwinBatches more = RandomTwins(random);
    abbreviated.Append(more.abbreviated);
    whole.Append(more.whole);
    ExpectAlike(abbreviated, whole);
    ExpectAlike(WriteBatch::FromBytes(abbreviated.bytes()).value(), whole);
    EXPECT_EQ(OperationsOf(abbreviated, abbreviated_offset), OperationsOf(whole, whole_offset));
    const uint64_t families = random();
    const auto goes = [&](const WriteBatch::Op& op) { return (families >> size_t(op.cf) & 1) != 0; };
    ExpectAlike(abbreviated.TakeOut(goes), whole.TakeOut(goes));
    ExpectAlike(abbreviated, whole);
  }
  EXPECT_GT(saved, 0U);
}

TEST(SimilarLocks, NeedAWholeOneBeforeThem) {
  WriteBatch batch;
  batch.Put(ColumnFamily::kLock, "a", "1111rest");
  const size_t first_bytes = batch.bytes().size();
  batch.PutSimilarLock("b", "2222rest");
  const std::string similar = batch.bytes().substr(first_bytes);
  EXPECT_EQ(similar, std::string({0x32, 1, 'b', 4}) + "2222");
  EXPECT_EQ(WriteBatch::FromBytes(similar).status().code(), Code::kDataLoss);
  WriteBatch too_short;
  too_short.Put(ColumnFamily::kLock, "a", "111");
  EXPECT_EQ(WriteBatch::FromBytes(too_short.bytes() + similar).status().code(), Code::kDataLoss);
}

}  // namespace
}  // namespace orrery::storage
