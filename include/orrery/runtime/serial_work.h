// Estimates of the CPU time that a process spends in work that only one thread can do at a time. Its share of all CPU
// time bounds the number of cores that a node can use, also when it is measured on a machine with few.
//
// Every Mutex measures a sample of its critical sections, and a SerialStage one of other serial work. A simulation
// measures nothing. The totals are process-wide and only grow. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "orrery/base/time.h"

namespace orrery::runtime {

struct SerialWork {
  std::string name;  // of mutexes or a stage
  Duration time{};   // of the busiest instance with this name, such as a shard
};

// Sorted by name.
std::vector<SerialWork> ReadSerialWork();

// Work that a library serializes. Threads that wait for their turn by spinning count too.
class SerialStage {
 public:
  explicit SerialStage(const char* name) : name_(name) {}  // a literal

  // Lives during one pass, which must stay on its thread.
  class Pass {
   public:
    explicit Pass(SerialStage& stage);
    ~Pass();
    Pass(const Pass&) = delete;
    Pass& operator=(const Pass&) = delete;

   private:
    SerialStage& stage_;
    int64_t began_ns_ = -1;  // the thread's CPU time, if this pass is measured
  };

 private:
  const char* const name_;
  std::atomic<uint64_t> passes_{0};
  std::atomic<uint64_t> time_ns_{0};
};

}  // namespace orrery::runtime
