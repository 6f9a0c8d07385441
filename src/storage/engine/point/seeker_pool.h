// SeekerPool: reusable iterators for point seeks. Thread-safe.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "orrery/base/knobs.h"
#include "orrery/runtime/sync.h"
#include "orrery/storage/engine/write_batch.h"
#include "rocksdb/advanced_cache.h"
#include "storage/engine/point/prefix_seeker.h"

namespace orrery::storage {

// Iterators kept for point seeks, which would otherwise spend most of their time making one. A kept iterator
// is refreshed before use, so it sees the newest state. It pins memtables and files, so all are dropped when a
// flush or compaction ends; and when a range was deleted, so that no refresh has to find new range tombstones.
class SeekerPool {
 public:
  struct Seeker {
    std::unique_ptr<PrefixSeeker> iterator;
    uint64_t generation = 0;
    bool fills_cache = true;
  };

  // Without iterator: none is kept, and the caller makes one.
  //
  // Once the block cache is full, only some seeks add to it. A block that is read often still gets in, and the others
  // are decompressed into memory that the CPU has cached, and evict nothing.
  Seeker Take(ColumnFamily cf, const rocksdb::Cache& cache) {
    const runtime::MutexLock lock(mutex_);
    if (++seeks_ % 4096 == 0) is_cache_full_ = cache.GetUsage() > cache.GetCapacity() / 10 * 9;
    Seeker seeker{nullptr, generation_, cf != ColumnFamily::kMvcc || !is_cache_full_ || seeks_ % kSeeksPerFill == 0};
    auto& kept = kept_[PlaceOf(cf, seeker)];
    if (kept.empty()) return seeker;
    seeker.iterator = std::move(kept.back());
    kept.pop_back();
    return seeker;
  }
  void Return(ColumnFamily cf, Seeker seeker) {
    const runtime::MutexLock lock(mutex_);
    auto& kept = kept_[PlaceOf(cf, seeker)];
    if (seeker.generation == generation_ && kept.size() < Knob("engine.pooled_iterators_max"))
      kept.push_back(std::move(seeker.iterator));
  }
  void Clear() {
    std::vector<std::unique_ptr<PrefixSeeker>> doomed[kColumnFamilyCount + 1];
    const runtime::MutexLock lock(mutex_);
    ++generation_;
    std::swap(kept_, doomed);
  }

 private:
  static constexpr uint64_t kSeeksPerFill = 13;
  static size_t PlaceOf(ColumnFamily cf, const Seeker& seeker) {
    return seeker.fills_cache ? size_t(cf) : kColumnFamilyCount;
  }

  runtime::Mutex mutex_{"store_seekers"};
  uint64_t seeks_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_cache_full_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t generation_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<std::unique_ptr<PrefixSeeker>> kept_[kColumnFamilyCount + 1] ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::storage
