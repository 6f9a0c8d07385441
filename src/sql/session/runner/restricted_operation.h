// RestrictedOperation: while it exists, the session acts as the owner of a relation and cannot change its role.
// Afterwards all settings have their previous values. The query of a materialized view is its owner's code, which must
// not use the privileges of the role that refreshes it or leave anything in that role's session. Not thread-safe.
#pragma once

#include <cstdint>
#include <optional>

#include "orrery/base/ignore_error.h"
#include "orrery/sql/catalog/access.h"
#include "sql/session/runner/statement_frame.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/settings.h"
#include "sql/session/transaction.h"

namespace orrery::sql {

class RestrictedOperation {
 public:
  // kGuarded: unless the caller may act as the owner, it cannot choose what the names in the owner's code mean.
  // kMaintenance: the same, but under PostgreSQL 17 no caller can.
  enum class Path : uint8_t { kGuarded, kUnchanged, kMaintenance };

  // Precondition: the session is in a transaction.
  RestrictedOperation(SessionState& state, SessionTransaction& transaction, const Access& access, RoleId owner,
                      Path path = Path::kGuarded)
      : state_(state), transaction_(transaction), deadline_(transaction.deadline) {
    const Settings::Identity identity{.role = owner, .name = "", .is_superuser = access.IsSuperuser(owner)};
    const RoleId caller = state.settings.hot().acting_role;
    frame_.emplace(state.frames, FrameOptions{.role = &identity});
    if ((path == Path::kMaintenance && state.eval.format.dialect == Dialect::k17) ||
        (path != Path::kUnchanged && !access.IsSuperuser(caller) && !access.IsMember(caller, owner)))
      IgnoreError(state.settings.EnterClause("search_path", "pg_catalog, pg_temp"), "a search path is never refused");
  }
  ~RestrictedOperation() {
    frame_.reset();
    transaction_.deadline = deadline_;
    state_.AdoptFormat();
  }
  RestrictedOperation(const RestrictedOperation&) = delete;
  RestrictedOperation& operator=(const RestrictedOperation&) = delete;

 private:
  SessionState& state_;
  SessionTransaction& transaction_;
  const MonoTime deadline_;
  std::optional<StatementFrame> frame_;
};

}  // namespace orrery::sql
