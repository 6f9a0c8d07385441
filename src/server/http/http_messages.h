// HTTP/1.x requests and responses, parsed by Boost.Beast. No I/O.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/runtime/tls.h"

namespace orrery::server {

struct HttpRequest {
  std::string method;
  std::string path;
  std::string query;                           // after the question mark, not decoded
  std::map<std::string, std::string> headers;  // by name in lower case; repeated ones are joined with commas
  std::string body;
  // Of the connection.
  std::string peer;
  std::optional<runtime::TlsPeer> tls;
};
// Empty if it is absent.
std::string HeaderOf(const HttpRequest& request, const std::string& name);

struct HttpResponse {
  int status = 200;
  std::string content_type = "application/json";
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers = {};
};

// `read` returns the next bytes, and none at the end. InvalidArgument for a malformed request, and ResourceExhausted
// for more than 16 KiB of headers or 1 MiB of body.
StatusOr<HttpRequest> ParseHttpRequest(const std::function<StatusOr<std::string>()>& read);
// The response to such an error: 400, 413 or 431.
HttpResponse RefusalOfRequest(const Status& error);
std::string FormatHttpResponse(const HttpResponse& response, bool with_body);

}  // namespace orrery::server
