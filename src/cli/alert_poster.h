// Posts to webhooks: those of change feeds, and that of --alert-webhook.
#pragma once

#include <string>
#include <vector>

#include "orrery/monitoring/alert_webhook.h"
#include "orrery/server/node.h"

namespace orrery::cli {

// `environment` may name proxies. Errors omit the URL, which often contains a secret.
decltype(server::NodeHooks::post) NewPoster(std::vector<std::string> environment);
// Empty for an empty URL.
monitoring::AlertWebhook::Post NewAlertPoster(const std::string& url, std::vector<std::string> environment);

}  // namespace orrery::cli
