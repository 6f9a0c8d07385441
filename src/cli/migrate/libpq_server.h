// server::ConnectToServer with libpq.
#pragma once

#include "orrery/server/remote_server.h"

namespace orrery::cli {

StatusOr<std::unique_ptr<server::RemoteServer>> ConnectWithLibpq(const runtime::Context& context,
                                                                 const server::RemoteAddress& address);

}  // namespace orrery::cli
