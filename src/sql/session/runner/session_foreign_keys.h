// ForeignKeyEnforcer: what foreign keys ask at the end of a statement and of a transaction (docs/design/indexes.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/exec/foreign_keys.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionCatalog;
struct SessionState;
class StatementRunner;

// The SQL text that follows a value of the foreign key's column at `position`, so that "=" compares it as the
// referenced key does: a cast, a collation, both or neither.
std::string ComparedAsParent(const Table& child, const ForeignKeyDescriptor& key, const Table& parent, size_t position);

class ForeignKeyEnforcer {
 public:
  ForeignKeyEnforcer(SessionState& state, CurrentTransaction& transaction, SessionCatalog& catalog,
                     StatementRunner& runner)
      : state_(state), transaction_(transaction), catalog_(catalog), runner_(runner) {}

  // At a statement's end. What the actions change is looked after in its turn; what may wait does.
  Status Settle(ForeignKeyChanges& changes);
  // At the transaction's end, and by SET CONSTRAINTS … IMMEDIATE. Rows are judged as they are now.
  enum class Deferred : uint8_t { kAll, kNoMore };  // all that waited, or what may not wait any more
  Status SettleDeferred(Deferred which = Deferred::kAll);
  // The rows that tables have, against new constraints.
  Status CheckExisting(const std::vector<ReferenceDescriptor>& keys);
  // For each key of a child, whether the transaction sees its parent. It locks nothing.
  StatusOr<std::vector<bool>> SeesParents(const ForeignKeyUse& use, std::span<const ForeignKeyChange> keys);

 private:
  class Round;
  // The error is the one of the first row that has any, as if the rows were looked at one by one.
  Status SettleOneByOne(const std::vector<ForeignKeyWork>& all, ForeignKeyChanges& changes);
  StatusOr<bool> HaveParentsOfAll(const std::vector<ForeignKeyWork>& all);
  Status KeepPresent(std::vector<ForeignKeyWork>& all);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionCatalog& catalog_;
  StatementRunner& runner_;
};

}  // namespace orrery::sql
