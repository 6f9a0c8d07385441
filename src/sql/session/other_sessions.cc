#include "sql/session/other_sessions.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/api/txn_owner.h"
#include "orrery/sql/catalog/advisory_keys.h"
#include "orrery/sql/catalog/table_locks.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/deadlock_watch.h"
#include "sql/session/session_state.h"

namespace orrery::sql {

std::vector<ActivityRow> ClusterActivity(SessionState& state) {
  std::vector<ActivityRow> rows = state.shared.Activity();
  if (!state.shared.services.activity_elsewhere) return rows;
  std::vector<ActivityRow> others = state.shared.services.activity_elsewhere(state.context);
  std::ranges::move(others, std::back_inserter(rows));
  return rows;
}

std::vector<ActivityRow> ClusterActivityWithLockWaits(SessionState& state) {
  std::vector<ActivityRow> rows = ClusterActivity(state);
  std::map<uint32_t, ActivityRow*> waiting;
  for (ActivityRow& row : rows) {
    if (row.wait_type == "Lock" || row.wait_event == "RemoteRequest") waiting[uint32_t(row.pid)] = &row;
  }
  if (waiting.empty() || !state.shared.services.list_locks) return rows;
  for (const kv::LockReport& lock : state.shared.services.list_locks(state.context)) {
    const auto found = waiting.find(kv::OwnerOf(lock.txn.id));
    if (lock.granted != 0 || found == waiting.end()) continue;
    found->second->wait_type = "Lock";
    found->second->wait_event = ReadAdvisoryLockKey(lock.key)    ? "advisory"
                                : TableLockKey::Decode(lock.key) ? "relation"
                                                                 : "transactionid";
  }
  return rows;
}

StatusOr<bool> SignalSession(SessionState& state, int32_t pid, SessionSignal::Kind kind) {
  const SessionSignal signal{.pid = pid, .kind = kind, .role = state.settings.hot().acting_role};
  const SqlServices& services = state.shared.services;
  if (pid <= 0) return false;
  if (NodeOfPid(pid) == services.node) return state.shared.Signal(state.context, signal);
  if (!services.signal_elsewhere) return false;
  return services.signal_elsewhere(state.context, NodeOfPid(pid), signal);
}

StatusOr<uint64_t> CountSessionsIn(SessionState& state, uint64_t database, bool ends) {
  constexpr int kLooksMax = 50;
  constexpr Duration kPause = 100ms;
  for (int look = 1;; ++look) {
    uint64_t count = state.shared.SessionsIn(database);
    if (count == 0 && state.shared.services.sessions_elsewhere)
      count = state.shared.services.sessions_elsewhere(state.context, database);
    if (count == 0 || look == kLooksMax) return count;
    for (const ActivityRow& other : ends ? ClusterActivity(state) : std::vector<ActivityRow>()) {
      if (other.database.value() == database)
        RETURN_IF_ERROR(SignalSession(state, other.pid, SessionSignal::Kind::kEnd).status());
    }
    RETURN_IF_ERROR(state.runtime.scheduler().SleepFor(state.context, kPause));
  }
}

Status WithDeadlockStatements(SessionState& state, const Status& deadlock, std::span<const uint32_t> owners) {
  std::string detail = deadlock.fields().detail;
  for (const uint32_t owner : owners) {
    const auto pid = int32_t(owner);
    const NodeId node = NodeOfPid(pid);
    std::string statement;
    if (node == state.shared.services.node) {
      statement = state.shared.StatementOf(pid);
    } else if (state.shared.services.statement_elsewhere) {
      statement = state.shared.services.statement_elsewhere(state.context.Detached(), node, pid);
    }
    if (!statement.empty()) detail += "\nProcess " + std::to_string(pid) + ": " + statement;
  }
  const Status named = deadlock.WithDetail(detail).WithHint("See server log for query details.");
  if (state.shared.services.on_deadlock) state.shared.services.on_deadlock(named, state.slot->activity().Row().query);
  return state.IsSuperuser() ? named : named.WithDetail(deadlock.fields().detail);
}

Status DeadlockError(SessionState& state, const SessionDeadlock& deadlock) {
  const Status error(Code::kAborted, "40P01", "deadlock detected");
  return WithDeadlockStatements(state, error.WithDetail(deadlock.detail), deadlock.owners);
}

}  // namespace orrery::sql
