// LoadSampler counts events and stores a uniform sample of them. An event that is not sampled costs one atomic
// addition. Deterministic and thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>
#include <vector>

#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/range_control.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {

template <class Sample, size_t kSamplesMax>
class LoadSampler {
 public:
  // Calls `describe` with a random number if the event is sampled.
  template <class Describe>
  void Record(const Describe& describe) {
    const uint64_t serial = total_.fetch_add(1, std::memory_order_relaxed);
    const uint64_t earlier = uint32_t(serial - taken_.load(std::memory_order_relaxed));
    uint64_t random = (serial + 1) * 0x9E3779B97F4A7C15;
    random = (random ^ random >> 31) * 0xBF58476D1CE4E5B9;
    const uint64_t slot = (random >> 32) * (earlier + 1) >> 32;
    if (slot >= kSamplesMax) return;
    Sample sample = describe(uint32_t(random >> 8));
    const runtime::MutexLock lock(mutex_);
    if (slot < samples_.size()) std::swap(samples_[slot], sample);
    if (samples_.size() < kSamplesMax) samples_.push_back(std::move(sample));
  }

  // The number of events since the last call, and their sample in random order.
  std::pair<uint64_t, std::vector<Sample>> Take() {
    const runtime::MutexLock lock(mutex_);
    const uint64_t total = total_.load(std::memory_order_relaxed);
    return {total - taken_.exchange(total, std::memory_order_relaxed), std::exchange(samples_, {})};
  }

 private:
  std::atomic<uint64_t> total_{0};
  std::atomic<uint64_t> taken_{0};
  runtime::Mutex mutex_{"load_sampler"};
  std::vector<Sample> samples_ ABSL_GUARDED_BY(mutex_);
};

using RequestSampler = LoadSampler<RequestSample, 128>;
using CommitSampler = LoadSampler<CommitSample, 16>;

// Precondition: the batch has requests.
RequestSample SampleRequest(const BatchRequest& batch, uint32_t random);
CommitSample SampleCommit(const BatchRequest& batch);

}  // namespace orrery::kv
