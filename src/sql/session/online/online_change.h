// Schema changes that block neither readers nor writers while they work (docs/design/schema_changes.md).
#pragma once

#include "sql/session/online/online_parts.h"

namespace orrery::sql {

// Runs the statement as one job for each table, in several transactions. Returns false, having changed nothing, if it
// must run in a single transaction instead. Precondition: the session is in no transaction.
StatusOr<bool> RunOnline(const OnlineParts& parts, const CompiledStatement& statement, ResultSink& sink);

// EXPLAIN ALTER TABLE and EXPLAIN CREATE INDEX: the method, locks, rows and bytes, and the transactions in the way.
// Precondition: the session is in a transaction.
Status ExplainChange(const OnlineParts& parts, const ParsedStatement& statement, ResultSink& sink);
// The schema change within such an EXPLAIN; null for any other statement.
const ParsedStatement* ExplainedChange(const ParsedNode& node);

}  // namespace orrery::sql
