// Operations on other sessions, on this node or any other. They run in the calling session's current request and with
// its effective role.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/deadlock_watch.h"

namespace orrery::sql {

struct SessionState;

std::vector<ActivityRow> ClusterActivity(SessionState& state);
// Also asks the leaseholders which of the waiting sessions wait for which kind of lock.
std::vector<ActivityRow> ClusterActivityWithLockWaits(SessionState& state);
// False if no session has that process ID.
StatusOr<bool> SignalSession(SessionState& state, int32_t pid, SessionSignal::Kind kind);
// The number of sessions in the database. Waits a few seconds for them to end; `ends` terminates them.
StatusOr<uint64_t> CountSessionsIn(SessionState& state, uint64_t database, bool ends);
// Logs a deadlock with the statements of the sessions involved. Only a superuser also sees them in the result.
Status WithDeadlockStatements(SessionState& state, const Status& deadlock, std::span<const uint32_t> owners);
Status DeadlockError(SessionState& state, const SessionDeadlock& deadlock);

}  // namespace orrery::sql
