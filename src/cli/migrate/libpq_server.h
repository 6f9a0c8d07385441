// server::ConnectToServer with libpq.
#pragma once

#include <map>

#include "orrery/replication/remote_server.h"

namespace orrery::cli {

// The options that a connection string, a URL or a database name sets. Errors do not quote it. Requires libpq.
StatusOr<std::map<std::string, std::string>> ParseConnectionString(const std::string& text);

StatusOr<std::unique_ptr<replication::RemoteServer>> ConnectWithLibpq(const runtime::Context& context,
                                                                      const replication::RemoteAddress& address);

// Whether an error of a connection attempt says that no server has responded. Any other error is a sign of life. libpq
// has no codes for these, and the text may have passed through a node.
bool IsSilence(std::string_view error);

}  // namespace orrery::cli
