// Backoff computes the pauses between attempts, which double up to a limit. Not thread-safe.
#pragma once

#include <algorithm>
#include <utility>

#include "orrery/base/status.h"
#include "orrery/base/time.h"

namespace orrery::runtime {

// The payload of an error whose sender has said when to try again.
struct RetryAfter : ErrorPayload {
  explicit RetryAfter(Duration wanted) : pause(wanted) {}
  std::string DebugString() const override { return "retry after " + std::to_string(pause / 1s) + " s"; }
  Duration pause;
};

class Backoff {
 public:
  static constexpr Duration kRequestedMax = std::chrono::minutes(5);
  struct Options {
    Duration first;
    Duration max;
  };
  explicit Backoff(const Options& options) : options_(options), next_(options.first) {}

  Duration PauseAfter(const Status& error) {
    ++failures_;
    const Duration pause = std::exchange(next_, std::min(2 * next_, options_.max));
    const auto* const requested = error.payload<RetryAfter>();
    return requested != nullptr ? std::max(pause, std::min(requested->pause, kRequestedMax)) : pause;
  }
  void Reset() { *this = Backoff(options_); }
  int64_t failures() const { return failures_; }  // since the last Reset

 private:
  Options options_;
  Duration next_;
  int64_t failures_ = 0;
};

}  // namespace orrery::runtime
