// LogPriority makes flushes and compactions pause while a write of the log is slow, so that on a saturated disk the
// Raft loop does not queue behind them. Thread-safe.
#pragma once

#include <atomic>

#include "rocksdb/rate_limiter.h"

namespace orrery::storage {

class LogPriority final : public rocksdb::RateLimiter {
 public:
  explicit LogPriority(rocksdb::Env& env) : env_(env) {}

  // Around a write of the log. Concurrent ones only make the pauses less exact.
  void BeginWrite() { began_ns_.store(env_.NowNanos(), std::memory_order_relaxed); }
  void EndWrite() { began_ns_.store(0, std::memory_order_relaxed); }

  using RateLimiter::Request;
  // A disk that is slow for any write must still compact, so only a write of twice the usual time counts as slow.
  void Request(int64_t, rocksdb::Env::IOPriority) override {
    const uint64_t began = began_ns_;
    if (began == 0 || env_.NowNanos() - began < kSlowNs + 2 * shortest_sync_ns_) return;
    contended_until_ns_ = began + kContentionLastsNs;
    for (int i = 0; i < kPauseMsMax && began_ns_ == began; ++i) env_.SleepForMicroseconds(1000);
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

  rocksdb::Env& env_;
  std::atomic<uint64_t> began_ns_{0};
  std::atomic<uint64_t> contended_until_ns_{0};
  std::atomic<uint64_t> shortest_sync_ns_{0};  // lately
};

}  // namespace orrery::storage
