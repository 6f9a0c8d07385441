#include "server/http/http_messages.h"

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <stdexcept>

#include "absl/strings/ascii.h"

namespace orrery::server {
namespace {

constexpr std::string_view kHeadersTooLarge = "the request's headers are too large";

using RequestParser = boost::beast::http::request_parser<boost::beast::http::string_body>;

// Returns the number of bytes consumed. Beast throws if a field has 64 KiB, and its limit on headers omits trailers.
size_t FeedRequestParser(RequestParser& parser, std::string_view bytes, boost::beast::error_code& error) {
  // Beast asserts that it gets at least these bytes when it continues with the last chunk.
  constexpr std::string_view kLastChunk = "0\r\n\r\n";
  if (error == boost::beast::http::error::need_more && parser.is_header_done() && bytes.size() < kLastChunk.size())
    return 0;
  try {
    return parser.put(boost::asio::const_buffer(bytes.data(), bytes.size()), error);
  } catch (const std::length_error&) {
    error = boost::beast::http::error::header_limit;
    return 0;
  }
}

}  // namespace

std::string HeaderOf(const HttpRequest& request, const std::string& name) {
  const auto found = request.headers.find(name);
  return found == request.headers.end() ? "" : found->second;
}

StatusOr<HttpRequest> ParseHttpRequest(const std::function<StatusOr<std::string>()>& read) {
  namespace http = boost::beast::http;
  constexpr uint32_t kHeadBytesMax = 16 << 10, kBodyBytesMax = 1 << 20;
  RequestParser parser;
  parser.header_limit(kHeadBytesMax);
  parser.body_limit(kBodyBytesMax);
  std::string pending;
  size_t received = 0;
  for (boost::beast::error_code error; !parser.is_done();) {
    if (pending.empty() || error == http::error::need_more) {
      ASSIGN_OR_RETURN(const std::string bytes, read());
      if (bytes.empty()) return InvalidArgumentError("connection closed before the end of the request");
      pending += bytes;
      received += bytes.size();
    }
    pending.erase(0, FeedRequestParser(parser, pending, error));
    // Beast's own limits do not cover chunk extensions, or headers that arrive piecemeal.
    if (error == http::error::body_limit || received > size_t{2} * kBodyBytesMax)
      return Status(Code::kResourceExhausted, "the request is too large");
    if (error == http::error::header_limit || (!parser.is_header_done() && received > kHeadBytesMax))
      return Status(Code::kResourceExhausted, kHeadersTooLarge);
    if (error && error != http::error::need_more) return InvalidArgumentError("malformed request: " + error.message());
  }
  HttpRequest request;
  const std::string target(parser.get().target());
  if (!target.starts_with('/')) return InvalidArgumentError("malformed request: bad target");
  request.method = std::string(parser.get().method_string());
  request.path = target.substr(0, target.find('?'));
  if (request.path.size() < target.size()) request.query = target.substr(request.path.size() + 1);
  for (const auto& field : parser.get()) {
    std::string& value = request.headers[absl::AsciiStrToLower(std::string(field.name_string()))];
    value += (value.empty() ? "" : ", ") + std::string(field.value());
  }
  request.body = std::move(parser.get().body());
  return request;
}

HttpResponse RefusalOfRequest(const Status& error) {
  const int too_large = error.message() == kHeadersTooLarge ? 431 : 413;
  return {error.code() == Code::kResourceExhausted ? too_large : 400, "text/plain; charset=utf-8",
          std::string(error.message()) + "\n"};
}

std::string FormatHttpResponse(const HttpResponse& response, bool with_body) {
  std::string out = "HTTP/1.1 " + std::to_string(response.status) + " " +
                    std::string(obsolete_reason(boost::beast::http::int_to_status(unsigned(response.status))));
  out += "\r\nContent-Type: " + response.content_type;
  out += "\r\nContent-Length: " + std::to_string(response.body.size());
  for (const auto& [name, value] : response.headers) out += "\r\n" + name + ": " + value;
  out += "\r\nConnection: close\r\n\r\n";
  if (with_body) out += response.body;
  return out;
}

}  // namespace orrery::server
