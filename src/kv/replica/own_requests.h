// The requests that a replica or a store sends itself, such as pushes and reads of meta records.
#pragma once

#include "kv/replica/host.h"

namespace orrery::kv {

inline BatchHeader OwnHeader(ReplicaHost& host) { return {.now = host.clock().Peek(), .gateway = host.node()}; }
inline Status ErrorIn(const BatchResponse& response) { return response.error ? ToStatus(*response.error) : OkStatus(); }

// Sends a batch of one request, and returns the response to that request.
template <class Result>
StatusOr<Result> SendOne(const runtime::Context& context, Sender& sender, const BatchHeader& header,
                         const Request& request) {
  BatchResponse response = sender.Send(context, {header, {request}});
  RETURN_IF_ERROR(ErrorIn(response));
  auto* const result = response.responses.empty() ? nullptr : std::get_if<Result>(response.responses.data());
  if (result == nullptr) return InternalError("the response does not match its request");
  return std::move(*result);
}

// Repeats the request until its whole span is resolved.
inline Status ResolveWholeSpan(const runtime::Context& context, ReplicaHost& host, ResolveIntentRequest request) {
  for (;;) {
    const BatchResponse response = host.sender().Send(context, {OwnHeader(host), {request}});
    RETURN_IF_ERROR(ErrorIn(response));
    const auto* result =
        response.responses.empty() ? nullptr : std::get_if<ResolveIntentResponse>(response.responses.data());
    if (result == nullptr || !result->resume) return OkStatus();
    request.span = *result->resume;
  }
}

}  // namespace orrery::kv
