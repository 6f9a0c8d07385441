// What a session keeps of statements that were prepared, and of those that can be continued. Private to sql/session.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sql/session/session.h"

namespace orrery::sql {

// A statement's run that can be continued: a portal with a row limit, a cursor.
struct Session::Running {
  Running(Session& session, CompiledStatementPtr compiled, std::vector<Datum> values, kv::Txn* txn);
  CompiledStatementPtr compiled;
  std::vector<Datum> parameters;
  MemoryAccount memory;
  std::unique_ptr<VirtualContext> virtual_context;
  ExecEnv env;
  Execution execution;
};

// What Parse and PREPARE leave.
struct Session::Prepared {
  CompiledStatementPtr compiled;
  std::string text;  // as the client sent it
  TimestampUs created = 0;
  bool from_sql = false;  // PREPARE
};

// A portal or cursor (session_portal.cc).
struct Session::Portal {
  std::string name;
  CompiledStatementPtr compiled;
  std::vector<Datum> parameters;
  FormatCodes formats;
  std::optional<ParsedDeclareCursor> cursor;  // made by DECLARE
  TimestampUs created = 0;
  uint64_t savepoints_before = 0;
  bool is_open = false;
  bool has_failed = false;
  bool is_forgotten = false;         // another one's error has taken its statement; the name and the columns stay
  bool outlives = false;             // its transaction: a cursor WITH HOLD
  bool is_new = true;                // of the present transaction
  std::string text;                  // of DECLARE, as it came
  std::string tag;                   // of a statement that has run to its end; empty: it runs on with its rows
  std::unique_ptr<Running> running;  // null: not begun, or at its end
  kv::ReadView view;                 // of `running`
  std::unique_ptr<KeptRows> kept;    // null: rows are not kept
  std::vector<ResultColumn> keys;    // behind a row's columns: see session_current_row.h
  std::vector<Datum> row_keys;       // their values in the last row that was read
  uint64_t position = 0;             // how many rows come up to here, the present one included
  bool is_behind_end = false;
};

}  // namespace orrery::sql
