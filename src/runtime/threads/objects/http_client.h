// HttpClient: requests over HTTP/1.1, with connections that are used again. It speaks to the host of the URL alone: it
// follows no redirection and knows no proxy. Thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/sync.h"

namespace orrery::runtime {

struct HttpRequest {
  std::string method;
  std::string url;                   // escaped
  std::vector<std::string> headers;  // "name: value", with the host
  std::string_view body;             // sent for PUT and POST
  size_t answer_bytes_max = 0;       // more is ResourceExhausted
};

struct HttpAnswer {
  int64_t status = 0;
  std::string tag;  // the header ETag
  std::string body;
  bool is_hidden = false;  // the header x-amz-delete-marker: the object is gone, and its versions are not
};

class HttpClient {
 public:
  HttpClient();
  ~HttpClient();
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;

  // Any status the server answers with. Unavailable: there was no whole answer, and another time there may be one;
  // whether the request arrived is not known. FailedPrecondition: the server's certificate is not to be trusted.
  StatusOr<HttpAnswer> Call(const Context& context, const HttpRequest& request);

 private:
  class Connection;
  std::unique_ptr<Connection> Take();
  void GiveBack(std::unique_ptr<Connection> connection);

  Mutex mutex_{"http client"};
  std::vector<std::unique_ptr<Connection>> idle_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::runtime
