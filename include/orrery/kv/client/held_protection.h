// HeldProtection: keeps what is read for long from being removed (kv/client/protection.h), by a task that renews it.
// Not thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "orrery/kv/client/database.h"
#include "orrery/kv/client/protection.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {

inline constexpr Duration kProtectedFor = 5min;  // after its node was lost
inline constexpr Duration kProtectionRenewal = 10s;

class HeldProtection {
 public:
  // Everything since `since`, until this is destroyed, or `length` after the node was lost. `database` outlives it.
  static StatusOr<std::unique_ptr<HeldProtection>> Begin(const runtime::Context& context, Database& database,
                                                         std::string owner, Timestamp since, Duration length,
                                                         Duration renewal = kProtectionRenewal);
  ~HeldProtection();
  HeldProtection(const HeldProtection&) = delete;
  HeldProtection& operator=(const HeldProtection&) = delete;

  // It is not renewed any more, and lapses by itself.
  void Leave();
  // When it was last renewed, or somewhat earlier: nobody takes it for silent until some time after that.
  Timestamp renewed_at() const { return {renewed_wall_ns_, 0}; }
  // Aborted: it has lapsed meanwhile, and what was read may lack something.
  Status Check(const runtime::Context& context);

 private:
  HeldProtection(const runtime::Context& context, Database& database, std::string owner, Timestamp since,
                 Duration length);
  void Renew(const runtime::Context& context, Duration interval);

  const runtime::Context::Cancellable scope_;
  Database& database_;
  const std::string owner_;
  const Timestamp since_;
  const Duration length_;
  std::atomic<bool> has_lapsed_ = false;
  std::atomic<int64_t> renewed_wall_ns_ = 0;
  bool is_left_ = false;
  std::unique_ptr<runtime::Task> renewer_;
};

}  // namespace orrery::kv
