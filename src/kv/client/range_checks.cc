#include "orrery/kv/client/range_checks.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "orrery/base/knobs.h"
#include "orrery/runtime/backoff.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/scheduler.h"

namespace orrery::kv {
namespace {

constexpr size_t kCountedTogetherMax = 8;

// `spans` ascend.
std::vector<Span> PartsWithin(const std::vector<Span>& spans, const Span& bounds) {
  std::vector<Span> parts;
  auto span = std::ranges::partition_point(spans, [&](const Span& one) { return one.end <= bounds.start; });
  for (; bounds.start < bounds.end && span != spans.end() && span->start < bounds.end; ++span)
    parts.push_back({std::max(span->start, bounds.start), std::min(span->end, bounds.end)});
  return parts;
}

// The range may have been split since it was listed.
Status CheckCountsIn(const runtime::Context& context, Database& database, const RangeDescriptor& range,
                     const std::vector<Span>& spans) {
  // A database in memory has no store whose entries could be counted.
  if (std::ranges::none_of(range.replicas, [](const auto& replica) { return bool(replica.store); })) return OkStatus();
  for (std::vector<Span> rest = PartsWithin(spans, {range.start, range.end}); !rest.empty();) {
    const StatusOr<RangeCheckResponse> checked = CheckRange(context, database, range, {.spans = rest});
    if (checked.status().code() == Code::kUnimplemented) return OkStatus();  // copies go on during an upgrade
    RETURN_IF_ERROR(checked.status());
    if (!checked->fault.empty()) {
      return Status(Code::kDataLoss, "XX001", checked->fault)
          .WithHint(
              "No sound replica is available. Start the nodes that are down, restore a backup into a new cluster, "
              "or accept the loss with dbserver recover.");
    }
    rest = PartsWithin(spans, {checked->end, range.end});
  }
  return OkStatus();
}

}  // namespace

StatusOr<RangeCheckResponse> CheckRange(const runtime::Context& context, Database& database, RangeDescriptor known,
                                        RangeCheckRequest request) {
  runtime::Runtime& runtime = context.runtime();
  const std::string key = request.spans.at(0).start;
  runtime::Backoff backoff({.first = 2ms, .max = 250ms});
  // A silent node and a large range look alike, so the timeout grows.
  Duration timeout = request.kind == RangeCheckRequest::Kind::kCounts ? 4s : 60s;
  MonoTime give_up = runtime.clock().MonoNow() + KnobTime("client.range_check_timeout");
  NodeId suggested;
  for (size_t turn = 0;;) {
    const NodeId node = suggested ? suggested : known.replicas.at(turn++ % known.replicas.size()).node;
    request.range = known.range;
    RangeCheckResponse response;
    const Status status = runtime::CallMessage(runtime.transport(), context.WithTimeout(timeout), node,
                                               runtime::Method::kRangeCheck, request, response);
    if (status.ok() && !response.end.empty()) return response;
    if (status.code() == Code::kUnimplemented) return status;
    RETURN_IF_ERROR(context.Check());
    if (status.code() == Code::kDeadlineExceeded && timeout < 5min)
      give_up = give_up + std::exchange(timeout, 2 * timeout);
    if (runtime.clock().MonoNow() > give_up) {
      return Status(Code::kUnavailable, "57P03", "range " + ToString(known.range) + " cannot be checked at present")
          .WithDetail(status.ok() ? "It has no leaseholder." : std::string(status.message()));
    }
    suggested = suggested ? NodeId() : response.leader;
    if (suggested) continue;
    RETURN_IF_ERROR(runtime.scheduler().SleepFor(context, backoff.PauseAfter(status)));
    ASSIGN_OR_RETURN(std::vector<RangeDescriptor> listed, database.ListRanges(context, {key, key + '\0'}));
    if (!listed.empty()) known = std::move(listed.front());
  }
}

Status CheckCounts(const runtime::Context& context, Database& database, std::vector<Span> spans) {
  if (spans.empty()) return OkStatus();
  std::ranges::sort(spans, {}, &Span::start);
  ASSIGN_OR_RETURN(const std::vector<RangeDescriptor> ranges,
                   database.ListRanges(context, {spans.front().start, spans.back().end}));
  std::atomic<size_t> next{0};
  const auto check = [&](const runtime::Context& task) -> Status {
    for (size_t i = next++; i < ranges.size(); i = next++)
      RETURN_IF_ERROR(CheckCountsIn(task, database, ranges[i], spans));
    return OkStatus();
  };
  runtime::TaskGroup group(context, "counts");
  for (size_t i = 0; i < std::min(ranges.size(), kCountedTogetherMax); ++i) group.Spawn({.name = "counts"}, check);
  return group.Join();
}

}  // namespace orrery::kv
