#include "orrery/services/store_survey.h"

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/runtime/scheduler.h"
#include "orrery/runtime/transport.h"

namespace orrery::services {
namespace {

constexpr Duration kResolveTime = 500ms;  // a store responds with what it has found by then

}  // namespace

StatusOr<std::string> HandleResolveChanges(const runtime::Context& context, const ResolveHere& store,
                                           std::string_view bytes) {
  kv::ResolveChangesRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  return wire::Encode(store(context.WithTimeout(kResolveTime), request));
}

std::vector<kv::ResolvedChanges> SurveyStores(const runtime::Context& context, const ResolveHere& store,
                                              const std::vector<NodeId>& others,
                                              const kv::ResolveChangesRequest& request) {
  std::vector<kv::ResolvedChanges> responses(others.size() + 1);
  runtime::TaskGroup calls(context.WithTimeout(2 * kResolveTime), "resolve changes");
  for (size_t i = 0; i < others.size(); ++i) {
    calls.Spawn({}, [&, i](const runtime::Context& call) {
      const Status status = runtime::CallMessage(call.runtime().transport(), call, others[i],
                                                 runtime::Method::kResolveChanges, request, responses[i]);
      if (!status.ok()) responses[i] = {};
      return OkStatus();
    });
  }
  responses.back() = store(context.WithTimeout(kResolveTime), request);
  IgnoreError(calls.Join(), "the tasks handle their own errors");
  return responses;
}

}  // namespace orrery::services
