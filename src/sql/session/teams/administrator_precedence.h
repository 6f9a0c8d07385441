// All changes of roles and databases take one lock, and every role can take it by changing its own settings. While an
// AdministratorPrecedence exists, it ends the sessions of ordinary roles that make a superuser wait for that lock.
#pragma once

#include <cstdint>
#include <optional>

#include "orrery/runtime/scheduler.h"

namespace orrery::sql {

struct SessionState;

class AdministratorPrecedence {
 public:
  enum class Waiter : uint8_t { kSession, kSeparateTransaction };

  // Does nothing unless the session acts as a superuser.
  explicit AdministratorPrecedence(SessionState& state, Waiter waiter = Waiter::kSession);
  ~AdministratorPrecedence();
  AdministratorPrecedence(const AdministratorPrecedence&) = delete;
  AdministratorPrecedence& operator=(const AdministratorPrecedence&) = delete;

 private:
  std::optional<runtime::TaskGroup> watcher_;
};

}  // namespace orrery::sql
