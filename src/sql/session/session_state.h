// SessionState is the data that all components of a session use: the node's services, the context of the current
// request, the settings, the memory account and the statement frames. It refers to none of those components. The
// session owns it, and it outlives them. Not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/kv/api/cluster_version.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/eval_cache.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/row_handles.h"
#include "sql/session/retained_memory.h"
#include "sql/session/runner/statement_frame.h"
#include "sql/session/settings/settings.h"
#include "sql/session/shared_sessions.h"
#include "sql/session/stats/statement_recorder.h"
#include "sql/session/teams/team_member.h"
#include "sql/session/transaction/replay_state.h"

namespace orrery::sql {

struct ExtensionScriptState;
class RoutineHost;
class StatementHooks;
struct TemporarySchema;
struct TransitionRows;

struct SessionState {
  SessionState(SharedSessions& node, std::shared_ptr<CancelSlot> cancel_slot,
               const orrery::runtime::Context& first_context, const SessionStart& start);

  TimestampUs WallNow() const;
  Status Sleep(Duration duration) const;
  MemoryAccount NewStatementMemory() { return frames.NewStatementMemory(); }
  // Charges a statement's memory for as long as the result or a copy of it exists, and checks for cancellation.
  std::function<Status(uint64_t bytes)> NewBudget();
  Workspace* WorkspaceOrNull() { return workspace.engine != nullptr ? &workspace : nullptr; }
  // Whether the statement is one of several in a Query message, which form one transaction, or is in a routine.
  bool IsAmongOthers() const { return (in_query && query_size > 1) || routine_depth > 0; }
  // Whether the statement is the server's translation of a Redis command or of a call on a large object.
  bool IsTranslated() { return (uses_built_in_names && routine_depth == 0) || frames.top().has_built_in_names(); }
  // Whether the effective role is one now, whatever it was when the session assumed it.
  bool IsSuperuser() const { return access->IsSuperuser(settings.hot().acting_role); }
  // 42501 in a security-restricted operation, whose code must leave nothing behind that runs as another role later.
  Status CheckUnrestricted(std::string_view action) const;
  // Applies changed format settings immediately, as PostgreSQL does. now() is unaffected.
  void AdoptFormat();

  // Sends a notice, unless client_min_messages suppresses it.
  void Warn(ResultSink& sink, Severity severity, std::string_view sqlstate, std::string_view message,
            std::string_view detail = {}) const;
  // Queues a warning until SendNotes, for callers that have no sink.
  void NoteWarning(std::string_view sqlstate, std::string_view message);
  void NoteNotice(std::string_view message);
  // Queues a warning if the setting has no effect on this server.
  void NoteIfIgnored(std::string_view name, std::string_view value);
  void SendNotes(ResultSink& sink);

  SharedSessions& shared;
  const std::shared_ptr<CancelSlot> slot;
  orrery::runtime::Runtime& runtime;
  orrery::runtime::Context context;                         // of the current request
  std::optional<orrery::runtime::Context> untimed_context;  // the same without statement_timeout, if that is set
  const std::unique_ptr<orrery::runtime::Random> random;
  const std::string database;
  const std::string system_user;
  const bool is_node;  // the client is the node itself
  AccessPtr access;    // the latest roles and privileges that SessionRoles has found
  TeamMember team;
  MemoryAccount memory;  // of all statements and portals
  RetainedMemory retained{memory};
  Settings settings;
  Workspace workspace;
  EvalCache eval_cache;
  uint64_t growth_since_clear = 0;  // of the heap in the session's requests, which bounds the size of that cache
  EvalContext eval;
  uint64_t commits = 0;
  RowHandles row_handles;
  // An error of the catalog while a value was converted to text, which cannot fail. The text is then wrong, so the
  // statement must fail, or be retried, before it commits.
  Status output_failure;
  // Returns and clears that error, or else returns `outcome`.
  Status WithOutputFailure(Status outcome) {
    return output_failure.ok() ? std::move(outcome) : std::exchange(output_failure, OkStatus());
  }
  // The error of a routine that had changed data, until a rollback undoes those changes.
  struct FailedRoutine {
    Status error;
    uint64_t savepoint_count = 0;
  } failed_routine;
  // Runs `step`, a statement or a loop over a query. It may drop an error that it has found ahead of need, but not one
  // that leaves a routine half done.
  template <class Step>
  Status WithFailedRoutine(const Step& step) {
    FailedRoutine outer = std::exchange(failed_routine, {});
    Status outcome = step();
    if (outcome.ok()) outcome = failed_routine.error;
    if (!outer.error.ok()) failed_routine = std::move(outer);  // else the caller inherits it, and may drop `outcome`
    return outcome;
  }

  bool IsActive(kv::Feature feature) const;
  // Of the current transaction. It is the same when the transaction is replayed.
  uint32_t RowVersion() const;

  StatementFrames frames;
  StatementRecorder recorder;
  StaleReadState stale_reads;
  ReplayState replay;
  bool client_retries = false;           // ClientSession::ExpectRetries
  bool uses_built_in_names = false;      // front_end.h
  const bool* is_removing = nullptr;     // likewise
  TemporarySchema* temporary = nullptr;  // that of SessionNames
  RoutineHost* routines = nullptr;
  int routine_depth = 0;
  std::vector<DescriptorId> tables_in_job;  // being rewritten or indexed: routines may only read them
  uint64_t routines_run = 0;
  ExtensionScriptState* extension_script = nullptr;  // null unless the script of an extension is running
  StatementHooks* hooks = nullptr;                   // of the innermost running statement; null if there is none
  // What scans of transition tables read: the rows of the running trigger, or of the one that opened the cursor.
  std::shared_ptr<const TransitionRows> transition;
  ResultSink* client = nullptr;  // receives the notices of routines; null if the request has no results
  std::string_view query_text;   // as the client sent it; empty between requests
  bool in_query = false;         // a Query message is in progress
  size_t query_size = 0;         // the number of its statements
};

}  // namespace orrery::sql
