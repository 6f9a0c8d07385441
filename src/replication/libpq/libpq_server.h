// ConnectToServer with libpq.
#pragma once

#include <map>

#include "orrery/replication/remote_server.h"

namespace orrery::replication {

// The options that a connection string, a URL or a database name sets. Errors do not quote it. Requires libpq.
StatusOr<std::map<std::string, std::string>> ParseConnectionString(const std::string& text);

StatusOr<std::unique_ptr<RemoteServer>> ConnectWithLibpq(const runtime::Context& context, const RemoteAddress& address);

}  // namespace orrery::replication
