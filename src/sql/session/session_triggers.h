// Triggers: whether foreign keys are looked after, which PostgreSQL does by triggers. SET session_replication_role =
// replica says it for all tables, ALTER TABLE … DISABLE TRIGGER ALL for one; both hold for the session alone, where
// PostgreSQL's ALTER TABLE holds for everybody.
#pragma once

#include <string>
#include <vector>

#include "orrery/sql/exec/foreign_keys.h"
#include "sql/session/session.h"

namespace orrery::sql {

class Session::Triggers {
 public:
  explicit Triggers(Session& session) : session_(session) {}

  Status Run(const SwitchTriggers& statement);
  // Takes out what nobody looks after.
  void LeaveOut(std::vector<ForeignKeyWork>& work) const;

 private:
  Session& session_;
};

}  // namespace orrery::sql
