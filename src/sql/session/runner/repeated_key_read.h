// RepeatedKeyRead runs a session's latest read by key again without a catalog transaction, for as long as nothing has
// changed that the checks of its plan and privileges depended on (docs/design/cache.md). Not thread-safe.
#pragma once

#include <memory>
#include <vector>

#include "orrery/sql/exec/plain_key_reader.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/runner/plan_cache.h"

namespace orrery::sql {

struct SessionState;
class StatementCompiler;

class RepeatedKeyRead {
 public:
  RepeatedKeyRead(SessionState& state, const StatementCompiler& compiler) : state_(state), compiler_(compiler) {}

  struct Checked {
    CompiledStatementPtr statement;
    AccessPtr access;         // from before the checks
    uint64_t generation = 0;  // of the catalog, likewise
    Timestamp lease_end;
  };
  // After a run that has passed all checks.
  void Remember(Checked checked);
  // Prepares Run, unless the statement or its parameters need the general path.
  bool Bind(const CompiledStatementPtr& statement, const BindParameters& parameters);
  // False: the sink has no new rows, and the general path must run the statement.
  StatusOr<bool> Run(std::vector<bool>& found, ResultSink& sink);

 private:
  bool IsCatalogUnchanged() const;

  SessionState& state_;
  const StatementCompiler& compiler_;
  Checked checked_;
  uint64_t setting_changes_ = 0;
  TimestampUs check_again_at_ = 0;
  std::unique_ptr<PlainKeyReader> reader_;  // null if the statement is not plain
};

}  // namespace orrery::sql
