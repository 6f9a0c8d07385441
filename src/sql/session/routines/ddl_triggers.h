// DdlTriggers fires the event triggers and TRUNCATE triggers around one schema change. The arguments of the constructor
// must outlive it. Not thread-safe.
#pragma once

#include "sql/session/routines/statement_hooks.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_roles.h"

namespace orrery::sql {

class DdlTriggers {
 public:
  DdlTriggers(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionCatalog& catalog)
      : state_(state), transaction_(transaction), roles_(roles), catalog_(catalog) {}

  Status RunStatement(const CompiledStatement& statement, StatementHooks::Step change);
  Status RunTruncate(const TruncateTablesCommand& command, StatementHooks::Step truncate);
  Status Fire(const EventTriggerCall& call);

 private:
  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionCatalog& catalog_;
};

}  // namespace orrery::sql
