// RoutineHost is how the session's components run routines. Routines run statements through those same components, so
// they find it in SessionState instead of referring to RoutineRunner. Not thread-safe.
#pragma once

#include <span>

#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/routine_caller.h"
#include "sql/session/routines/trigger_call.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/transaction/commit.h"

namespace orrery::sql {

class RoutineHost : public RoutineCaller {
 public:
  // DO or CALL. Sends the row of OUT parameters and the command tag.
  virtual Status RunStatement(CompiledStatementPtr compiled, std::span<const Datum> parameters, Commit commit,
                              ResultSink& sink) = 0;
  // Runs the statements of the text in the current transaction, as a routine would, and discards their rows.
  virtual Status RunScript(std::string_view text) = 0;
  // See RedisCalls::Call.
  virtual StatusOr<std::string> CallRedis(std::string_view words) = 0;
  virtual StatusOr<std::string> CallAuditStep(std::string_view step) = 0;  // audit_steps.h
  // The catalog shows other tables from now on.
  virtual void InvalidatePlans() = 0;
  // Evaluates the WHEN condition.
  virtual StatusOr<bool> Applies(TriggerCall& call) = 0;
  // A BEFORE or INSTEAD OF row trigger replaces `call.after`; false means that it has returned NULL.
  virtual StatusOr<bool> Fire(TriggerCall& call) = 0;
  virtual Status Fire(Oid function, const EventTriggerCall& call) = 0;
};

}  // namespace orrery::sql
