// Latencies is a histogram of bounded size with a relative error of at most 1%. Not thread-safe.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>

#include "orrery/base/time.h"

namespace orrery::cli {

class Latencies {
 public:
  void Add(Duration latency) {
    ++buckets_[std::lround(kBucketsPerDoubling * std::log2(std::max<int64_t>(latency.count(), 1)))];
    ++count_;
  }
  uint64_t count() const { return count_; }
  // In milliseconds; 0 if the histogram is empty.
  double Percentile(uint64_t percent) const {
    uint64_t seen = 0;
    for (const auto& [bucket, count] : buckets_) {
      seen += count;
      if (seen * 100 >= count_ * percent) return std::exp2(double(bucket) / kBucketsPerDoubling) / 1e6;
    }
    return 0;
  }

 private:
  static constexpr double kBucketsPerDoubling = 36;
  std::map<int64_t, uint64_t> buckets_;
  uint64_t count_ = 0;
};

}  // namespace orrery::cli
