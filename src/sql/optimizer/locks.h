// The input of a lock node, taken apart so that a row can be evaluated again after a concurrent update.
#pragma once

#include <memory>
#include <vector>

#include "orrery/sql/optimizer/lock_rows.h"
#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {

struct LockedInput {
  LockPurpose purpose = LockPurpose::kHold;
  RelationPtr original;
  RelationPtr rows;   // the same, with the columns that `again` needs
  RelationPtr again;  // computes one row again, from outer columns
  std::vector<RelationPtr> tables;
  std::vector<RelationColumn> given;  // to the node above
};

// Null if no scan below requests a lock. Adds to `needed`. 0A000 where rows cannot be locked.
StatusOr<std::shared_ptr<const LockedInput>> TakeLockedInput(const RelationPtr& input, LockPurpose purpose,
                                                             ColumnSet& needed);

}  // namespace orrery::sql::optimizer
