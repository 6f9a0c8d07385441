// DumpJson is the only way in which a document of nlohmann::json becomes text. By default that library throws if a
// string is not UTF-8, as a path or the message of another server may be. Most tasks would end the node with that.
#pragma once

#include <string>

namespace orrery {

// Invalid bytes become U+FFFD. A negative `indent` gives one line.
template <class Json>
std::string DumpJson(const Json& json, int indent = -1) {
  return json.dump(indent, ' ', false, Json::error_handler_t::replace);
}

}  // namespace orrery
