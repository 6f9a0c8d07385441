// LogPriority makes flushes and compactions pause while a write of the log is slow, so that on a saturated disk the
// Raft loop does not queue behind them. On a small machine, compactions also leave the CPUs to loads. Thread-safe.
#pragma once

#include <atomic>

#include "rocksdb/rate_limiter.h"

namespace orrery::storage {

class LogPriority final : public rocksdb::RateLimiter {
 public:
  LogPriority(rocksdb::Env& env, int cpus) : env_(env), cpus_(cpus) {}

  // Around a write of the log. Concurrent ones only make the pauses less exact.
  void BeginWrite() { began_ns_.store(env_.NowNanos(), std::memory_order_relaxed); }
  void EndWrite() { began_ns_.store(0, std::memory_order_relaxed); }

  // An ingestion blocks all writes while it waits for a flush. Those writes are then slow because of that flush, which
  // must not pause for them.
  class Ingestion {
   public:
    explicit Ingestion(LogPriority& priority) : priority_(priority) { ++priority_.ingestions_; }
    ~Ingestion() { --priority_.ingestions_; }
    Ingestion(const Ingestion&) = delete;
    Ingestion& operator=(const Ingestion&) = delete;

   private:
    LogPriority& priority_;
  };

  // A block of a load is being written. `backlog` is that of the engine.
  void NoteLoad(double backlog) {
    if (cpus_ <= kCpusOfLoad && backlog < kDeferredBacklogMax) deferred_until_ns_ = env_.NowNanos() + kDeferralNs;
  }

  // A compaction reads in much smaller steps than it writes, and one that removes a dropped table writes nothing.
  size_t RequestToken(size_t bytes, size_t alignment, rocksdb::Env::IOPriority priority,
                      rocksdb::Statistics* statistics, OpType type) override {
    while (priority == rocksdb::Env::IO_LOW && env_.NowNanos() < deferred_until_ns_) env_.SleepForMicroseconds(10'000);
    return RateLimiter::RequestToken(bytes, alignment, priority, statistics, type);
  }
  using RateLimiter::Request;
  // A disk that is slow for any write must still compact, so only a write of twice the usual time counts as slow.
  void Request(int64_t, rocksdb::Env::IOPriority priority) override {
    const uint64_t began = began_ns_;
    const auto is_awaited = [&] { return priority != rocksdb::Env::IO_LOW && ingestions_ > 0; };
    if (began == 0 || is_awaited() || env_.NowNanos() - began < kSlowNs + 2 * shortest_sync_ns_) return;
    contended_until_ns_ = began + kContentionLastsNs;
    for (int i = 0; i < kPauseMsMax && began_ns_ == began && !is_awaited(); ++i) env_.SleepForMicroseconds(1000);
  }
  void NoteSync(uint64_t ns) {
    const uint64_t shortest = shortest_sync_ns_.load(std::memory_order_relaxed);
    shortest_sync_ns_.store(ns < shortest ? ns : shortest + (ns - shortest) / 1024, std::memory_order_relaxed);
  }

  int64_t GetSingleBurstBytes() const override { return env_.NowNanos() < contended_until_ns_ ? 16 << 10 : 128 << 10; }
  // It has no rate, and RocksDB uses these only for its log.
  void SetBytesPerSecond(int64_t) override {}
  int64_t GetBytesPerSecond() const override { return 0; }
  int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority) const override { return 0; }
  int64_t GetTotalRequests(rocksdb::Env::IOPriority) const override { return 0; }

 private:
  static constexpr uint64_t kSlowNs = 8'000'000;
  static constexpr uint64_t kContentionLastsNs = 2'000'000'000;
  static constexpr int kPauseMsMax = 200;
  static constexpr int kCpusOfLoad = 4;                 // that one load can keep busy
  static constexpr double kDeferredBacklogMax = 0.375;  // 24 files in level 0
  static constexpr uint64_t kDeferralNs = 150'000'000;  // about the time until its next block

  rocksdb::Env& env_;
  const int cpus_;
  std::atomic<int> ingestions_{0};
  std::atomic<uint64_t> began_ns_{0};
  std::atomic<uint64_t> contended_until_ns_{0};
  std::atomic<uint64_t> deferred_until_ns_{0};
  std::atomic<uint64_t> shortest_sync_ns_{0};  // lately
};

}  // namespace orrery::storage
