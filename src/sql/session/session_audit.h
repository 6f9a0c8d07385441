// SessionAudit: tells the AuditLog what an auditor wants to know of a session's statements. Part of the session.
#pragma once

#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/session/audit.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/runner/plan_cache.h"

namespace orrery::sql {

class PortalSet;
class SessionInfoSource;
struct SessionState;

class SessionAudit {
 public:
  SessionAudit(SessionState& state, SessionInfoSource& info, PortalSet& portal_set)
      : state_(state), info_(info), portal_set_(portal_set) {}

  // A statement has run, or failed. Quick where nobody listens.
  void Tell(const CompiledStatement& compiled, const Status& outcome) const;
  // Whether the values in the statement's text are to be told.
  bool WantsText(const CompiledStatement& compiled) const;
  // Null: it was told before.
  StatusOr<Progress> Tell(const CompiledStatementPtr& compiled, StatusOr<Progress> progress) const {
    if (compiled) Tell(*compiled, progress.status());
    return progress;
  }
  // The query of a schema change, such as CREATE TABLE AS, is about to run or has been refused.
  void TellQuery(const std::vector<TableUse>& uses, AuditClass what, const Status& outcome) const;
  // Within the present statement.
  void TellPart(AuditClass what, std::string_view command, const Status& outcome) const;

 private:
  void Write(AuditClass what, std::string_view command, std::string_view tables, std::string_view statement,
             const Status& outcome) const;

  SessionState& state_;
  SessionInfoSource& info_;
  PortalSet& portal_set_;
};

}  // namespace orrery::sql
