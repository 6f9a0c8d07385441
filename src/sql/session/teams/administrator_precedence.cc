#include "sql/session/teams/administrator_precedence.h"

#include <algorithm>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/txn_owner.h"
#include "orrery/sql/catalog/catalog_keys.h"
#include "orrery/sql/parser/parser.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction/as_of.h"

namespace orrery::sql {
namespace {

// The session that holds the lock for which `pid` waits; 0 if there is none. With `pid` 0, any waiter counts.
int32_t HolderOfRoles(const std::vector<kv::LockReport>& locks, int32_t pid) {
  const std::string key = AccessKey();
  int32_t holder = 0;
  bool waits = false;
  for (const kv::LockReport& lock : locks) {
    if (lock.key != key) continue;
    const auto owner = int32_t(kv::OwnerOf(lock.txn.id));
    if (lock.granted != 0) holder = owner;
    else waits |= pid == 0 || owner == pid;
  }
  return waits && holder != pid ? holder : 0;
}

Status EndIfOrdinary(const runtime::Context& context, SharedSessions& shared, int32_t pid) {
  const SqlServices& services = shared.services;
  const bool is_here = NodeOfPid(pid) == services.node;
  if (!is_here && !(services.activity_elsewhere && services.signal_elsewhere)) return OkStatus();
  const std::vector<ActivityRow> sessions = is_here ? shared.Activity() : services.activity_elsewhere(context);
  const auto session = std::ranges::find(sessions, pid, &ActivityRow::pid);
  ASSIGN_OR_RETURN(const AccessPtr access, services.catalog.FindAccessIn(context, kDatabaseId));
  // Until the catalog is divided, ordinary schema changes take the same lock.
  if (session == sessions.end() || !access->cluster().is_divided) return OkStatus();
  // Copying a database takes long.
  const auto parsed = Parse(session->query);
  const bool is_copying = session->state == ActivityRow::State::kActive && parsed.ok() && parsed->size() == 1 &&
                          CreatedDatabaseOf(parsed->front().node) != nullptr;
  const auto administers = [&](const RoleDescriptor& role) {
    return (role.superuser || role.create_role || (role.create_database && is_copying)) &&
           access->IsMember(session->role, role.id);
  };
  if (std::ranges::any_of(access->roles(), administers)) return OkStatus();
  const SessionSignal signal{.pid = pid, .kind = SessionSignal::Kind::kEnd, .role = kRoleOid};
  return (is_here ? shared.Signal(context, signal) : services.signal_elsewhere(context, NodeOfPid(pid), signal))
      .status();
}

}  // namespace

AdministratorPrecedence::AdministratorPrecedence(SessionState& state, Waiter waiter) {
  if (!state.IsSuperuser() || !state.shared.services.list_locks) return;
  watcher_.emplace(state.context.Detached(), "precedence");
  const int32_t pid = waiter == Waiter::kSession ? state.slot->pid() : 0;
  watcher_->Spawn({.name = "precedence"}, [&shared = state.shared, pid](const runtime::Context& c) {
    Duration patience = 1s;
    for (int32_t previous = 0; c.runtime().scheduler().SleepFor(c, patience).ok();) {
      const int32_t holder = HolderOfRoles(shared.services.list_locks(c), pid);
      if (holder != 0 && holder == previous)
        IgnoreError(EndIfOrdinary(c, shared, holder), "the next round tries again");
      // Many sessions may be ahead in the queue.
      if (holder != 0 && previous != 0 && holder != previous) patience = std::max<Duration>(patience / 4, 50ms);
      previous = holder;
    }
    return OkStatus();
  });
}

AdministratorPrecedence::~AdministratorPrecedence() {
  if (!watcher_) return;
  watcher_->Cancel();
  IgnoreError(watcher_->Join(), "the task handles its own errors");
}

}  // namespace orrery::sql
