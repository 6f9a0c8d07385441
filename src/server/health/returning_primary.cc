#include "server/health/returning_primary.h"

#include <algorithm>

#include "orrery/replication/database_fence.h"

namespace orrery::server {

Status ReturningPrimary::Begin(const runtime::Context& context) {
  ASSIGN_OR_RETURN(at_start_, replication::ListSuccessors(context, database_, catalog_));
  const runtime::MutexLock lock(mutex_);
  awaited_ = at_start_;
  return OkStatus();
}

Status ReturningPrimary::Watch(const runtime::Context& context, observability::Health& health) {
  constexpr std::string_view kCondition = "logins_waiting";
  if (at_start_.empty()) return OkStatus();
  health.Set(kCondition, observability::Health::Effect::kWarns,
             "logins wait until the standbys have shown that none was promoted");
  const runtime::Context limited = context.WithTimeout(kPatience);
  Status status;
  while ((status = context.runtime().scheduler().SleepFor(limited, 100ms)).ok()) {
    const auto successors = replication::ListSuccessors(limited, database_, catalog_);
    if (!successors.ok()) continue;  // nothing is known, so the sessions keep waiting
    const runtime::MutexLock lock(mutex_);
    if (std::erase_if(awaited_, [&](const auto& one) { return std::ranges::count(*successors, one) == 0; }) == 0)
      continue;
    if (awaited_.empty()) break;
    changed_.NotifyAll();
  }
  health.Clear(kCondition);
  if (context.cancelled()) return OkStatus();  // the waiting sessions end with the node
  const runtime::MutexLock lock(mutex_);
  awaited_.clear();
  changed_.NotifyAll();
  return status;
}

bool ReturningPrimary::IsOfPeer(const sql::SessionStart& start) const {
  return std::ranges::any_of(start.parameters, [&](const auto& parameter) {
    const std::string& value = parameter.second;
    return parameter.first == "application_name" &&
           (replication::IsPeerApplication(value) ||
            std::ranges::count(at_start_, value, &replication::Successor::application) > 0);
  });
}

StatusOr<std::unique_ptr<sql::ClientSession>> ReturningPrimary::Open(const runtime::Context& context,
                                                                     const sql::SessionStart& start) {
  const auto is_awaited = [&](const replication::Successor& one) {
    return one.database.empty() || one.database == start.database;
  };
  if (!at_start_.empty() && !IsOfPeer(start)) {
    const runtime::MutexLock lock(mutex_);
    while (std::ranges::any_of(awaited_, is_awaited)) {
      if (!changed_.Wait(context, mutex_).ok())
        return Status(Code::kUnavailable, "57P03", "the database system is not yet accepting connections");
    }
  }
  return sessions_.Open(context, start);
}

}  // namespace orrery::server
