// RequestGuard applies a session's timeouts, quotas and share to all work of one request.
#pragma once

#include <algorithm>
#include <cstdint>

#include "orrery/base/work_limits.h"
#include "sql/session/session_state.h"

namespace orrery::sql {

class RequestGuard final : public WorkGuard {
 public:
  explicit RequestGuard(SessionState& state) : state_(state), charged_before_(state.memory.used_bytes()) {}
  // Compiled patterns are charged to no account, so an idle session must not keep large ones.
  ~RequestGuard() {
    constexpr uint64_t kCachedBytesMax = uint64_t{1} << 20;
    if ((state_.growth_since_clear += WorkGuard::UnchargedBytes()) < kCachedBytesMax) return;
    state_.growth_since_clear = 0;
    state_.eval_cache.Clear();
  }
  RequestGuard(const RequestGuard&) = delete;
  RequestGuard& operator=(const RequestGuard&) = delete;

  Status Check(uint64_t bytes) override {
    RETURN_IF_ERROR(state_.context.Check());
    return state_.team.CheckTransient(bytes);
  }
  Status Pause() override { return state_.team.Pause(state_.context); }
  uint64_t UnchargedBytes() const override {
    const uint64_t held = WorkGuard::UnchargedBytes() + charged_before_;
    return held - std::min(held, std::max(charged_before_, state_.memory.used_bytes()));
  }

 private:
  SessionState& state_;
  const uint64_t charged_before_;
};

}  // namespace orrery::sql
