// Reading at a past timestamp. A query with its own AS OF SYSTEM TIME clause is planned and run in a separate
// transaction, whatever transaction is open around it. With BEGIN or SET TRANSACTION AS OF SYSTEM TIME, the session's
// transaction itself reads at that timestamp. Not thread-safe.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "sql/session/transaction.h"

namespace orrery::sql {

struct CreateDatabase;
struct SessionState;

// While it exists, the session's KV and catalog transactions are replaced by ones that read at `at`.
class AsOfScope {
 public:
  AsOfScope(SessionState& state, SessionTransaction& transaction, Timestamp at);
  ~AsOfScope();
  AsOfScope(const AsOfScope&) = delete;
  AsOfScope& operator=(const AsOfScope&) = delete;

 private:
  SessionState& state_;
  SessionTransaction& transaction_;
  std::unique_ptr<CatalogTxn> outer_catalog_;
  std::unique_ptr<kv::Txn> outer_txn_;
  Timestamp outer_read_at_;
};

// Null unless the statement is CREATE DATABASE, whose clause applies to the template.
const CreateDatabase* CreatedDatabaseOf(const ParsedNode& node);
// The argument of the statement's AS OF SYSTEM TIME clause; empty if it has none. 0A000 unless it is a query.
StatusOr<std::string> AsOfClauseTime(const ParsedStatement& statement);
// Accepts '2026-12-20 10:00:00+00', nanoseconds since 1970 with an optional logical part after a point, or an interval
// such as '-10s', relative to the statement's start, or a bound such as 'max 10s'. 22023 for a future time.
StatusOr<Timestamp> ResolveAsOfTime(SessionState& state, const SessionTransaction& transaction, std::string_view time);
// Counts as a read of the transaction. Call it before the client learns the snapshot: until the first read, a conflict
// would move the snapshot instead of failing.
Status FixSnapshot(const runtime::Context& context, kv::Txn& txn);
// pg_export_snapshot().
StatusOr<std::string> ExportSnapshot(SessionState& state, SessionTransaction& transaction);
// The timestamp of an exported snapshot; 22023 for any other text. Waits if the exporting node's clock is ahead.
StatusOr<Timestamp> ImportSnapshot(SessionState& state, std::string_view snapshot);

}  // namespace orrery::sql
