// AdminFunctions is a node's table of the functions of schema orrery that administer the cluster. The session has
// checked that the caller is a superuser. It is filled before the first call, and thread-safe from then on.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "orrery/base/assert.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"

namespace orrery::services {

class AdminFunctions {
 public:
  // The arguments are a JSON object, and the result is a JSON value (sql/types/administrative_functions.h).
  using Handler = std::function<StatusOr<std::string>(const runtime::Context&, std::string_view arguments)>;

  void Add(const std::string& name, Handler handler) {
    const bool is_new = handlers_.emplace(name, std::move(handler)).second;
    ORRERY_ASSERT(is_new, "an administrative function has one handler");
  }
  // Removes a handler, so that another can extend it.
  Handler Take(const std::string& name) {
    auto entry = handlers_.extract(name);
    ORRERY_ASSERT(!entry.empty(), "an administrative function is added before it is extended");
    return std::move(entry.mapped());
  }
  StatusOr<std::string> Call(const runtime::Context& context, std::string_view name, std::string_view arguments) const {
    const auto found = handlers_.find(name);
    if (found == handlers_.end()) return UnsupportedError("orrery." + std::string(name));
    return found->second(context, arguments);
  }

 private:
  std::map<std::string, Handler, std::less<>> handlers_;
};

}  // namespace orrery::services
