// Many runs of one prepared statement as one read. Whatever is checked for a statement is checked for all of them.
#include "orrery/sql/exec/key_reads.h"
#include "orrery/sql/exec/kv_errors.h"
#include "sql/session/held_tables.h"
#include "sql/session/portals/session_parts.h"
#include "sql/session/runner/session_rights.h"
#include "sql/session/scope.h"

namespace orrery::sql {

StatusOr<bool> Session::ReadByKeys(const runtime::Context&, std::string_view statement,
                                   const BindParameters& parameters, size_t count, std::vector<bool>& found,
                                   ResultSink& sink) {
  if (transaction_.state() != SessionTransaction::State::kNone || count == 0) return false;
  const auto prepared = statements_.find(statement);
  if (prepared == statements_.end()) return false;
  Scope scope(*this);
  StatusOr<bool> done = ReadRows(prepared->second, parameters, count, found, sink);
  if (!done.ok()) return scope.Finish(done.status());
  ReleaseCatalog();
  return done;
}

// Wrong values, and statements that an auditor wants to know of, are for Bind and Execute.
StatusOr<bool> Session::ReadRows(Prepared& prepared, const BindParameters& parameters, size_t count,
                                 std::vector<bool>& found, ResultSink& sink) {
  RETURN_IF_ERROR(Revalidate(prepared.compiled));
  const CompiledStatementPtr compiled = prepared.compiled;
  const AuditLog* const audit = shared_.services.audit;
  if (!compiled->is_plan() || !ReadsByKey(PlanOf(*compiled->plan)) || !compiled->as_of.empty()) return false;
  const ConstantErrors& errors = compiled->constant_errors;
  if (!errors.first.ok() || !errors.with_parameters.empty()) return false;
  if (audit != nullptr && audit->Wants(AuditClass::kRead)) return false;
  const std::vector<Type>& types = compiled->parameter_types;
  if (parameters.values.size() != types.size() * count) return false;
  std::vector<Datum> values(parameters.values.size(), Datum::Null());
  for (size_t i = 0; i < values.size(); ++i) {
    if (!parameters.values[i]) continue;
    const size_t place = i % types.size();
    auto value = ReadParameter(types[place], *parameters.values[i], FormatOf(parameters.formats, place) == 0);
    if (!value.ok()) return false;
    values[i] = std::move(*value);
  }
  RETURN_IF_ERROR(Rights(*this).Check(*compiled));
  NoteStatement(compiled->text);
  const MonoTime begun = runtime_.clock().MonoNow();
  const SessionLocks::Statement locking(locks_);
  const uint64_t mark = sink.Mark();
  for (int attempt = 0;; ++attempt) {
    MemoryAccount memory(shared_.limits.statement_memory_bytes, memory_);
    ExecEnv env = MakeEnv(values, nullptr, memory);
    sink.StartRows(compiled->result, {}, eval_.format);
    const Status status = RunKeyReads(context_, *compiled->plan, env, count, found, sink);
    if (status.ok()) break;
    const bool again = IsRetryable(status) && attempt < shared_.limits.retries_max && context_.Check().ok();
    if (!again || !sink.Rewind(mark)) return status;
    shared_.metrics.Restarted();
    locks_.OnRerun();
  }
  if (const Status held = CheckStillHeld(transaction_.catalog.get(), shared_.services.database); !held.ok()) {
    if (sink.Rewind(mark)) return false;
    return held;
  }
  SendNotes(sink);
  const Duration took = runtime_.clock().MonoNow() - begun;
  for (size_t i = 0; i < count; ++i) {  // statements for the client all the same, each in a transaction
    shared_.metrics.Answered(StatementKind::kSelect, took);
    shared_.metrics.Ended(/*committed=*/true);
  }
  return true;
}

}  // namespace orrery::sql
