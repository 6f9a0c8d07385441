// SettingCommands runs SET, RESET and SHOW, including the parameters that change the transaction or the role. It
// belongs to one session; the objects passed to the constructor must outlive it. Not thread-safe.
#pragma once

#include <string>

#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/settings/settings.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionInfoSource;
class SessionRoles;
struct SessionState;
class TransactionController;

class SettingCommands {
 public:
  SettingCommands(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionInfoSource& info,
                  TransactionController& controller)
      : state_(state), transaction_(transaction), roles_(roles), info_(info), controller_(controller) {}

  Status RunSet(const ParsedSet& node, ResultSink& sink);
  Status RunShow(const ParsedShow& node, ResultSink& sink);
  // `name` is in lower case.
  Status SetParameter(const std::string& name, const std::string& value, SettingScope scope);

 private:
  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionInfoSource& info_;
  TransactionController& controller_;
};

}  // namespace orrery::sql
