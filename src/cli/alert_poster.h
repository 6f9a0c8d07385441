// Sends alert notifications to the URL of --alert-webhook.
#pragma once

#include <string>
#include <vector>

#include "server/monitoring/alert_webhook.h"

namespace orrery::cli {

// Empty for an empty URL. `environment` may name proxies. Errors omit the URL, which often contains a secret.
server::AlertWebhook::Post NewAlertPoster(const std::string& url, std::vector<std::string> environment);

}  // namespace orrery::cli
