#include "orrery/storage/engine/lsm_statistics.h"

#include <algorithm>
#include <atomic>
#include <vector>

#include "storage/engine/lsm_counters.h"
#include "storage/engine/rocksdb_store.h"

namespace orrery::storage {
namespace {

class LsmCounters final : public rocksdb::Statistics {
 public:
  LsmCounters() { set_stats_level(rocksdb::StatsLevel::kExceptTimers); }

  void recordTick(uint32_t type, uint64_t count) override {
    if (type == rocksdb::BLOCK_CACHE_HIT || type == rocksdb::BLOCK_CACHE_MISS || type == rocksdb::STALL_MICROS)
      counts_[type].fetch_add(count, std::memory_order_relaxed);
  }
  uint64_t getTickerCount(uint32_t type) const override { return counts_[type]; }
  uint64_t getAndResetTickerCount(uint32_t type) override { return counts_[type].exchange(0); }
  void setTickerCount(uint32_t, uint64_t) override {}
  bool HistEnabledForType(uint32_t) const override { return false; }
  void recordInHistogram(uint32_t, uint64_t) override {}
  void histogramData(uint32_t, rocksdb::HistogramData* data) const override { *data = {}; }

 private:
  std::array<std::atomic<uint64_t>, rocksdb::TICKER_ENUM_MAX> counts_{};
};

}  // namespace

std::shared_ptr<rocksdb::Statistics> NewLsmCounters() { return std::make_shared<LsmCounters>(); }

LsmStatistics ReadLsmStatistics(Engine& engine) {
  using Properties = rocksdb::DB::Properties;
  LsmStatistics out;
  auto* const store = dynamic_cast<RocksDbEngine*>(&engine);
  if (store == nullptr) return out;
  rocksdb::DB& db = store->db();
  std::vector<rocksdb::LiveFileMetaData> files;
  db.GetLiveFilesMetaData(&files);
  for (const rocksdb::LiveFileMetaData& file : files) {
    const size_t level = std::min(size_t(file.level), LsmStatistics::kLevelCount - 1);
    out.level_bytes[level] += file.size;
    ++out.level_files[level];
  }
  db.GetAggregatedIntProperty(Properties::kEstimatePendingCompactionBytes, &out.compaction_debt_bytes);
  db.GetAggregatedIntProperty(Properties::kCurSizeAllMemTables, &out.memtable_bytes);
  db.GetIntProperty(Properties::kBlockCacheUsage, &out.block_cache_bytes);
  const auto counters = db.GetDBOptions().statistics;
  out.block_cache_hits = counters->getTickerCount(rocksdb::BLOCK_CACHE_HIT);
  out.block_cache_misses = counters->getTickerCount(rocksdb::BLOCK_CACHE_MISS);
  out.stall_us = counters->getTickerCount(rocksdb::STALL_MICROS);
  out.syncs = store->syncs();
  out.sync_us = store->sync_ns() / 1000;
  return out;
}

}  // namespace orrery::storage
