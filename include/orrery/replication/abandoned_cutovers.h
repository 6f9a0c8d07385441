// A cutover of dbctl migrate pauses writes. If dbctl is killed meanwhile, the target's nodes end the pause
// (docs/design/operations.md).
#pragma once

#include <optional>
#include <string>

#include "orrery/replication/remote_server.h"
#include "orrery/services/data_sources.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::replication {

struct CutoverPause {
  bool is_of_source = false;  // otherwise the target is paused, by --back
  std::string migration;
  std::string owner;  // of the fence
};
std::optional<CutoverPause> FindCutoverPause(const sql::DatabaseDescriptor& target);

// Tries all databases, and returns the last error.
Status UndoAbandonedCutovers(const runtime::Context& context, const services::DataSources& sources,
                             sql::SessionFactory& sessions, const ConnectToServer& connect);

}  // namespace orrery::replication
