// What an export gives, compared with what was written.
#include "orrery/storage/mvcc/export.h"

#include <gtest/gtest.h>

#include "orrery/storage/engine/mem_engine.h"
#include "orrery/storage/mvcc.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::storage {
namespace {

class Export : public ::testing::Test {
 protected:
  MemEngine engine_;

  void Write(OverlayBatch& batch) { ASSERT_TRUE(engine_.Write(batch.TakeBatch(), SyncMode::kNoSync).ok()); }
  void Put(std::string_view key, int64_t ts, const TxnMeta* txn = nullptr) {
    OverlayBatch batch(engine_);
    ASSERT_TRUE(MvccPut(batch, key, {ts, 0}, "v" + std::to_string(ts), {.txn = txn}).ok());
    Write(batch);
  }
  void Delete(std::string_view key, int64_t ts) {
    OverlayBatch batch(engine_);
    ASSERT_TRUE(MvccDelete(batch, key, {ts, 0}, {}).ok());
    Write(batch);
  }
  static TxnMeta Txn(int64_t ts) {
    TxnMeta txn;
    txn.id = std::string(kTxnIdBytes, 't');
    txn.anchor_key = "a";
    txn.write_ts = {ts, 0};
    txn.sequence = 1;
    return txn;
  }

  // "a@5=v5 b@6 |c": a deletion has no value; behind the bar stands where the rest begins.
  StatusOr<std::string> Run(const MvccExportOptions& options, std::string_view start = "a",
                            std::string_view end = "z") {
    std::string out;
    ASSIGN_OR_RETURN(const auto rest,
                     MvccExport(engine_, start, end, options,
                                [&](std::string_view key, Timestamp ts, std::optional<std::string_view> value) {
                                  out += std::string(key) + "@" + std::to_string(ts.wall_ns);
                                  if (value) out += "=" + std::string(*value);
                                  out += ' ';
                                }));
    if (rest) out += "|" + *rest;
    return out;
  }
  std::string Newest(int64_t from, int64_t to) { return Run({.from = {from, 0}, .to = {to, 0}}).value(); }
  std::string All(int64_t from, int64_t to) {
    return Run({.from = {from, 0}, .to = {to, 0}, .versions = VersionsWanted::kAll}).value();
  }
};

TEST_F(Export, RefusesTooManyVersionsOfAKeyIfTheIntervalCanBeDivided) {
  for (const int64_t ts : {2, 4, 5}) Put("a", ts);
  MvccExportOptions options{.from = {1, 0}, .to = {9, 0}, .versions = VersionsWanted::kAll, .key_bytes_max = 1};
  EXPECT_EQ(Run(options).status().sqlstate(), "54000");
  options.from = {2, 0};
  EXPECT_EQ(Run(options).value(), "a@5=v5 a@4=v4 ");
}

TEST_F(Export, GivesTheNewestVersionOfTheInterval) {
  for (const int64_t ts : {2, 4, 6, 8}) Put("a", ts);
  Put("b", 3);
  Put("c", 9);
  EXPECT_EQ(Newest(0, 5), "a@4=v4 b@3=v3 ");
  EXPECT_EQ(Newest(4, 8), "a@8=v8 ");  // exclusive from, inclusive to
  EXPECT_EQ(Newest(3, 4), "a@4=v4 ");
  EXPECT_EQ(Newest(4, 5), "");
}

TEST_F(Export, OmitsTheIntentsOfAPushedTransaction) {
  const TxnMeta txn = Txn(5);
  Put("a", 3);
  for (const char* key : {"a", "b"}) Put(key, 5, &txn);
  Put("c", 5);
  const PushedTxn pushed[] = {{txn.id, {8, 0}}};
  EXPECT_EQ(Run({.to = {7, 0}, .pushed = pushed}).value(), "a@3=v3 c@5=v5 ");
  EXPECT_EQ(Run({.from = {4, 0}, .to = {7, 0}, .versions = VersionsWanted::kAll, .pushed = pushed}).value(), "c@5=v5 ");
  EXPECT_NE(Run({.from = {7, 0}, .to = {8, 0}, .pushed = pushed}).status().payload<LockConflictError>(), nullptr);
}

// The export's latch does not exclude writes above its timestamp.
TEST_F(Export, AnIntentThatIsReplacedMeanwhileDoesNotPassForCommitted) {
  const TxnMeta first = Txn(5);
  TxnMeta second = Txn(9);
  second.sequence = 2;
  Put("a", 3);
  Put("b", 5, &first);
  const auto replace = [&](std::string_view key, Timestamp, std::optional<std::string_view>) {
    if (key == "a") Put("b", 9, &second);
  };
  EXPECT_NE(MvccExport(engine_, "a", "z", {.to = {7, 0}}, replace).status().payload<LockConflictError>(), nullptr);
}

TEST_F(Export, GivesAllVersionsIfAskedFor) {
  for (const int64_t ts : {2, 4, 6, 8}) Put("a", ts);
  Put("b", 5);
  EXPECT_EQ(All(2, 7), "a@6=v6 a@4=v4 b@5=v5 ");
}

TEST_F(Export, ADeletionIsGivenWhereItEndsSomething) {
  Put("a", 2);
  Delete("a", 4);
  Put("a", 6);
  Put("b", 2);
  Delete("b", 4);
  EXPECT_EQ(Newest(3, 5), "a@4 b@4 ");
  EXPECT_EQ(Newest(0, 5), "");
  EXPECT_EQ(Newest(0, 7), "a@6=v6 ");
  EXPECT_EQ(All(0, 7), "a@6=v6 a@4 a@2=v2 b@4 b@2=v2 ");
  // What a deletion ended was collected: nothing is left to say.
  OverlayBatch batch(engine_);
  ASSERT_TRUE(MvccGarbageCollect(batch, {{"a", {2, 0}}}, nullptr).ok());
  Write(batch);
  EXPECT_EQ(All(0, 7), "a@6=v6 b@4 b@2=v2 ");
}

TEST_F(Export, KeysWithManyVersionsOutsideTheIntervalArePassed) {
  for (int64_t ts = 1; ts <= 60; ++ts) Put("a", ts);
  Put("b", 30);
  EXPECT_EQ(Newest(29, 31), "a@31=v31 b@30=v30 ");
  EXPECT_EQ(All(29, 31), "a@31=v31 a@30=v30 b@30=v30 ");
  EXPECT_EQ(Newest(60, 61), "");
}

TEST_F(Export, ALimitNeverCutsAKeyApart) {
  for (const char* key : {"a", "b", "c"}) {
    for (const int64_t ts : {2, 4, 6}) Put(key, ts);
  }
  const MvccExportOptions by_bytes{.from = {1, 0}, .to = {9, 0}, .versions = VersionsWanted::kAll, .bytes_max = 1};
  EXPECT_EQ(Run(by_bytes).value(), "a@6=v6 a@4=v4 a@2=v2 |b");
  EXPECT_EQ(Run(by_bytes, "c").value(), "c@6=v6 c@4=v4 c@2=v2 ");
  // What has not changed costs a walk as well.
  EXPECT_EQ(Run({.from = {8, 0}, .to = {9, 0}, .versions_max = 2}).value(), "|b");
}

TEST_F(Export, IntentsAtOrBelowTheEndAreInTheWay) {
  Put("a", 2);
  const TxnMeta txn = Txn(5);
  Put("b", 5, &txn);
  for (const int64_t to : {5, 6}) {
    const Status status = Run({.to = {to, 0}}).status();
    const auto* conflict = status.payload<LockConflictError>();
    ASSERT_NE(conflict, nullptr) << status.ToString();
    EXPECT_EQ(conflict->locks.at(0).key, "b");
  }
  EXPECT_EQ(Newest(0, 4), "a@2=v2 ");
  EXPECT_EQ(Run({.to = {6, 0}, .bytes_max = 1}).value(), "a@2=v2 |b");  // in the way of the next part
  // It may commit in the interval, though nothing in the range is as new yet.
  EXPECT_FALSE(Run({.from = {5, 0}, .to = {9, 0}, .newest = {5, 0}}).ok());
}

TEST_F(Export, WhereNothingIsNewNoVersionIsLookedAt) {
  Put("a", 2);
  const std::string key = VersionKey("a", {3, 0});
  WriteBatch damaged;
  damaged.Put(ColumnFamily::kMvcc, key, "not a version at all");
  ASSERT_TRUE(engine_.Write(damaged, SyncMode::kNoSync).ok());
  EXPECT_EQ(Run({.from = {3, 0}, .to = {9, 0}, .newest = {3, 0}}).value(), "");
  EXPECT_EQ(Run({.from = {2, 0}, .to = {9, 0}, .newest = {3, 0}}).status().code(), Code::kDataLoss);
}

}  // namespace
}  // namespace orrery::storage
