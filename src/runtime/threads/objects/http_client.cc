#include "runtime/threads/objects/http_client.h"

#include <algorithm>
#include <array>
#include <utility>

#include "orrery/base/assert.h"
#include "orrery/runtime/kernel_wait.h"
#include "orrery/runtime/runtime.h"
#include "runtime/threads/objects/late_curl.h"

namespace orrery::runtime {
namespace {

constexpr size_t kIdleConnectionsMax = 16;
constexpr long kConnectSeconds = 10;
constexpr long kSilentSecondsMax = 60;  // of a server that neither takes nor sends a byte
constexpr Duration kPollMax = 1s;

struct HeaderList {
  HeaderList() = default;
  ~HeaderList() { curl_slist_free_all(first); }
  HeaderList(const HeaderList&) = delete;
  HeaderList& operator=(const HeaderList&) = delete;
  void Add(const std::string& header) {
    curl_slist* const longer = curl_slist_append(first, header.c_str());
    ORRERY_ASSERT(longer != nullptr, "there is memory for a header");
    first = longer;
  }
  curl_slist* first = nullptr;
};

struct AnswerBuffer {
  std::string bytes;
  size_t bytes_max = 0;
  bool is_too_long = false;
  int sends = 0;  // of the request
};

int CountSend(void* buffer, char* /*peer*/, char* /*local*/, int /*peer_port*/, int /*local_port*/) {
  ++static_cast<AnswerBuffer*>(buffer)->sends;
  return CURL_PREREQFUNC_OK;
}

size_t TakeAnswer(const char* data, size_t /*one*/, size_t count, void* buffer) {
  auto& answer = *static_cast<AnswerBuffer*>(buffer);
  answer.is_too_long = answer.bytes.size() + count > answer.bytes_max;
  if (answer.is_too_long) return 0;  // ends the transfer
  answer.bytes.append(data, count);
  return count;
}

Status TransferError(CURLcode code, const char* details) {
  const std::string why = *details != '\0' ? details : curl_easy_strerror(code);
  switch (code) {
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_SSL_ISSUER_ERROR:
      return FailedPreconditionError(why).WithHint(
          "To trust a private CA, set AWS_CA_BUNDLE to its certificate file in the environment of every node.");
    case CURLE_OUT_OF_MEMORY: return ResourceExhaustedError(why);
    case CURLE_URL_MALFORMAT:
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_BAD_FUNCTION_ARGUMENT: return InternalError(why);
    default: return UnavailableError(why);
  }
}

}  // namespace

// One request at a time. What is connected stays so between them.
class HttpClient::Connection {
 public:
  explicit Connection(const HttpSettings& settings)
      : settings_(settings), transfers_(curl_multi_init()), transfer_(curl_easy_init()) {
    ORRERY_ASSERT(transfers_ != nullptr && transfer_ != nullptr, "there is memory for a connection");
  }
  ~Connection() {
    curl_easy_cleanup(transfer_);
    curl_multi_cleanup(transfers_);
  }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  StatusOr<HttpAnswer> Call(const Context& context, const HttpRequest& request) {
    HeaderList headers;
    for (const std::string& header : request.headers) headers.Add(header);
    // Above 1 MiB, libcurl would wait a second for "100 Continue", which many webhook receivers never send.
    if (request.method == "POST") headers.Add("Expect:");
    AnswerBuffer answer{.bytes_max = request.answer_bytes_max};
    std::array<char, CURL_ERROR_SIZE> details{};
    if (const CURLcode code = Prepare(request, headers, answer, details.data()); code != CURLE_OK)
      return InvalidArgumentError(std::string("the request cannot be sent: ") + curl_easy_strerror(code));

    curl_multi_add_handle(transfers_, transfer_);
    const auto done = Transfer(context);
    curl_multi_remove_handle(transfers_, transfer_);
    if (answer.is_too_long) {
      return ResourceExhaustedError("the response has more than " + std::to_string(answer.bytes_max) + " bytes");
    }
    if (!done.ok()) return done.status();
    if (*done != CURLE_OK) return TransferError(*done, details.data());
    long status = 0;
    curl_easy_getinfo(transfer_, CURLINFO_RESPONSE_CODE, &status);
    curl_header* tag = nullptr;
    const bool has_tag = curl_easy_header(transfer_, "ETag", 0, CURLH_HEADER, -1, &tag) == CURLHE_OK;
    HttpAnswer whole{.status = status, .tag = has_tag ? tag->value : "", .body = std::move(answer.bytes)};
    curl_header* marker = nullptr;
    whole.is_hidden = curl_easy_header(transfer_, "x-amz-delete-marker", 0, CURLH_HEADER, -1, &marker) == CURLHE_OK &&
                      std::string_view(marker->value) == "true";
    curl_easy_getinfo(transfer_, CURLINFO_RETRY_AFTER, &whole.retry_after_s);
    whole.was_resent = answer.sends > 1;
    return whole;
  }

 private:
  // Returns the first failure. libcurl refuses a text of more than 8,000,000 bytes, for example.
  CURLcode Prepare(const HttpRequest& request, const HeaderList& headers, AnswerBuffer& answer, char* details) {
    curl_easy_reset(transfer_);  // connections stay
    CURLcode code = CURLE_OK;
    const auto set = [&](CURLoption option, auto value) {
      if (code == CURLE_OK) code = curl_easy_setopt(transfer_, option, value);
    };
    set(CURLOPT_URL, request.url.c_str());
    set(CURLOPT_PATH_AS_IS, 1L);  // it is signed as it is
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    const std::string& proxy = request.url.starts_with("https://") ? settings_.https_proxy : settings_.http_proxy;
    set(CURLOPT_PROXY, request.bypasses_proxy || settings_.no_proxy == "*" ? "" : proxy.c_str());
    set(CURLOPT_NOPROXY, ("localhost,127.0.0.0/8,::1," + settings_.no_proxy).c_str());  // libcurl copies it
    if (!settings_.ca_file.empty()) set(CURLOPT_CAINFO, settings_.ca_file.c_str());
    set(CURLOPT_HTTP_VERSION, long(CURL_HTTP_VERSION_1_1));
    set(CURLOPT_USERAGENT, "OrreryDB");
    set(CURLOPT_HTTPHEADER, headers.first);
    if (request.method == "PUT" || request.method == "POST") {
      set(CURLOPT_POSTFIELDSIZE_LARGE, curl_off_t(request.body.size()));
      set(CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
    }
    set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
    set(CURLOPT_LOW_SPEED_LIMIT, 1L);
    set(CURLOPT_LOW_SPEED_TIME, kSilentSecondsMax);
    set(CURLOPT_ERRORBUFFER, details);
    set(CURLOPT_WRITEFUNCTION, &TakeAnswer);
    set(CURLOPT_WRITEDATA, &answer);
    set(CURLOPT_PREREQFUNCTION, &CountSend);
    set(CURLOPT_PREREQDATA, &answer);
    return code;
  }

  // How it ended, or why the context ended it.
  StatusOr<CURLcode> Transfer(const Context& context) {
    const auto wake = context.OnCancel([this] { curl_multi_wakeup(transfers_); });
    const Clock& clock = context.runtime().clock();
    for (;;) {
      int running = 0;
      if (const CURLMcode code = curl_multi_perform(transfers_, &running); code != CURLM_OK) {
        return InternalError(curl_multi_strerror(code));
      }
      int left = 0;
      if (const CURLMsg* const end = curl_multi_info_read(transfers_, &left); end != nullptr) return end->data.result;
      RETURN_IF_ERROR(context.Check());
      const Duration wait = std::min(context.deadline() - clock.MonoNow(), kPollMax);
      const KernelWait sleeps;
      curl_multi_poll(transfers_, nullptr, 0, int(std::max<int64_t>(wait / 1ms, 0)) + 1, nullptr);
    }
  }

  const HttpSettings& settings_;
  CURLM* const transfers_;
  CURL* const transfer_;
};

HttpClient::HttpClient(HttpSettings settings) : settings_(std::move(settings)) {}
HttpClient::~HttpClient() = default;

std::unique_ptr<HttpClient::Connection> HttpClient::Take() {
  {
    const MutexLock lock(mutex_);
    if (!idle_.empty()) {
      auto last = std::move(idle_.back());
      idle_.pop_back();
      return last;
    }
  }
  return std::make_unique<Connection>(settings_);
}

void HttpClient::GiveBack(std::unique_ptr<Connection> connection) {
  const MutexLock lock(mutex_);
  if (idle_.size() < kIdleConnectionsMax) idle_.push_back(std::move(connection));
}

StatusOr<HttpAnswer> HttpClient::Call(const Context& context, const HttpRequest& request) {
  RETURN_IF_ERROR(context.Check());
  if (!curl_easy_init.IsThere()) return FailedPreconditionError("libcurl.so.4 is not installed");
  auto connection = Take();
  auto answer = connection->Call(context, request);
  GiveBack(std::move(connection));
  return answer;
}

}  // namespace orrery::runtime
