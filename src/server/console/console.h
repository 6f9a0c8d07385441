// Console serves the web console's files, its login and its SQL endpoint (docs/design/monitoring.md#the-console).
// Thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "server/api/caller_login.h"
#include "server/http/http_server.h"

namespace orrery::server {

// Whether a Host header names this node: by an IP address, as localhost, or by one of `names`, whose ports are ignored.
// Any other name may be one that an attacker has pointed at the node's address.
bool IsOwnHost(const std::string& host, const std::vector<std::string>& names);

// Accepts only an object of strings. Its time and memory are linear in the text, because it runs before any login.
StatusOr<nlohmann::json> ParseConsoleRequest(const std::string& text);

class Console {
 public:
  // Registers the routes.
  Console(HttpServer& http, std::vector<std::string> host_names);

  // SQL requests fail before Open and after Close, which cancels those that are running and waits for them.
  void Open(const runtime::Context& context, CallerLogin& login);
  void Close();

 private:
  struct Login {
    std::string user;
    std::string authorization;  // checked again with each request, so that a changed password or rule takes effect
    MonoTime expires;
  };
  using Action = StatusOr<nlohmann::json> (Console::*)(const runtime::Context&, const HttpRequest&,
                                                       const nlohmann::json&);

  Status CheckCaller(const HttpRequest& request) const;
  StatusOr<nlohmann::json> Run(Action action, const HttpRequest& request);
  StatusOr<nlohmann::json> LogIn(const runtime::Context& context, const HttpRequest& request,
                                 const nlohmann::json& body);
  StatusOr<nlohmann::json> LogOut(const runtime::Context& context, const HttpRequest& request,
                                  const nlohmann::json& body);
  StatusOr<nlohmann::json> Query(const runtime::Context& context, const HttpRequest& request,
                                 const nlohmann::json& body);

  const std::vector<std::string> host_names_;
  CallerLogin* login_ = nullptr;  // set once, before `scope_`
  std::atomic<int> ordinary_queries_ = 0;
  runtime::Mutex mutex_{"console"};
  runtime::CondVar idle_;
  std::optional<runtime::Context::Cancellable> scope_ ABSL_GUARDED_BY(mutex_);
  int running_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<std::string, Login> logins_ ABSL_GUARDED_BY(mutex_);  // by the Authorization header that stands for them
};

}  // namespace orrery::server
