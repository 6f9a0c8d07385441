// Baseline learns the usual level of a signal from regular observations and reports rises above it. Not thread-safe.
#pragma once

#include <algorithm>

namespace orrery::monitoring {

class Baseline {
 public:
  static constexpr int kWarmUp = 6;      // observations before the first verdict
  static constexpr int kMemory = 90;     // observations that the moving average spans
  static constexpr int kPatience = 360;  // a deviation that lasts this long becomes the usual level
  static constexpr double kFactor = 5;

  // Returns the ratio to the usual level if that is at least kFactor and `value` is at least `floor`, and otherwise 1.
  double Observe(double value, double floor) {
    const double ratio = value / std::max(usual_, floor / 1000);
    if (count_ >= kWarmUp && value >= floor && ratio >= kFactor) {
      if (++deviating_ < kPatience) return ratio;
      count_ = 0;
    }
    deviating_ = 0;
    count_ = std::min(count_ + 1, kMemory);
    usual_ += (value - usual_) / count_;
    return 1;
  }
  bool is_warm() const { return count_ >= kWarmUp; }

 private:
  double usual_ = 0;
  int count_ = 0;
  int deviating_ = 0;
};

}  // namespace orrery::monitoring
