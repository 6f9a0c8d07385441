// Reads that replicas other than the leaseholder may serve (docs/design/zones.md).
#include <algorithm>

#include "kv/client/dist_sender_internal.h"
#include "kv/client/routing.h"
#include "orrery/kv/client/dist_sender.h"

namespace orrery::kv {

std::optional<BatchResponse> DistSender::ReadFromNearest(const runtime::Context& context, BatchRequest& request,
                                                         const RangeLocation& location) {
  if (auto response = ReadStanding(context, request, location)) return response;
  if (request.header.read_from == ReadFrom::kLeaseholder) return std::nullopt;
  if (version_ && !version_->IsActive(Feature::kZones)) {
    if (request.header.read_from == ReadFrom::kNearest) return std::nullopt;
    return ErrorResponse({Code::kUnavailable, kNoLeaseholderState, "follower reads need a finalized upgrade"});
  }
  const RangeDescriptor& range = *location.descriptor;
  const auto closeness = [&](NodeId node) {
    return node == options_.node ? INT64_MAX : options_.closeness ? options_.closeness(node) : 0;
  };
  Target target(location, options_.node);
  std::ranges::stable_sort(target.nodes, std::greater(), closeness);
  const ReadFrom wanted = std::exchange(request.header.read_from, ReadFrom::kClosedOnly);
  const bool has_majority = !quorum_silence_ || quorum_silence_(range) <= kSilenceMax;
  std::optional<BatchResponse> result;
  for (const NodeId node : target.nodes) {
    const bool may_fall_back = wanted == ReadFrom::kNearest && has_majority;
    if (may_fall_back && node == location.leaseholder) break;
    BatchResponse response = Ask(LimitAttempt(context, options_, node, request), node, request);
    Learn(response);
    if (!response.error || std::holds_alternative<RangeKeyMismatchError>(response.error->detail)) {
      result = std::move(response);
      break;
    }
    if (may_fall_back && !std::holds_alternative<OtherError>(response.error->detail)) break;
  }
  request.header.read_from = wanted;
  if (result || wanted == ReadFrom::kNearest) return result;
  if (const Status ended = context.Check(); !ended.ok()) return ErrorResponse(ended);
  cache_.Evict(range);
  return ErrorResponse({Code::kUnavailable, kNoLeaseholderState,
                        "this node reaches no majority, and no replica of range " + ToString(range.range) +
                            " that is recent enough for the allowed staleness"});
}

// Meta records are only hints (R1), so any replica's will do while range 1 has no majority.
BatchResponse DistSender::ReadMetaRecords(const runtime::Context& context, BatchRequest& request) {
  const auto first = first_range_ && quorum_silence_ ? first_range_() : std::nullopt;
  if (first && quorum_silence_(*first) > kSilenceMax) {
    BatchRequest stale = request;
    stale.header.read_from = ReadFrom::kClosedOnly;
    if (BatchResponse response = Route(context, stale, Pieces::kOne); !response.error) return response;
  }
  return Route(context, request, Pieces::kOne);
}

}  // namespace orrery::kv
