// DurableCall: tells a writer that its batch is on the disk before RocksDB has made it visible
// (WriteBatch::CallWhenDurable). RocksDB has no such call. But the leader of a group of writers syncs the log before
// it turns to the memtables, and these are ours: when a thread inserts an entry, its own batch is durable. A writer
// that another one leads hears nothing.
//
// Thread safety: all methods by many threads. One writer at a time is told; others hear nothing.
#pragma once

#include <pthread.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

namespace orrery::storage {

class DurableCall {
 public:
  // Around one synced write of the calling thread. `call` may be null.
  class Scope {
   public:
    Scope(DurableCall& calls, const std::function<void()>* call) : calls_(calls) {
      uint64_t nobody = kNobody;
      is_armed_ = call != nullptr && calls.writer_.compare_exchange_strong(nobody, ThisThread());
      if (is_armed_) calls.call_ = call;
    }
    ~Scope() {
      if (is_armed_) calls_.writer_.store(kNobody);
    }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    DurableCall& calls_;
    bool is_armed_ = false;
  };

  // Of a memtable, before each entry.
  void OnInsert() {
    if (writer_.load(std::memory_order_relaxed) != ThisThread() || call_ == nullptr) return;
    (*std::exchange(call_, nullptr))();
  }

 private:
  static constexpr uint64_t kNobody = 0;
  // RocksDB's own GetThreadID is a system call.
  static uint64_t ThisThread() { return uint64_t(::pthread_self()); }

  std::atomic<uint64_t> writer_{kNobody};
  const std::function<void()>* call_ = nullptr;  // belongs to that thread
};

}  // namespace orrery::storage
