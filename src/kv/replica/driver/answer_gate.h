// AnswerGate: keeps what has been answered ahead of its effects from being missed (T32; docs/design/replica.md,
// "Answers ahead of effects"). The commits still hold their latches, which stop whoever reads at or above them. The
// gate stops the others: who reads below, and has them in the uncertainty interval, and who does not wait for locks.
//
// Thread safety: Close and Open by the driver's task, Pass by many tasks.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "orrery/kv/api/batch.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class AnswerGate {
 public:
  // Before a commit of that timestamp is answered.
  void Close(Timestamp commit) {
    answered_ns_.store(std::max({answered_ns_.load(std::memory_order_relaxed), commit.wall_ns, kOpen + 1}));
  }
  // All that was answered has taken effect, or the replica serves no more.
  void Open() {
    if (answered_ns_.load(std::memory_order_relaxed) == kOpen) return;
    runtime::MutexLock lock(mutex_);
    answered_ns_.store(kOpen);
    ++openings_;
    opened_.NotifyAll();
  }
  // Returns when the request cannot miss a commit that was answered before this call. Cancelled / DeadlineExceeded.
  Status Pass(const runtime::Context& context, const BatchHeader& header) {
    const int64_t answered_ns = answered_ns_.load();
    if (answered_ns == kOpen || MeetsLatches(header, answered_ns)) return OkStatus();
    runtime::MutexLock lock(mutex_);
    const uint64_t openings = openings_;
    return WaitUntil(context, mutex_, opened_, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
      return openings_ != openings || answered_ns_.load() == kOpen;
    });
  }

 private:
  static constexpr int64_t kOpen = 0;

  // A timestamp that is chosen here is the clock's, which is above all that is committed here.
  static bool MeetsLatches(const BatchHeader& header, int64_t answered_ns) {
    const Timestamp reads_at = header.txn ? header.txn->read_ts : header.ts;
    return header.wait == WaitPolicy::kBlock && (reads_at.IsZero() || reads_at.wall_ns > answered_ns);
  }

  std::atomic<int64_t> answered_ns_{kOpen};  // wall time of the highest commit that is answered and without effect
  runtime::Mutex mutex_{"answer_gate"};
  runtime::CondVar opened_;
  uint64_t openings_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::kv
