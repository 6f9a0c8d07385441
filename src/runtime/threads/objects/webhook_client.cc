#include "orrery/runtime/webhook_client.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_replace.h"
#include "orrery/runtime/backoff.h"
#include "orrery/runtime/runtime.h"
#include "runtime/threads/objects/http_client.h"
#include "runtime/threads/objects/s3_credential_choice.h"

namespace orrery::runtime {

Status WebhookClient::operator()(const Context& context, const std::string& url, std::vector<std::string> headers,
                                 std::string_view body) const {
  HttpClient client(FindHttpSettings({environment}, context.runtime().file_system()));
  const auto response = client.Call(context, {"POST", url, std::move(headers), body, 1 << 20});
  if (!response.ok())
    return UnavailableError(absl::StrReplaceAll(std::string(response.status().message()), {{url, "the webhook"}}));
  if (response->status < 300) return OkStatus();
  const bool may_pass = response->status >= 500 || response->status == 408 || response->status == 429;
  if (response->status == 412) return {Code::kInvalidArgument, precondition_sqlstate, "HTTP status 412"};
  return Status(may_pass ? Code::kUnavailable : Code::kInvalidArgument,
                "HTTP status " + std::to_string(response->status))
      .WithPayload(std::make_shared<RetryAfter>(std::clamp<int64_t>(response->retry_after_s, 0, 86'400) * 1s));
}

}  // namespace orrery::runtime
