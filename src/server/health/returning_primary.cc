#include "server/health/returning_primary.h"

#include <algorithm>

namespace orrery::server {

Status ReturningPrimary::Begin(const runtime::Context& context) {
  ASSIGN_OR_RETURN(at_start_, replication::ListSuccessors(context, database_, catalog_));
  until_ = context.runtime().clock().MonoNow() + kPatience;
  return OkStatus();
}

bool ReturningPrimary::IsOfPeer(const sql::SessionStart& start) const {
  return std::ranges::any_of(start.parameters, [&](const auto& parameter) {
    const std::string& value = parameter.second;
    return parameter.first == "application_name" &&
           (value == "standby" || value == "fence" || value == "dbctl migrate" ||
            std::ranges::count(at_start_, value, &replication::Successor::application) > 0);
  });
}

StatusOr<std::unique_ptr<sql::ClientSession>> ReturningPrimary::Open(const runtime::Context& context,
                                                                     const sql::SessionStart& start) {
  const auto is_awaited = [&](const replication::Successor& one) {
    return (one.database.empty() || one.database == start.database) && std::ranges::count(at_start_, one) > 0;
  };
  while (!at_start_.empty() && context.runtime().clock().MonoNow() < until_ && !IsOfPeer(start)) {
    ASSIGN_OR_RETURN(const auto successors, replication::ListSuccessors(context, database_, catalog_));
    if (std::ranges::none_of(successors, is_awaited)) break;
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 100ms));
  }
  return sessions_.Open(context, start);
}

}  // namespace orrery::server
