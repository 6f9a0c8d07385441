// The changes of all ranges of a store in one response (docs/design/changes.md).
#include <algorithm>
#include <span>

#include "kv/store/store_impl.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/export.h"
#include "orrery/storage/mvcc.h"

namespace orrery::kv {

namespace {

// Ranges that are looked at together: their leaders speak to the followers in common messages. A cycle of the driver
// spends about a millisecond on so many.
constexpr size_t kAtOnce = 500;

// The parts of the request's spans that lie in the range.
std::vector<Span> WantedIn(const RangeDescriptor& range, const ResolveChangesRequest& request) {
  if (request.spans.empty()) return {{range.start, range.end}};
  std::vector<Span> parts;
  auto span = std::ranges::upper_bound(request.spans, range.start, {}, &Span::end);
  for (; span != request.spans.end() && span->start < range.end; ++span)
    parts.push_back({std::max(span->start, range.start), std::min(span->end, range.end)});
  return parts;
}

// Resolves the spans of ranges that are awake, by exports.
class LocalExports {
 public:
  LocalExports(const runtime::Context& context, ReplicaHost& host, const ResolveChangesRequest& request,
               ResolvedChanges& out)
      : context_(context), host_(host), request_(request), out_(out) {}

  void Add(std::span<const ReplicaPtr> replicas) {
    // A range that is awake already is not held, because frequent readers would keep it from ever becoming quiet.
    std::vector<std::shared_ptr<const void>> woken;
    for (const ReplicaPtr& replica : replicas) {
      if (replica->rest().quiet) woken.push_back(replica->KeepAwake());
      replica->at_rest().RequestPromise(context_, request_.to);
    }
    for (const ReplicaPtr& replica : replicas) {
      const auto range = replica->descriptor();
      if (!range || !context_.Check().ok()) continue;
      for (const Span& span : WantedIn(*range, request_)) AddSpan(*replica, *range, span);
    }
  }

 private:
  void AddSpan(Replica& replica, const RangeDescriptor& range, const Span& span) {
    BatchRequest batch;
    batch.header.range = range.range;
    batch.header.generation = range.generation;
    batch.header.ts = request_.to;
    batch.header.max_bytes = bytes_ < request_.bytes_max ? request_.bytes_max - bytes_ : 1;
    batch.header.lock_timeout_ns = 1;
    batch.requests.emplace_back(ExportRequest{span, request_.from, ExportedVersions::kAll});
    BatchResponse response = replica.Send(context_, batch);
    const bool is_blocked = response.error && std::holds_alternative<LockConflictError>(response.error->detail);
    if (is_blocked && host_.limits().planted == PlantedBug::kResolvesEarly) out_.unchanged.push_back(span);
    auto* const answer = response.error ? nullptr : std::get_if<ExportResponse>(response.responses.data());
    if (answer == nullptr) return;
    const Span read{span.start, answer->resume ? answer->resume->start : span.end};
    if (answer->versions.empty()) return out_.unchanged.push_back(read);
    if (bytes_ >= request_.bytes_max || (request_.wants_former != 0 && !AddFormer(answer->versions).ok())) return;
    // The former versions were read without latches, so they must still have been the range's.
    const auto now = replica.descriptor();
    if (!replica.OwnsLease() || !now || now->generation != range.generation) return;
    if (replica.applied_state().gc_threshold > request_.from) return;
    bytes_ += answer->versions.bytes();
    out_.changed.push_back({read, std::move(answer->versions)});
  }

  Status AddFormer(KvBlock& versions) const {
    KvBlock all;
    auto version = versions.Begin();
    for (bool has_more = version.Next(); has_more;) {
      const std::string_view key = version.key();
      for (; has_more && version.key() == key; has_more = version.Next()) all.Append(key, version.value());
      ASSIGN_OR_RETURN(const auto former, storage::MvccGet(host_.engine(), key, request_.from));
      std::string encoded;
      AppendExportedVersion(encoded,
                            {request_.from, former ? std::optional<std::string_view>(former->value) : std::nullopt});
      all.Append(key, encoded);
      if (all.bytes() > 4 * request_.bytes_max) return ResourceExhaustedError("the former versions are large");
    }
    versions = std::move(all);
    return OkStatus();
  }

  const runtime::Context& context_;
  ReplicaHost& host_;
  const ResolveChangesRequest& request_;
  ResolvedChanges& out_;
  uint64_t bytes_ = 0;
};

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

ResolvedChanges StoreImpl::ResolveChanges(const runtime::Context& context, const ResolveChangesRequest& request) {
  const Timestamp from = request.from, to = request.to;
  std::vector<ReplicaPtr> candidates, to_export;
  for (ReplicaPtr& replica : replicas_.All()) {
    const auto range = replica->descriptor();
    if (!range || !replica->OwnsLease() || WantedIn(*range, request).empty()) continue;
    const AppliedStateRecord state = replica->applied_state();
    if (state.write_ts_max <= from && !state.MayHaveLocks()) candidates.push_back(std::move(replica));
    else if (request.bytes_max > 0) to_export.push_back(std::move(replica));
  }
  ResolvedChanges resolved;
  LocalExports exports(context, *this, request, resolved);
  for (size_t first = 0; first < candidates.size() && context.Check().ok(); first += kAtOnce) {
    const auto begin = candidates.begin() + ptrdiff_t(first);
    std::vector<ReplicaPtr> portion(begin, begin + ptrdiff_t(std::min(candidates.size() - first, kAtOnce)));
    const runtime::Context brief = context.WithTimeout(KnobTime("store.quiesced_response_timeout"));
    std::vector<LedAtRest> at_rest = rest_survey_.EndWrites(
        brief, portion,
        [from, to](Replica& replica, CycleOutput& out) { return replica.at_rest().EndWrites(from, to, out); });
    rest_survey_.KeepConfirmed(brief, to, at_rest);
    std::set<RangeId> named;
    for (const LedAtRest& led : at_rest) {
      resolved.unchanged.push_back({led.range->start, led.range->end});
      named.insert(led.range->range);
    }
    std::erase_if(portion, [&](const ReplicaPtr& replica) { return named.contains(replica->range()); });
    to_export.insert(to_export.end(), portion.begin(), portion.end());
  }
  for (size_t first = 0; first < to_export.size() && context.Check().ok(); first += kAtOnce)
    exports.Add(std::span(to_export).subspan(first, std::min(to_export.size() - first, kAtOnce)));
  resolved.unchanged = Joined(std::move(resolved.unchanged));
  return resolved;
}

}  // namespace orrery::kv
