#include "sql/session/session_state.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/base/hash.h"
#include "orrery/runtime/activity.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/eval_context.h"
#include "sql/session/shared_sessions.h"

namespace orrery::sql {

namespace {

// A label always forks the same stream, so each session needs a different label.
std::unique_ptr<runtime::Random> NewSessionRandom(runtime::Random& random) {
  return random.Fork("session " + std::to_string(random.Next()));
}

}  // namespace

SessionState::SessionState(SharedSessions& node, std::shared_ptr<CancelSlot> cancel_slot,
                           const orrery::runtime::Context& first_context, const SessionStart& start)
    : shared(node),
      slot(std::move(cancel_slot)),
      runtime(first_context.runtime()),
      context(first_context),
      random(NewSessionRandom(runtime.random())),
      database(start.database),
      system_user(start.system_user),
      is_node(start.is_node),
      team(*node.teams, node.services.memory),
      memory(MemoryPool::kUnlimited, node.services.memory),
      settings(node.services.time_zones),
      workspace{.engine = node.services.query_engine, .settings = settings.hot().execution},
      frames(settings, memory, node.limits.statement_memory_bytes),
      recorder(*this, start) {
  memory.set_quota(&team.memory());
  workspace.temp_quota = &team.temp_files();
  settings.ChargeTo(retained);
  eval.cache = &eval_cache;
  // A value is built before it can be accounted for. Limit it to a sixth of the memory, but allow the largest row.
  constexpr uint64_t kTextBytesMin = uint64_t{64} << 20;
  if (const MemoryPool* const pool = shared.services.memory) {
    eval_cache.set_text_bytes_max(std::max(kTextBytesMin, pool->limit_bytes() / 6));
  }
}

TimestampUs SessionState::WallNow() const { return FromUnixUs(runtime.clock().WallNowNs() / 1000); }

Status SessionState::Sleep(Duration duration) const {
  const orrery::runtime::ScopedWait wait(context, orrery::runtime::WaitEvent::kSleep);
  return runtime.scheduler().SleepFor(context, duration);
}

Status SessionState::CheckUnrestricted(std::string_view action) const {
  if (!settings.IsRestricted()) return OkStatus();
  return {Code::kPermissionDenied, "42501", "cannot " + std::string(action) + " within security-restricted operation"};
}

std::function<Status(uint64_t)> SessionState::NewBudget() {
  return [this, account = std::make_shared<MemoryAccount>(frames.statement_bytes_max(), memory)](uint64_t bytes) {
    RETURN_IF_ERROR(context.Check());
    return account->Charge(bytes);
  };
}

void SessionState::AdoptFormat() {
  const TimestampUs transaction_time = eval.format.transaction_time;
  const SessionInfo* const info = eval.format.session;
  eval.format = settings.hot().format;
  eval.format.session = info;
  eval.format.transaction_time = transaction_time;
}

void SessionState::Warn(ResultSink& sink, Severity severity, std::string_view sqlstate, std::string_view message,
                        std::string_view detail) const {
  if (severity < settings.hot().client_min_messages) return;
  const Status notice(Code::kInternal, sqlstate, message);
  sink.SendNotice({severity, detail.empty() ? notice : notice.WithDetail(detail)});
}

static void QueueNote(SessionState& state, ClientNotice note) {
  constexpr size_t kNotesMax = 1000;  // per statement
  if (note.severity < state.settings.hot().client_min_messages || state.frames.top().notes().size() >= kNotesMax)
    return;
  state.frames.top().notes().push_back(std::move(note));
}

void SessionState::NoteWarning(std::string_view sqlstate, std::string_view message) {
  QueueNote(*this, {Severity::kWarning, Status(Code::kInternal, sqlstate, message)});
}

void SessionState::NoteNotice(std::string_view message) {
  QueueNote(*this, {Severity::kNotice, Status(Code::kInternal, "00000", message)});
}

void SessionState::NoteIfIgnored(std::string_view name, std::string_view value) {
  const std::string key = ToLower(name);
  if (!IsIgnoredSetting(key, settings.Canonical(key, value))) return;
  NoteWarning("01000", "parameter \"" + key + "\" has no effect on this server");
}

void SessionState::SendNotes(ResultSink& sink) {
  for (const ClientNotice& note : frames.top().notes()) sink.SendNotice(note);
  frames.top().notes().clear();
}

bool SessionState::IsActive(kv::Feature feature) const {
  return shared.services.version == nullptr || shared.services.version->IsActive(feature);
}

uint32_t SessionState::RowVersion() const {
  constexpr uint32_t kFirstNormalXid = 3;
  if (!IsActive(kv::Feature::kRowVersions)) return 0;
  const int64_t parts[] = {eval.format.transaction_time, slot ? slot->pid() : 0, int64_t(commits)};
  // Some drivers read an xid as a signed integer.
  return std::max(kFirstNormalXid, uint32_t(Hash64({reinterpret_cast<const char*>(parts), sizeof parts}) >> 33));
}

}  // namespace orrery::sql
