// RestrictedOperation: while it exists, the session acts as the owner of a relation and cannot change its role.
// Afterwards all settings have their previous values. The query of a materialized view is its owner's code, which must
// not use the privileges of the role that refreshes it or leave anything in that role's session. Not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog.h"
#include "sql/session/runner/statement_frame.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/settings.h"
#include "sql/session/transaction.h"

namespace orrery::sql {

class RestrictedOperation {
 public:
  // kGuarded: unless the caller may act as the owner, it cannot choose what the names in the owner's code mean, either
  // by its search path or by temporary objects. kMaintenance: the same, but PostgreSQL 17 ignores every caller's path.
  enum class Path : uint8_t { kGuarded, kUnchanged, kMaintenance };

  // Precondition: the session is in a transaction.
  RestrictedOperation(SessionState& state, SessionTransaction& transaction, const Access& access, RoleId owner,
                      Path path = Path::kGuarded)
      : state_(state), transaction_(transaction), deadline_(transaction.deadline) {
    const Settings::Identity identity{.role = owner, .name = "", .is_superuser = access.IsSuperuser(owner)};
    const RoleId caller = state.settings.hot().acting_role;
    const bool guards = path != Path::kUnchanged && !access.IsSuperuser(caller) && !access.IsMember(caller, owner);
    frame_.emplace(state.frames, FrameOptions{.role = &identity});
    if (guards || (path == Path::kMaintenance && state.eval.format.dialect == Dialect::k17))
      IgnoreError(state.settings.EnterClause("search_path", "pg_catalog, pg_temp"), "a search path is never refused");
    // No search path excludes the temporary schema, so the session has an empty one meanwhile.
    TemporarySchema& temporary = *state.temporary;
    if (guards && temporary.id)
      hidden_ = std::exchange(temporary, {.name = temporary.name, .database = temporary.database});
  }
  ~RestrictedOperation() {
    if (hidden_) *state_.temporary = *std::move(hidden_);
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
  std::optional<TemporarySchema> hidden_;
};

}  // namespace orrery::sql
