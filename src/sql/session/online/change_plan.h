// Deciding how a schema change runs. The statement itself and its EXPLAIN share this.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sql/session/online/online_parts.h"

namespace orrery::sql {

// What a statement does to descriptors, found by running it without its work on rows and rolling it back.
struct ChangeTrial {
  std::vector<CatalogTxn::RelationChange> changes;  // one for each relation
  DdlResult result;                                 // of all steps
  bool validates = false;
};
// Precondition: the session is in a transaction. Fails as the statement would, except for errors in rows.
StatusOr<ChangeTrial> TryChange(const OnlineParts& parts, const ParsedStatement& statement);

// Whether the form of the statement allows a job at all.
bool MayRunOnline(const ParsedNode& node);
// Whether the table is so small that a job would take longer than the work on its rows.
StatusOr<bool> IsSmallTable(const OnlineParts& parts, const Table& table);

struct AlterPlan {
  std::optional<PendingChange> change;  // without the job; its target has the trial's storage ID
  std::string_view obstacle;            // why there is none, for EXPLAIN
};
// Decides whether an ALTER TABLE of `table` runs online.
StatusOr<AlterPlan> PlanAlter(const OnlineParts& parts, const ParsedNode& node, const TablePtr& table,
                              const ChangeTrial& trial);

}  // namespace orrery::sql
