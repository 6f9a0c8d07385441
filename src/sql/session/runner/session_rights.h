// Session::Rights: holds what the binder has noted against the acting role, before every execution. Plans are shared by
// all roles and tell none of them what another may do; row security alone makes plans for one role.
#pragma once

#include "sql/session/session.h"

namespace orrery::sql {

class Session::Rights {
 public:
  explicit Rights(Session& session) : session_(session) {}

  // Whom plans are made for; 0: the server itself, which looks after foreign keys.
  RoleId planning_role() const { return session_.is_server_ ? 0 : session_.acting_role(); }
  bool HasRowSecurityOn() const { return session_.settings_.Get("row_security") != "off"; }

  Status Check(const CompiledStatement& compiled);
  Status CheckCalls(const Access& known, std::span<const Oid> functions);
  // Whether a plan that somebody else may have made is right for the acting role.
  bool Fits(const CompiledStatement& compiled);
  // Whether types that users make are what they were when it was compiled.
  bool KnowsTypes(const CompiledStatement& compiled);
  // Details of errors show a row's values, or a key's: not to whom the table does not show them.
  // `statement`: the privileges of the one that has made the row, where that is known.
  Status WithoutHiddenValues(const Status& status, std::span<const RequiredPrivilege> statement = {});

  CompiledStatementPtr FindPlan(const PlanKey& key);
  void KeepPlan(const PlanKey& key, const CompiledStatementPtr& compiled);

 private:
  PlanKey KeyOfRole(PlanKey key) const;

  Session& session_;
};

}  // namespace orrery::sql
