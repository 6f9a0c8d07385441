// An Activity records what a statement is waiting for, how long it has waited and, on request, a trace of its steps.
// It travels with the Context. Thread-safe, because a statement may have several tasks.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/time.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/sync.h"

namespace orrery::runtime {

// When waits are nested, the one with the lowest value counts. The values are sent between nodes.
enum class WaitEvent : uint8_t { kLock, kSleep, kLease, kLatch, kReplication, kRemote, kNone };
inline constexpr size_t kWaitEventCount = size_t(WaitEvent::kNone);
inline constexpr std::array<std::string_view, kWaitEventCount> kWaitEventNames = {"lock",  "sleep",       "lease",
                                                                                  "latch", "replication", "remote"};

struct TraceSpan {
  uint64_t node = 0;     // 0: the node that holds the trace
  int64_t start_ns = 0;  // on that node's monotonic clock
  int64_t duration_ns = 0;
  std::string operation;
  std::string detail;  // never a key or a value
  template <class V>
  void Visit(V& v) {
    v(1, node);
    v(2, start_ns);
    v(3, duration_ns);
    v(4, operation);
    v(5, detail);
  }
};

class Activity {
 public:
  static constexpr size_t kSpansMax = 1000;  // later ones are dropped

  WaitEvent current() const;
  void BeginWait(WaitEvent event) { ++waiters_[size_t(event)]; }
  void EndWait(WaitEvent event, Duration duration);
  void CountRequest() { requests_.fetch_add(1, std::memory_order_relaxed); }
  void CountDistantRequest() { distant_requests_.fetch_add(1, std::memory_order_relaxed); }  // to another region

  // These only grow.
  Duration waited(WaitEvent event) const { return Duration(waited_ns_[size_t(event)].load()); }
  uint64_t requests() const { return requests_.load(); }
  uint64_t distant_requests() const { return distant_requests_.load(); }

  bool is_traced() const { return is_traced_.load(); }
  void StartTrace() { is_traced_ = true; }
  void AddSpan(TraceSpan span);
  std::vector<TraceSpan> FinishTrace();

 private:
  std::array<std::atomic<int32_t>, kWaitEventCount> waiters_{};
  std::array<std::atomic<int64_t>, kWaitEventCount> waited_ns_{};
  std::atomic<uint64_t> requests_{0};
  std::atomic<uint64_t> distant_requests_{0};
  std::atomic<bool> is_traced_{false};
  Mutex mutex_{"activity"};
  std::vector<TraceSpan> spans_ ABSL_GUARDED_BY(mutex_);
};

// Reports a wait for as long as it exists. The context must outlive it.
class ScopedWait {
 public:
  ScopedWait(const Context& context, WaitEvent event);
  ~ScopedWait();
  ScopedWait(const ScopedWait&) = delete;
  ScopedWait& operator=(const ScopedWait&) = delete;

  // That part of a remote call was a lock wait on the other node.
  void CountAsLockWait(Duration part);

 private:
  const Context& context_;
  const WaitEvent event_;
  MonoTime start_;
  Duration excluded_{0};
};

// A step of a trace. `detail` is called only if the statement is traced.
class ScopedSpan {
 public:
  template <class Detail>
  ScopedSpan(const Context& context, std::string_view operation, const Detail& detail) : context_(context) {
    if (context.activity() != nullptr && context.activity()->is_traced()) Start(operation, detail());
  }
  ~ScopedSpan() {
    if (span_) Finish();
  }
  ScopedSpan(const ScopedSpan&) = delete;
  ScopedSpan& operator=(const ScopedSpan&) = delete;

 private:
  void Start(std::string_view operation, std::string detail);
  void Finish();

  const Context& context_;
  std::unique_ptr<TraceSpan> span_;
};

}  // namespace orrery::runtime
