// WriteRate decides how fast this node may write to one store, from the pressure that the store reports
// (docs/design/admission.md). Pure, not thread-safe.
#pragma once

#include <algorithm>
#include <cmath>
#include <utility>

#include "kv/replica/store_pressure.h"
#include "orrery/base/time.h"

namespace orrery::kv {

class WriteRate {
 public:
  struct Tick {
    MonoTime now;
    StorePressure pressure;
    double used = 0;          // bytes a second, lately
    bool has_queued = false;  // since the last tick
  };

  // While this is false, a write returns its tokens when it ends, so that only the bytes in flight are limited.
  bool is_limited() const { return is_limited_; }
  double bytes_per_second() const { return std::max(kRateMin, base_ * backlog_factor_); }
  double burst_bytes() const { return bytes_per_second() * (is_limited_ ? 0.05 : 0.5); }

  // About ten times a second.
  void Update(const Tick& tick) {
    const bool is_slow = tick.pressure.log >= StorePressure::kLimit;
    const bool is_behind = tick.pressure.backlog > StorePressure::kLimit;
    // A backlog shrinks only when a flush or compaction ends. A rate that kept falling until then would oscillate.
    backlog_factor_ = is_behind ? std::pow(0.25, double(tick.pressure.backlog) / StorePressure::kLimit - 1) : 1;
    if ((is_slow || is_behind) && !std::exchange(is_limited_, true)) base_ = std::max(tick.used, kBaseAtStartMin);
    if (is_behind || tick.pressure.log >= StorePressure::kLimit / 2) strained_at_ = tick.now;
    const Duration calm = tick.now - strained_at_;
    if (calm >= kCalmAfter && std::exchange(is_limited_, false)) base_ = kCalmBaseMin;

    if (!is_limited_) {
      const bool grows = tick.has_queued && calm > 0s && tick.pressure.log < StorePressure::kLimit / 5;
      base_ = std::clamp(base_ * (grows ? 1.5 : 0.9), kCalmBaseMin, kBaseMax);
    } else if (is_slow && tick.now >= next_cut_) {
      base_ = std::max(kBaseMin, 0.6 * std::min(base_, 2 * tick.used / backlog_factor_));
      next_cut_ = tick.now + kCutInterval;
    } else if (tick.has_queued && calm >= kCutInterval) {
      base_ = std::min(base_ * 1.04, kBaseMax);
    }
  }

 private:
  static constexpr double kRateMin = 16 << 10, kBaseMin = 128 << 10, kBaseMax = 1 << 30;
  static constexpr double kBaseAtStartMin = 1 << 20, kCalmBaseMin = 256 << 10;
  static constexpr Duration kCutInterval = 300ms;  // until a cut shows its effect
  static constexpr Duration kCalmAfter = 5s;

  bool is_limited_ = false;
  double base_ = kCalmBaseMin;
  double backlog_factor_ = 1;
  MonoTime strained_at_, next_cut_;
};

}  // namespace orrery::kv
