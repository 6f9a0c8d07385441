// HttpClient: requests over HTTP/1.1, with connections that are used again. It follows no redirection, and
// uses only the proxies of its settings. Thread-safe.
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

// An empty field is not configured.
struct HttpSettings {
  std::string http_proxy;
  std::string https_proxy;
  std::string no_proxy;  // hosts, domains and networks, separated by commas, or "*"; loopback is always exempt
  std::string ca_file;   // trusted in addition to the system's certificate directory
};

struct HttpRequest {
  std::string method;
  std::string url;                   // escaped
  std::vector<std::string> headers;  // "name: value", with the host
  std::string_view body;             // sent for PUT and POST
  size_t answer_bytes_max = 0;       // more is ResourceExhausted
  bool bypasses_proxy = false;
};

struct HttpAnswer {
  int64_t status = 0;
  std::string tag;  // the header ETag
  std::string body;
  bool is_hidden = false;     // the header x-amz-delete-marker: the object is gone, and its versions are not
  int64_t retry_after_s = 0;  // the header Retry-After
  bool was_resent = false;    // libcurl repeats a request if a reused connection closes without a response
};

class HttpClient {
 public:
  explicit HttpClient(HttpSettings settings = {});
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

  const HttpSettings settings_;
  Mutex mutex_{"http client"};
  std::vector<std::unique_ptr<Connection>> idle_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::runtime
