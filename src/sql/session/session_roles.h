// SessionRoles: who a client is, as whom it acts, and the newest that is known of roles and rights. Not thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/settings/settings.h"

namespace orrery::sql {

class CurrentTransaction;
struct SessionState;

// 42501 unless the signal's role may cancel, or end, what a session of the other role does.
Status CheckMaySignal(const Access& access, const SessionSignal& signal, RoleId other);

class SessionRoles {
 public:
  SessionRoles(SessionState& state, CurrentTransaction& transaction) : state_(state), transaction_(transaction) {}

  // Once: the client has come in as that role. Its settings, and those of everybody, become the session's defaults.
  void Enter(RoleId role, AccessPtr access);
  RoleId acting() const;        // CURRENT_USER
  RoleId session_role() const;  // SESSION_USER
  // As they are now, what the transaction has made of them included: one comparison where nothing has changed. Valid
  // until the next call.
  StatusOr<const Access*> Find();
  // What was found when somebody asked last: no wait.
  const AccessPtr& known();
  // What the transaction has made of them is void.
  void ForgetOwn() { may_be_void_ = true; }
  // The present name; valid as what Find gives.
  std::string_view NameOf(RoleId role);

  // SET ROLE and SET SESSION AUTHORIZATION are settings that need rights.
  static bool IsIdentity(std::string_view setting) { return setting == "role" || setting == "session_authorization"; }
  Status Set(std::string_view setting, std::string_view role, SettingScope scope);
  // Adds to a statement about roles what the catalog does not know of the session.
  StatusOr<RoleStatementPtr> Complete(const RoleStatementPtr& statement) const;

  // 42501 unless the acting role may set or reset the parameter: by SET, at connection start, or by ALTER ROLE.
  Status CheckMaySet(std::string_view name) const;
  // 42501 in a SECURITY DEFINER routine or a security-restricted operation.
  Status CheckMayChangeIdentity(std::string_view setting) const;

 private:
  void AdoptSettings(const std::vector<std::string>& settings);

  SessionState& state_;
  CurrentTransaction& transaction_;
  RoleId login_ = 0;  // who the client has shown to be
  bool may_be_void_ = false;
  std::string unknown_name_;  // of a role that has been dropped
};

}  // namespace orrery::sql
