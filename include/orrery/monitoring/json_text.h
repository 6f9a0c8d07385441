// JSON for HTTP responses.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

namespace orrery::monitoring {

// Invalid UTF-8 is replaced; the default would throw.
inline std::string JsonText(const nlohmann::json& json) {
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace orrery::monitoring
