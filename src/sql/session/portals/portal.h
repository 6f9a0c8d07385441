// Prepared statements and portals, as plain data. A session's PortalSet owns them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/kept_rows.h"
#include "sql/session/retained_memory.h"
#include "sql/session/routines/trigger_call.h"
#include "sql/session/runner/plan_cache.h"

namespace orrery::sql {

class StatementRunner;
struct SessionState;

// The result of Parse or PREPARE.
struct Prepared {
  CompiledStatementPtr compiled;
  std::string text;  // as the client sent it
  TimestampUs created = 0;
  bool from_sql = false;  // created by PREPARE
  RetainedMemory::Charge charge = {};
};

// An execution that can be resumed: that of a cursor, or of a portal with a row limit.
struct RunningPortal {
  RunningPortal(SessionState& state, StatementRunner& runner, CompiledStatementPtr statement, std::vector<Datum> values,
                kv::Txn* txn);
  CompiledStatementPtr compiled;
  std::vector<Datum> parameters;
  MemoryAccount memory;
  std::unique_ptr<VirtualContext> virtual_context;
  ExecEnv env;
  Execution execution;
};

// A portal or cursor.
struct Portal {
  std::string name;
  CompiledStatementPtr compiled;
  std::vector<Datum> parameters;
  std::shared_ptr<const TransitionRows> transition;  // of the trigger that opened it
  FormatCodes formats;
  std::optional<ParsedDeclareCursor> cursor;  // set by DECLARE
  TimestampUs created = 0;
  uint64_t serial = 0;  // ascends in the session
  uint64_t savepoints_before = 0;
  bool is_open = false;
  bool is_running = false;  // its query is calling a routine
  bool has_failed = false;
  bool is_forgotten = false;               // an error elsewhere discarded its statement; the name and columns remain
  bool outlives = false;                   // a cursor WITH HOLD whose transaction has committed
  bool is_new = true;                      // created in the current transaction
  std::string text;                        // of DECLARE, as the client sent it
  std::string tag;                         // set if the statement ran to completion before its rows were fetched
  std::unique_ptr<RunningPortal> running;  // null before the start and after the end
  kv::ReadView view;                       // of `running`
  std::unique_ptr<KeptRows> kept;          // null if rows are not stored
  std::vector<ResultColumn> keys;          // hidden trailing columns (current_row.h)
  std::vector<Datum> row_keys;             // their values in the last row read
  size_t key_moves_before = 0;             // KeyMoves::position() at DECLARE
  uint64_t position = 0;                   // the number of the current row, from 1
  bool is_behind_end = false;
  RetainedMemory::Charge charge;
};

// Whether the statement can be suspended between rows: a SELECT without data-modifying WITH or AS OF SYSTEM TIME.
bool RunsInPieces(const CompiledStatement& compiled);
// Whether the statement is DISCARD, or a transaction command other than BEGIN. These may close their own portal.
bool ControlsPortals(const CompiledStatement& compiled);
bool IsScrollable(const Portal& portal);
// The text of CommandComplete.
std::string CommandTag(const CompiledStatement& compiled, uint64_t rows);

}  // namespace orrery::sql
