// TriggerCommands runs ALTER TABLE … ENABLE and DISABLE TRIGGER. PostgreSQL enforces foreign keys with triggers, so
// DISABLE TRIGGER ALL turns enforcement off for one table, and session_replication_role = replica for all tables.
// Before cluster version 14, the command affects only the session that this object belongs to. Not thread-safe.
#pragma once

#include <string>
#include <vector>

#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/settings/settings.h"

namespace orrery::sql {

class SessionCatalog;
class SessionRoles;
struct SessionState;

// Removes the foreign key checks and actions that the settings disable.
void RemoveDisabledChecks(const Settings& settings, std::vector<ForeignKeyWork>& work);

class TriggerCommands {
 public:
  TriggerCommands(SessionState& state, SessionRoles& roles, SessionCatalog& catalog)
      : state_(state), roles_(roles), catalog_(catalog) {}

  // Precondition: the transaction is open.
  Status Run(const SwitchTriggers& statement, ResultSink& sink);

 private:
  Status SwitchForSession(const ParsedTableName& name, const SwitchTriggers::Switch& statement);

  SessionState& state_;
  SessionRoles& roles_;
  SessionCatalog& catalog_;
};

}  // namespace orrery::sql
