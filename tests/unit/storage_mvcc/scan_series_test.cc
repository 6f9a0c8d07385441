// The scans of a series return what single scans return.
#include "orrery/storage/mvcc/scan_series.h"

#include <gtest/gtest.h>

#include <random>
#include <string>

#include "orrery/storage/engine/cached_engine.h"
#include "orrery/storage/engine/mem_engine.h"
#include "unit/storage_mvcc/some_txn.h"

namespace orrery::storage {
namespace {

constexpr uint64_t kSeriesKeys = 1000;

std::string SeriesKey(uint64_t number) { return "k" + std::to_string(10'000 + number); }

class IteratorCounter final : public CachedEngine {
 public:
  explicit IteratorCounter(Engine& base) : CachedEngine(base, 1 << 20, 1 << 20) {}
  std::unique_ptr<Iterator> NewIterator(ColumnFamily cf, IteratorOptions options) const override {
    if (cf == ColumnFamily::kMvcc) ++opened;
    return CachedEngine::NewIterator(cf, std::move(options));
  }
  mutable size_t opened = 0;
};

// Old versions, deletions, and a few intents.
void FillAtRandom(Engine& engine, std::mt19937_64& random, const TxnMeta& txn) {
  OverlayBatch batch(engine);
  for (int64_t time = 1; time <= 2000; ++time) {
    const std::string key = SeriesKey(random() % (time % 4 == 0 ? 20 : kSeriesKeys));
    const Timestamp ts{time, 0};
    ASSERT_TRUE((random() % 3 == 0 ? MvccDelete(batch, key, ts, {}) : MvccPut(batch, key, ts, key, {})).ok());
  }
  MvccWriteOptions options;
  options.txn = &txn;
  for (uint64_t number = random() % 100; number < kSeriesKeys; number += 1 + random() % 100)
    ASSERT_TRUE(MvccPut(batch, SeriesKey(number), txn.write_ts, "intent", options).ok());
  ASSERT_TRUE(engine.Write(batch.TakeBatch(), SyncMode::kNoSync).ok());
}

std::string Describe(const StatusOr<MvccScanResult>& result) {
  if (!result.ok()) return result.status().ToString();
  std::string text;
  for (auto row = result->rows.Begin(); row.Next();) text.append(row.key()).append("=").append(row.value()).append(" ");
  return result->resume ? text + "until " + result->resume->first + " " + result->resume->second : text;
}

TEST(ScanSeriesTest, AgreesWithSingleScans) {
  const TxnMeta txn = SomeTxn('t', 3000);
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    MemEngine plain;
    CachedEngine cached(plain, 1 << 20, 1 << 20);
    ASSERT_NO_FATAL_FAILURE(FillAtRandom(cached, random, txn));
    for (int round = 0; round < 3; ++round) {  // later ones find some spans in the cache
      ScanSeries series(cached, SeriesKey(kSeriesKeys));
      for (uint64_t begin = random() % 10; begin < kSeriesKeys;) {
        const uint64_t end = std::min(kSeriesKeys, begin + 1 + random() % 12);
        MvccScanOptions options;
        options.txn = random() % 2 == 0 ? &txn : nullptr;
        options.rows_max = random() % 4;
        if (random() % 10 == 0) options.direction = ScanDirection::kReverse;
        const Timestamp ts{int64_t(1 + random() % 4000), 0};
        ASSERT_EQ(Describe(series.Scan(SeriesKey(begin), SeriesKey(end), ts, options)),
                  Describe(MvccScan(plain, SeriesKey(begin), SeriesKey(end), ts, options)));
        begin = random() % 40 == 0 ? begin - random() % (begin + 1) / 4 : end + random() % 2 * (random() % 30);
      }
    }
  }
}

TEST(ScanSeriesTest, OpensFewIterators) {
  MemEngine plain;
  std::mt19937_64 random(1);
  ASSERT_NO_FATAL_FAILURE(FillAtRandom(plain, random, SomeTxn('t', 3000)));
  const IteratorCounter cached(plain);
  ScanSeries series(cached, SeriesKey(kSeriesKeys));
  for (uint64_t begin = 0; begin < kSeriesKeys; begin += 4)
    ASSERT_TRUE(series.Scan(SeriesKey(begin), SeriesKey(begin + 2), {2500, 0}, {}).ok());
  EXPECT_GT(cached.opened, 0U);
  EXPECT_LT(cached.opened, 40U);
}

}  // namespace
}  // namespace orrery::storage
