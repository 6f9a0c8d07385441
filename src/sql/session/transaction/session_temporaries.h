// Session::Temporaries: the rules that hold only for temporary relations.
#pragma once

#include "orrery/sql/optimizer/physical_plan.h"
#include "sql/session/session.h"

namespace orrery::sql {

// Whether every table that the plan changes or locks is temporary: a read-only transaction may run it.
bool WritesOnlyTemporaryTables(const PhysicalPlan& plan);

class Session::Temporaries {
 public:
  explicit Temporaries(Session& session) : session_(session) {}

  // DISCARD TEMP, as a part of the transaction.
  Status Discard(ResultSink& sink);
  // Before a commit: 0A000 if ON COMMIT DELETE ROWS would take the referenced rows from a table that is not emptied.
  Status CheckOnCommit();

 private:
  Status DropAll();

  Session& session_;
};

}  // namespace orrery::sql
