// What functions and statements ask of their session, or do to it, beside their result.
#include "orrery/sql/parser/long_identifiers.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/portals/session_parts.h"

namespace orrery::sql {

using State = SessionTransaction::State;

// Without a wait: statements without tables have to run while nobody answers. CompileParsed asks anew for what it
// misses.
uint32_t Session::ExtensionBits() const {
  const Access& known = *roles_.known();
  if (known.descriptor().extensions.empty()) return 0;
  uint32_t bits = 0;
  for (const ExtensionDescriptor& extension : known.descriptor().extensions) {
    const BuiltinExtension* const builtin = FindBuiltinExtension(extension.name);
    if (builtin != nullptr && extension.database == names_.database()) bits |= builtin->bit;
  }
  return bits;
}

const FunctionCatalog& SharedSessions::Functions(uint32_t extensions) {
  if (extensions == 0) return services.functions;
  {
    runtime::MutexLock lock(mutex);
    const auto found = extended_functions.find(extensions);
    if (found != extended_functions.end()) return *found->second;
  }
  std::shared_ptr<const FunctionCatalog> made = BuildFunctionCatalog({}, extensions);
  runtime::MutexLock lock(mutex);
  return *extended_functions.emplace(extensions, std::move(made)).first->second;
}

void Session::NeedTransaction() {
  if (transaction_.state() != State::kNone) return;
  BeginTransaction(State::kImplicit);
  ++transaction_.statements_run;
}

void Session::NoteWarning(std::string_view sqlstate, std::string_view message) {
  constexpr size_t kNotesMax = 1000;  // of one statement; who has read these knows
  if (Severity::kWarning < settings_.hot().client_min_messages || notes_.size() >= kNotesMax) return;
  notes_.push_back({Severity::kWarning, Status(Code::kInternal, sqlstate, message)});
}

void Session::NoteIfIgnored(std::string_view name, std::string_view value) {
  const std::string key = ToLower(name);
  if (!IsIgnoredSetting(key, settings_.Canonical(key, value))) return;
  NoteWarning("01000", "parameter \"" + key + "\" has no effect on this server");
}

void Session::WarnOfLongIdentifiers(std::string_view text, ResultSink& sink) const {
  for (const LongIdentifier& identifier : FindLongIdentifiers(text)) {
    if (!CheckText(identifier.name).ok()) return;  // the query is refused
    Warn(sink, Severity::kNotice, "42622",
         "identifier \"" + identifier.name + "\" will be truncated to \"" + identifier.truncated + "\"");
  }
}

void Session::SendNotes(ResultSink& sink) {
  for (const ClientNotice& note : notes_) sink.SendNotice(note);
  notes_.clear();
}

Status Session::DeadlockError(const SessionDeadlock& deadlock) const {
  const Status error(Code::kAborted, "40P01", "deadlock detected");
  return NameStatements(error.WithDetail(deadlock.detail), deadlock.owners);
}

Status Session::EndForLostLocks() {
  slot_->End(Status(Code::kUnavailable, "57P02", "terminating connection because its advisory locks were lost")
                 .WithDetail("This node could not reach the cluster for some seconds: others may have the locks now."));
  return slot_->end_reason();
}

}  // namespace orrery::sql
