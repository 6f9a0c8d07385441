// Connections of workloads to real servers, through libpq. They honour the context's deadline and cancellation.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "orrery/workload/client.h"

namespace orrery::cli {

struct Endpoint {
  std::string url;
  std::string database;  // replaces the URL's, unless it is empty
  std::string redis_address;
};

// Connects on first use.
std::unique_ptr<workload::Connection> NewServerConnection(const Endpoint& endpoint);

// Runs `body` on a new connection, and returns its first error.
Status WithClient(const runtime::Context& context, const Endpoint& endpoint, const std::string& schema,
                  const std::function<void(workload::Client&)>& body);
StatusOr<workload::Rows> QueryOnce(const runtime::Context& context, const Endpoint& endpoint, const std::string& sql);

}  // namespace orrery::cli
