// Session::RestrictedOperation: while it exists the session acts as the owner of a relation and cannot change its role;
// afterwards all settings are what they were. The query of a materialized view is its owner's code, and must not use
// the privileges of the role that refreshes it, or leave anything in that role's session. Not thread-safe.
#pragma once

#include <memory>

#include "sql/session/session.h"
#include "sql/session/settings/settings.h"

namespace orrery::sql {

class Session::RestrictedOperation {
 public:
  // Precondition: the session is in a transaction.
  RestrictedOperation(Session& session, const Access& access, RoleId owner)
      : session_(session), before_(session.settings_.CreateSavepoint()), deadline_(session.transaction_.deadline) {
    session_.settings_.Restrict({.role = owner, .name = "", .is_superuser = access.IsSuperuser(owner)});
  }
  ~RestrictedOperation() {
    session_.settings_.RollbackTo(*before_);
    session_.transaction_.deadline = deadline_;
    session_.AdoptFormat();
  }
  RestrictedOperation(const RestrictedOperation&) = delete;
  RestrictedOperation& operator=(const RestrictedOperation&) = delete;

 private:
  Session& session_;
  const std::shared_ptr<const Settings::Savepoint> before_;
  const MonoTime deadline_;
};

}  // namespace orrery::sql
