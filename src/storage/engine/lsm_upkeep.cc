#include "storage/engine/lsm_upkeep.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/scheduler.h"
#include "orrery/storage/engine/reclaim.h"
#include "rocksdb/perf_context.h"
#include "storage/engine/rocksdb_store.h"

namespace orrery::storage {
namespace {

constexpr size_t kTombstoneSamplesMax = 1024;
constexpr size_t kMergedFilesMin = 4;

struct TombstoneRun {
  std::string first, last;
  uint64_t length = 0;
};

TombstoneRun MeasureRunAround(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const std::string& key) {
  rocksdb::ReadOptions read;
  read.total_order_seek = true;
  read.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> live(db.NewIterator(read, family));
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
  const uint64_t before = rocksdb::get_perf_context()->internal_delete_skipped_count;
  TombstoneRun run;
  live->Seek(key);
  run.last = live->Valid() ? live->key().ToString() : "\xFF\xFF\xFF";
  if (!live->status().ok()) return {key, key};
  live->SeekForPrev(key);
  if (!live->status().ok()) return {key, key};
  if (live->Valid()) run.first = live->key().ToString();
  run.length = rocksdb::get_perf_context()->internal_delete_skipped_count - before;
  return run;
}

}  // namespace

void TombstoneRuns::AddSample(std::string_view key) {
  const runtime::MutexLock lock(mutex_);
  samples_.emplace(key.substr(0, 1024));
  if (samples_.size() < kTombstoneSamplesMax) return;
  // Long runs have many samples, and so keep some.
  for (auto at = samples_.begin(); at != samples_.end() && ++at != samples_.end();) at = samples_.erase(at);
}

bool TombstoneRuns::CompactNext(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  for (size_t i = 0; i < kTombstoneSamplesMax; ++i) {
    std::string key;
    {
      const runtime::MutexLock lock(mutex_);
      if (samples_.empty()) return false;
      const auto next = samples_.upper_bound(examined_to_);
      key = samples_.extract(next == samples_.end() ? samples_.begin() : next).value();
    }
    const TombstoneRun run = MeasureRunAround(db, family, key);
    {
      const runtime::MutexLock lock(mutex_);
      samples_.erase(samples_.lower_bound(run.first), samples_.upper_bound(run.last));
      examined_to_ = run.last;
    }
    if (run.length < Knob("engine.compacted_tombstones_min")) continue;
    rocksdb::CompactRangeOptions options;
    options.exclusive_manual_compaction = false;
    options.allow_write_stall = true;
    // A file that is merely moved to the last level keeps its tombstones.
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
    const rocksdb::Slice first(run.first), last(run.last);
    return db.CompactRange(options, family, &first, &last).ok();  // the engine's listener is told of errors
  }
  return false;
}

bool MergeSmallFiles(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, size_t files_min) {
  rocksdb::ColumnFamilyMetaData tree;
  db.GetColumnFamilyMetaData(family, &tree);
  if (tree.file_count <= files_min) return false;
  const uint64_t file_bytes = db.GetOptions(family).target_file_size_base;
  size_t small_count = 0;
  std::vector<std::string> best;
  int best_level = 0;
  for (size_t level = 1; level < tree.levels.size(); ++level) {
    std::vector<std::string> group;
    uint64_t bytes = 0;
    for (const rocksdb::SstFileMetaData& file : tree.levels[level].files) {
      const bool is_small = file.size < file_bytes / kMergedFilesMin && !file.being_compacted;
      if (!is_small || bytes >= file_bytes) {
        group.clear();
        bytes = 0;
      }
      if (!is_small) continue;
      ++small_count;
      group.push_back(file.name);
      bytes += file.size;
      if (group.size() <= best.size() || group.size() > 128) continue;
      best = group;
      best_level = int(level);
    }
  }
  if (small_count <= files_min || best.size() < kMergedFilesMin) return false;
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // which means the family's
  return db.CompactFiles(options, family, best, best_level).ok();
}

double CompactionBacklog(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  constexpr double kLevel0Files = 64;
  constexpr uint64_t kDebtBytes = uint64_t{8} << 30;
  std::string files = "0";
  uint64_t debt = 0;
  db.GetProperty(family, "rocksdb.num-files-at-level0", &files);
  db.GetIntProperty(family, rocksdb::DB::Properties::kEstimatePendingCompactionBytes, &debt);
  return std::max(std::stod(files) / kLevel0Files, std::sqrt(double(debt) / double(kDebtBytes)));
}

void RunEngineUpkeep(const runtime::Context& context, Engine& engine) {
  auto* const store = dynamic_cast<RocksDbEngine*>(&engine);
  if (store == nullptr) return;
  runtime::Runtime& runtime = context.runtime();
  runtime::TaskGroup group(context, "compactions");
  group.Spawn({.name = "compactions"}, [&](const runtime::Context& task) {
    // It works for a tenth of the time, but may save up for a burst.
    constexpr int kSlowdown = 10;
    MonoTime paid_until;
    for (Duration rest = 1s; runtime.scheduler().SleepFor(task, rest).ok();) {
      const MonoTime start = runtime.clock().MonoNow();
      const bool has_worked = store->CompactSome();
      const MonoTime end = runtime.clock().MonoNow();
      paid_until = std::max(paid_until, start - 30s) + (end - start) * kSlowdown;
      rest = std::max<Duration>(paid_until - end, has_worked ? 0s : 2s);
    }
    return OkStatus();
  });
  for (uint64_t second = 1, hurries_until = 0; runtime.scheduler().SleepFor(context, 1s).ok(); ++second) {
    if (store->CheckSpace().level != SpaceLevel::kEnough) hurries_until = second + 30;
    if (second % 10 == 0 || second < hurries_until) store->ReclaimErased();
  }
  store->db().DisableManualCompaction();  // which interrupts the task
  IgnoreError(group.Join(), "the listener is notified of errors");
}

}  // namespace orrery::storage
