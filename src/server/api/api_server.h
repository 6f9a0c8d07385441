// ApiServer: what programs in any language ask of a node by gRPC (proto/orrery/v1, docs/guide/api.md). Each call opens
// a SQL session as its caller, and all that it does is SQL of that session: there is no second set of rules about who
// may what. Thread-safe.
#pragma once

#include <memory>

#include "orrery/runtime/rpc.h"
#include "orrery/sql/session/client_session.h"
#include "server/api/admin_calls.h"
#include "server/api/caller_login.h"
#include "server/api/dbctl_calls.h"

namespace orrery::server {

// All outlive the server.
struct ApiServices {
  sql::SessionFactory& sessions;
  CallerLogin& login;
  DbctlCalls* dbctl = nullptr;  // null: dbctl needs no login
  AdminSources admin;
};

class ApiServer {
 public:
  explicit ApiServer(ApiServices services);
  // RpcPort::Handler.
  runtime::RpcEnd Serve(const runtime::Context& context, runtime::RpcCall& call);

 private:
  // Before anything is read of the call: strangers have nothing to say.
  StatusOr<std::unique_ptr<sql::ClientSession>> OpenSession(const runtime::Context& context,
                                                            const runtime::RpcCall& call);
  Status Administer(const runtime::Context& context, runtime::RpcCall& call);
  Status Query(const runtime::Context& context, runtime::RpcCall& call);
  Status Converse(const runtime::Context& context, runtime::RpcCall& call);

  const ApiServices services_;
};

}  // namespace orrery::server
