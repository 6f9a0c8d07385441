// WriteAdmission delays writes that the stores of their range cannot take yet (docs/design/admission.md). Thread-safe.
//
// Invariants: a write waits before it acquires latches, and a refused one has had no effect. Tokens arrive with time,
// so no write waits for another to finish. Reads, system data and the ends of transactions never wait.
#pragma once

#include <array>
#include <atomic>
#include <map>

#include "kv/store/store_part.h"
#include "kv/store/write_rate.h"

namespace orrery::kv {

class WriteAdmission : public StorePart {
 public:
  using StorePart::StorePart;

  // Waits for the batch's turn, and lives while the batch is executed.
  class Ticket {
   public:
    Ticket(WriteAdmission& admission, const runtime::Context& context, const BatchRequest& batch);
    ~Ticket();
    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;
    // 53000 or kStillQueuedState if its turn did not come in time.
    const Status& status() const { return status_; }

   private:
    WriteAdmission& admission_;
    Status status_;
    double bytes_ = 0;
    bool was_limited_ = false;
  };

  // For work of the store itself, which waits for as long as the context lasts.
  Status AdmitBackground(const runtime::Context& context, const RangeDescriptor& range, size_t bytes);

  void Tick();
  void Hear(NodeId from, StorePressure pressure);
  StorePressure own_pressure() const { return own_pressure_.load(std::memory_order_relaxed); }
  void AddMetrics(StoreMetrics& metrics) const;

 private:
  enum Class : uint8_t { kClient, kBulk };
  struct Write {
    Class of = kBulk;
    double bytes = 0;
    Timestamp since;          // older transactions go first, because they hold locks
    double row_overhead = 0;  // the part of `bytes` that stands for the number of rows in blocks
  };
  struct Queue {
    double tokens = 0;  // a write passes unless they are negative, and may overdraw them
    std::multimap<Timestamp, runtime::CondVar*> waiting;
  };
  struct Target {
    WriteRate rate;
    std::array<Queue, 2> queues;  // by Class
    StorePressure pressure;
    MonoTime heard, filled;
    bool has_queued = false;
  };

  Write Weigh(const BatchRequest& batch) const;
  enum class Limits : uint8_t { kRatesOnly, kBurstsToo };
  Status Admit(const runtime::Context& context, const Write& write, const RangeDescriptor& range, Limits limits);
  Status WaitLocked(const runtime::Context& context, const Write& write, Target& target)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  static void AddTokens(Target& target, double bytes);

  const std::string user_data_ = UserDataStart();
  std::atomic<StorePressure> own_pressure_{};
  std::atomic<bool> is_limited_{false};  // any target
  std::atomic<uint64_t> admitted_bytes_{0}, queued_{0}, refused_{0}, waited_us_{0}, rate_limit_{0};
  std::atomic<uint32_t> log_pressure_{0};
  runtime::Mutex mutex_{"store.admission"};
  std::map<NodeId, Target> targets_ ABSL_GUARDED_BY(mutex_);
  double used_ ABSL_GUARDED_BY(mutex_) = 0;
  MonoTime ticked_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::kv
