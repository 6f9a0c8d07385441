// Runs a script for the console.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string_view>

#include "orrery/sql/session/client_session.h"

namespace orrery::server {

// {"results": [{"columns", "numeric", "rows", "command", "truncated"}], "notices": [...], "error": {...}}. Values are
// text or null. Rows beyond 25,000 or 8 MiB are counted, but not returned.
nlohmann::json RunScript(const runtime::Context& context, sql::ClientSession& session, std::string_view script);
nlohmann::json ErrorJson(const Status& status);

}  // namespace orrery::server
