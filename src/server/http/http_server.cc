#include "server/http/http_server.h"

#include "orrery/base/status_or.h"
#include "server/connection_tasks.h"

namespace orrery::server {

Status HttpServer::Start(runtime::TaskGroup& group, std::string_view address) {
  ASSIGN_OR_RETURN(listener_, group.context().runtime().network().Listen(address));
  group.Spawn({.name = "http accept"}, [this](const runtime::Context& context) { return AcceptLoop(context); });
  return OkStatus();
}

void HttpServer::Stop() {
  if (listener_) listener_->Close();
}

Status HttpServer::AcceptLoop(const runtime::Context& context) {
  ConnectionTasks tasks("http");
  for (;;) {
    auto stream = listener_->Accept(context);
    if (!stream.ok()) return OkStatus();  // closed or cancelled: the node stops
    if (tasks.count() >= limits_.connections_max) {
      (*stream)->Close();
      continue;
    }
    tasks.Spawn(context, std::move(*stream),
                [this](const runtime::Context& c, runtime::ByteStream& s) { Serve(c, s); });
  }
}

StatusOr<HttpRequest> HttpServer::ReadRequest(const runtime::Context& context, runtime::ByteStream& stream) {
  constexpr char kTlsFirstByte = 0x16;  // RFC 8446, 5.1
  std::optional<runtime::TlsPeer> tls;
  bool is_first = true;
  const auto read = [&]() -> StatusOr<std::string> {
    char buffer[4096];
    ASSIGN_OR_RETURN(size_t n, stream.Read(context, buffer, sizeof buffer));
    if (std::exchange(is_first, false) && n > 0 && buffer[0] == kTlsFirstByte &&
        context.runtime().network().has_tls()) {
      ASSIGN_OR_RETURN(tls, stream.StartTls(context, std::string_view(buffer, n)));
      ASSIGN_OR_RETURN(n, stream.Read(context, buffer, sizeof buffer));
    }
    if (!tls && !limits_.plaintext_too) return InvalidArgumentError("this port speaks HTTPS");
    return std::string(buffer, n);
  };
  ASSIGN_OR_RETURN(HttpRequest request, ParseHttpRequest(read));
  request.peer = stream.peer();
  request.tls = std::move(tls);
  return request;
}

void HttpServer::Serve(const runtime::Context& context, runtime::ByteStream& stream) {
  const StatusOr<HttpRequest> request = ReadRequest(context.WithTimeout(limits_.request_timeout), stream);
  const HttpResponse response = request.ok() ? Answer(context, *request) : RefusalOfRequest(request.status());
  const bool with_body = !request.ok() || request->method != "HEAD";
  // A client that left misses its answer.
  (void)stream.Write(context.WithTimeout(limits_.request_timeout), FormatHttpResponse(response, with_body));
  stream.Close();
}

HttpResponse HttpServer::Answer(const runtime::Context& context, const HttpRequest& request) {
  const auto route = routes_.find(request.path);
  if (route != routes_.end() && route->second.is_post) {
    if (request.method == "POST") return route->second.handler(context, request);
    return {405, "text/plain; charset=utf-8", "only POST is served here\n"};
  }
  if (request.method != "GET" && request.method != "HEAD") {
    return {405, "text/plain; charset=utf-8", "only GET and HEAD are served here\n"};
  }
  if (route != routes_.end()) return route->second.handler(context.WithTimeout(limits_.request_timeout), request);
  std::string body = "no such page: " + request.path + "\nThere are:\n";
  for (const auto& [path, other] : routes_) {
    if (!other.is_post && !path.starts_with("/assets/")) body += "  " + path + "\n";
  }
  return {404, "text/plain; charset=utf-8", std::move(body), {{"X-Content-Type-Options", "nosniff"}}};
}

}  // namespace orrery::server
