// WebhookClient posts to the webhooks of change feeds, alerts and traces. It uses the real network, so a simulation
// provides another function. Thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/runtime/context.h"

namespace orrery::runtime {

struct WebhookClient {
  std::vector<std::string> environment;    // may name proxies
  std::string_view precondition_sqlstate;  // for HTTP status 412; a constant

  // Unavailable if a retry may succeed. Errors omit the URL, which often contains a secret.
  Status operator()(const Context& context, const std::string& url, std::vector<std::string> headers,
                    std::string_view body) const;
};

}  // namespace orrery::runtime
