// PrivilegeChecker checks the privileges that the binder recorded against the effective role, before every execution.
// Plans are shared by all roles, except those that depend on row security. It belongs to one session, whose other
// components it refers to. Not thread-safe.
#pragma once

#include <span>

#include "orrery/sql/catalog/access.h"
#include "sql/session/runner/plan_cache.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionCatalog;
class SessionRoles;
struct SessionState;

class PrivilegeChecker {
 public:
  PrivilegeChecker(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionCatalog& catalog)
      : state_(state), transaction_(transaction), roles_(roles), catalog_(catalog) {}

  // The role for which plans are built; 0 for the server itself.
  RoleId planning_role() const;
  bool HasRowSecurityOn() const;

  Status Check(const CompiledStatement& compiled);
  // For the action of a foreign key, which runs as the owner of its table and was bound without row security.
  Status CheckAction(const CompiledStatement& compiled);
  Status CheckCalls(const Access& known, std::span<const Oid> functions);
  // Whether a plan that another session may have built is valid for the effective role.
  bool Fits(const CompiledStatement& compiled);
  // Whether user-defined types are unchanged since the statement was compiled.
  bool KnowsTypes(const CompiledStatement& compiled);
  // Removes row and key values that the role may not read from an error's details.
  // `statement` has the privileges of the statement that produced the row, if known.
  Status WithoutHiddenValues(const Status& status, std::span<const RequiredPrivilege> statement = {});

 private:
  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionCatalog& catalog_;
};

}  // namespace orrery::sql
