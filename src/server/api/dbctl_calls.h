// DbctlCalls: the administrative methods of server/administration.h for a superuser that logs in by gRPC, as a node
// with --require-login demands (docs/formats/admin_messages.md, "With a login"). Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/base/status_or.h"
#include "orrery/runtime/rpc.h"
#include "orrery/runtime/transport.h"
#include "server/api/caller_login.h"

namespace orrery::server {

class DbctlCalls {
 public:
  // Calls the node's own handler of a method.
  using Run = std::function<StatusOr<std::string>(const runtime::Context&, runtime::Method, std::string_view request)>;

  // `login` outlives it. `secret`: random bytes.
  DbctlCalls(CallerLogin& login, Run run, std::string secret)
      : login_(login), run_(std::move(run)), secret_(std::move(secret)) {}

  // Precondition: the call's method starts with kDbctlService.
  Status Serve(const runtime::Context& context, runtime::RpcCall& call);

 private:
  // A restore of the cluster replaces roles and passwords, so the caller that started a job follows it by a ticket.
  std::string TicketFor(uint64_t job) const;
  std::optional<uint64_t> JobOfTicket(const runtime::RpcCall& call) const;

  CallerLogin& login_;
  const Run run_;
  const std::string secret_;
};

}  // namespace orrery::server
