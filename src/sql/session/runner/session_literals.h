// LiteralPlans: plans for texts of the simple protocol that differ in their literals alone. To parse and plan such
// a text takes longer than to run it, if that is a look-up by key.
#pragma once

#include <string_view>
#include <vector>

#include "sql/session/runner/plan_cache.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionAudit;
struct SessionState;
class StatementCompiler;

class LiteralPlans {
 public:
  LiteralPlans(SessionState& state, CurrentTransaction& transaction, SessionAudit& audit, StatementCompiler& compiler)
      : state_(state), transaction_(transaction), audit_(audit), compiler_(compiler) {}

  // A plan that others have left for the same text with other literals, and these as its parameters. It has just been
  // held against the catalog. Null: the text is to be compiled as it is, as its plan could depend on the values (unless
  // plan_cache_mode wants that), or something is wrong with it: the error is about the text as it was sent.
  CompiledStatementPtr Find(std::string_view text, std::vector<Datum>& parameters);

 private:
  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionAudit& audit_;
  StatementCompiler& compiler_;
};

}  // namespace orrery::sql
