// HttpServer serves one HTTP/1.x request per connection by calling the handler of its path. Malformed requests get 4xx,
// and no client can hold a task longer than the time limits. Thread-safe after Start.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/base/status.h"
#include "orrery/runtime/runtime.h"
#include "server/http/http_messages.h"

namespace orrery::server {

struct HttpLimits {
  size_t connections_max = 64;
  Duration request_timeout = 10s;  // for each of reading, a GET handler, and writing
  bool plaintext_too = true;       // false: TLS only
};

using HttpHandler = std::function<HttpResponse(const runtime::Context&, const HttpRequest&)>;

class HttpServer {
 public:
  explicit HttpServer(HttpLimits limits) : limits_(limits) {}
  // Before Start. Handle is for GET and HEAD. A POST handler sets its own time limit.
  void Handle(std::string_view path, HttpHandler handler) { routes_[std::string(path)] = {std::move(handler), false}; }
  void HandlePost(std::string_view path, HttpHandler handler) {
    routes_[std::string(path)] = {std::move(handler), true};
  }
  // Listens and serves on tasks of `group`, until its context ends.
  Status Start(runtime::TaskGroup& group, std::string_view address);
  std::string address() const { return listener_->address(); }
  void Stop();

 private:
  struct Route {
    HttpHandler handler;
    bool is_post = false;
  };

  Status AcceptLoop(const runtime::Context& context);
  void Serve(const runtime::Context& context, runtime::ByteStream& stream);
  // By TLS if the client begins so.
  StatusOr<HttpRequest> ReadRequest(const runtime::Context& context, runtime::ByteStream& stream);
  HttpResponse Answer(const runtime::Context& context, const HttpRequest& request);

  const HttpLimits limits_;
  std::map<std::string, Route, std::less<>> routes_;
  std::unique_ptr<runtime::Listener> listener_;
};

}  // namespace orrery::server
