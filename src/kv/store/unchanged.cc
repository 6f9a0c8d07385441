// Ranges at rest, named all at once (docs/design/backup.md, "Ranges at rest"): who archives asks each node, and not
// each range.
#include <algorithm>

#include "kv/replica/at_rest.h"
#include "kv/store/store_impl.h"

namespace orrery::kv {

namespace {

// Ranges that are looked at together: their leaders speak to the followers in common messages. A cycle of the driver
// spends about a millisecond on so many.
constexpr size_t kAtOnce = 500;
// Of members that sleep. Ranges of which no majority has answered are woken.
constexpr Duration kAnswersWithin = 100ms;

// As an export of all of the range says it, under the lease and complete for good.
bool IsUnchanged(Replica& replica, const runtime::Context& context, const RangeDescriptor& range, Timestamp from,
                 Timestamp to) {
  BatchRequest request;
  request.header.range = range.range;
  request.header.generation = range.generation;
  request.header.ts = to;
  request.header.max_bytes = 1;
  request.header.lock_timeout_ns = 1;  // nobody waits here for one transaction
  request.requests.emplace_back(ExportRequest{.span = {range.start, range.end}, .from = from});
  const BatchResponse response = replica.Send(context, request);
  if (response.error || response.responses.size() != 1) return false;
  const auto* const answer = std::get_if<ExportResponse>(response.responses.data());
  return answer && answer->versions.empty() && !answer->resume;
}

std::vector<Span> Joined(std::vector<Span> spans) {
  std::ranges::sort(spans, {}, &Span::start);
  std::vector<Span> out;
  for (Span& span : spans) {
    if (!out.empty() && out.back().end == span.start) out.back().end = std::move(span.end);
    else out.push_back(std::move(span));
  }
  return out;
}

}  // namespace

std::vector<Span> StoreImpl::FindUnchanged(const runtime::Context& context, Timestamp from, Timestamp to) {
  std::vector<ReplicaPtr> candidates;
  for (ReplicaPtr& replica : AllReplicas()) {
    if (!replica->initialised() || !replica->OwnsLease()) continue;
    const AppliedStateRecord state = replica->applied_state();
    if (state.write_ts_max <= from && state.stats.lock_count == 0) candidates.push_back(std::move(replica));
  }
  std::vector<Span> unchanged;
  for (size_t first = 0; first < candidates.size() && context.Check().ok(); first += kAtOnce) {
    const auto begin = candidates.begin() + ptrdiff_t(first);
    std::vector<ReplicaPtr> portion(begin, begin + ptrdiff_t(std::min(candidates.size() - first, kAtOnce)));
    const runtime::Context brief = context.WithTimeout(kAnswersWithin);
    std::vector<LedAtRest> at_rest = rest_survey_.EndWrites(
        brief, portion,
        [from, to](Replica& replica, CycleOutput& out) { return Replica::AtRest(replica).EndWrites(from, to, out); });
    rest_survey_.KeepConfirmed(brief, to, at_rest);
    std::set<RangeId> named;
    for (const LedAtRest& led : at_rest) {
      unchanged.push_back({led.range->start, led.range->end});
      named.insert(led.range->range);
    }
    std::erase_if(portion, [&](const ReplicaPtr& replica) { return named.contains(replica->range()); });
    std::vector<std::shared_ptr<const void>> awake;  // all that are left, before one is waited for
    for (const ReplicaPtr& replica : portion) awake.push_back(replica->KeepAwake());
    for (const ReplicaPtr& replica : portion) {
      if (!context.Check().ok()) break;
      const auto range = replica->descriptor();
      if (range && IsUnchanged(*replica, context, *range, from, to)) unchanged.push_back({range->start, range->end});
    }
  }
  return Joined(std::move(unchanged));
}

}  // namespace orrery::kv
