// The methods of orrery.v1.Admin, each in the SQL session of its caller.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "orrery/runtime/rpc.h"
#include "orrery/server/admin_messages.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::server {

// What is told of the cluster beside SQL. Thread-safe.
struct AdminSources {
  std::function<StatusResponse(const runtime::Context&, const StatusRequest&)> status;
  std::string certificate_folder;  // empty: no TLS
  bool hides_row_data = false;     // from callers that are no superusers
};

// 0A000: there is no such method.
Status ServeAdminCall(const runtime::Context& context, runtime::RpcCall& call, sql::ClientSession& session,
                      const AdminSources& sources);

}  // namespace orrery::server
