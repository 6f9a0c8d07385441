// CursorRunner executes cursors and portals whose rows are fetched in portions. A query resumes where it stopped, in
// the read view in which it was opened. It belongs to one session; the objects passed to the constructor must outlive
// it. Not thread-safe.
#pragma once

#include <cstdint>
#include <memory>

#include "orrery/base/status_or.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/kept_rows.h"
#include "sql/session/portals/portal.h"

namespace orrery::sql {

class CurrentTransaction;
class PortalSet;
struct SessionState;
class StatementCompiler;
class StatementRunner;

class CursorRunner {
 public:
  CursorRunner(SessionState& state, CurrentTransaction& transaction, PortalSet& portal_set, StatementCompiler& compiler,
               StatementRunner& runner)
      : state_(state), transaction_(transaction), portal_set_(portal_set), compiler_(compiler), runner_(runner) {}

  // Fixes the read view of a query for which RunsInPieces is true.
  Status OpenPortal(Portal& portal);
  // Before `next` runs, fixes the views of the other queries that are bound, so that they do not see its changes. `own`
  // is its portal, or null in a simple query.
  Status OpenOthers(const CompiledStatement& next, const Portal* own);
  // Sends the next `row_limit` rows; 0 means all.
  StatusOr<Progress> RunPortal(Portal& portal, uint64_t row_limit, ResultSink& sink);
  Status RunDeclare(const CompiledStatement& statement, std::span<const Datum> parameters);
  // With its query already compiled.
  Status Declare(const ParsedDeclareCursor& node, const CompiledStatementPtr& compiled, std::vector<Datum> parameters);
  Status RunFetch(const ParsedFetch& node, ResultSink& sink);
  // Before a commit, stores the remaining rows of cursors WITH HOLD.
  Status KeepHeldCursors();
  // A row store that starts after the `first` rows.
  std::unique_ptr<KeptRows> NewKeptRows(uint64_t first);

 private:
  std::unique_ptr<RunningPortal> NewRunning(const Portal& portal);
  // Resumes the query for at most `count` rows.
  StatusOr<uint64_t> ReadOn(Portal& portal, uint64_t count, RowSink* sink);
  // Advance and StepBack move by up to `count` rows, send them to `sink` unless it is null, and return their number.
  StatusOr<uint64_t> Advance(Portal& portal, uint64_t count, RowSink* sink);
  StatusOr<uint64_t> StepBack(Portal& portal, uint64_t count, RowSink* sink);
  StatusOr<uint64_t> Fetch(Portal& portal, const ParsedFetch& node, RowSink* sink);
  StatusOr<uint64_t> FetchAbsolute(Portal& portal, int64_t row, RowSink* sink);
  // Returns the current row again.
  StatusOr<uint64_t> FetchAgain(Portal& portal, bool backward, RowSink* sink);

  SessionState& state_;
  CurrentTransaction& transaction_;
  PortalSet& portal_set_;
  StatementCompiler& compiler_;
  StatementRunner& runner_;
};

}  // namespace orrery::sql
