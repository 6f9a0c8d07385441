#include "orrery/kv/client/dist_sender.h"

#include <algorithm>

#include "kv/client/batch_summary.h"
#include "kv/client/dist_sender_internal.h"
#include "kv/client/lent_rows.h"
#include "kv/client/remote_calls.h"
#include "kv/client/routing.h"
#include "orrery/base/containment.h"
#include "orrery/base/hash.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/index_of_key.h"
#include "orrery/kv/api/overload.h"
#include "orrery/kv/api/residence.h"
#include "orrery/runtime/activity.h"

namespace orrery::kv {
namespace {

template <class Error>
const Error* ErrorOf(const BatchResponse& response) {
  return response.error ? std::get_if<Error>(&response.error->detail) : nullptr;
}

constexpr int kTimeoutFactorMax = 8;

bool IsOverloaded(const BatchResponse& response) {
  const auto* other = ErrorOf<OtherError>(response);
  return other != nullptr && (other->sqlstate == kStillQueuedState || other->sqlstate == "53000");
}

// The request has not reached a replica that would take it; the range has to be looked up again.
bool NeedsNewRoute(const BatchResponse& response) {
  return ErrorOf<RangeKeyMismatchError>(response) || ErrorOf<RangeNotFoundError>(response);
}

const ScanResponse* ScanIn(const BatchResponse& response) {
  return response.error || response.responses.empty() ? nullptr : std::get_if<ScanResponse>(&response.responses[0]);
}

// The ranges that overlap the span, among those whose meta records are in `locator`.
StatusOr<std::vector<RangeDescriptor>> ListLocatedBy(const runtime::Context& context, DistSender& sender,
                                                     ResidenceId locator, const Span& span) {
  std::vector<RangeDescriptor> out;
  BatchRequest request;
  request.requests.emplace_back(ScanRequest{.span = MetaRecordsAfter(locator, span.start)});
  // Each attempt starts over, so that the result is that of one moment.
  constexpr uint64_t kGrowth = 16;
  for (request.header.max_keys = span.end >= kMaxKey ? 0 : kGrowth;;) {
    out.clear();
    const BatchResponse response = sender.Route(context, request, DistSender::Pieces::kOne);
    if (response.error) return ToStatus(*response.error);
    const ScanResponse* const scan = ScanIn(response);
    if (!scan) return DataLossError("malformed answer of the meta range");
    for (auto cursor = scan->rows.Begin(); cursor.Next();) {
      RangeDescriptor descriptor;
      RETURN_IF_ERROR(wire::Decode(cursor.value(), descriptor));
      if (!Span{descriptor.start, descriptor.end}.Overlaps(span)) return out;
      out.push_back(std::move(descriptor));
    }
    if (!scan->resume) return out;
    request.header.max_keys = out.size() < request.header.max_keys ? 0 : request.header.max_keys * kGrowth;
  }
}

}  // namespace

DistSender::DistSender(DistSenderOptions options, HybridClock& clock, NodeSender& remote,
                       std::function<std::optional<RangeDescriptor>()> first_range,
                       std::function<Duration(NodeId)> silence, const ClusterVersion* version,
                       std::function<Duration(const RangeDescriptor&)> quorum_silence)
    : options_(options),
      clock_(clock),
      remote_(remote),
      first_range_(std::move(first_range)),
      silence_(std::move(silence)),
      version_(version),
      quorum_silence_(std::move(quorum_silence)),
      rows_(std::make_unique<LentRows>(Knob<bool>("client.caches_lent_rows") ? options.lent_rows_bytes_max : 0,
                                       options.planted)),
      calls_(std::make_unique<RemoteCalls>()) {}

DistSender::~DistSender() = default;

void DistSender::TellLease(const RangeDescriptor& range, NodeId holder) {
  cache_.SetLeaseholder(range, holder);
  calls_->TellLease(range.range, holder);
}

void DistSender::ReviewCalls() { calls_->Review(silence_); }

BatchResponse DistSender::Send(const runtime::Context& context, const BatchRequest& request) {
  BatchRequest copy = request;
  return Route(context, copy, Pieces::kMany);
}

BatchResponse DistSender::Route(const runtime::Context& context, BatchRequest& request, Pieces pieces) {
  Effort effort;
  if (!version_ || version_->IsActive(Feature::kKeyLocks)) [[likely]] {
    return RouteWithEffort(context, request, pieces, effort);
  }
  ReplaceKeyLocks(request);
  // Leaseholders of an older release wait for a lock as long as the batch may take.
  const Duration patience = Duration(int64_t(request.header.lock_timeout_ns));
  if (patience == Duration(0)) return RouteWithEffort(context, request, pieces, effort);
  BatchResponse response = RouteWithEffort(context.WithTimeout(patience), request, pieces, effort);
  if (response.error && ToStatus(*response.error).code() == Code::kDeadlineExceeded && context.Check().ok()) {
    response.error = KvError{LockConflictError{.locks = {}, .timed_out = 1}, std::nullopt};
  }
  return response;
}

BatchResponse DistSender::RouteWithEffort(const runtime::Context& context, BatchRequest& request, Pieces pieces,
                                          Effort& effort) {
  BatchResponse response = RoutePage(context, request, pieces, effort);
  FinishPages(context, request, response);
  return response;
}

BatchResponse DistSender::RoutePage(const runtime::Context& context, BatchRequest& request, Pieces pieces,
                                    Effort& effort) {
  for (;;) {
    Status error;
    const std::optional<RangeLocation> location = LocateAll(context, request, error);
    if (!error.ok()) {
      // A look-up that has given up was patient enough.
      const bool is_final = error.code() != Code::kUnavailable || error.sqlstate() == kNoLeaseholderState;
      if (is_final) return ErrorResponse(effort.Verdict(error));
      if (Status s = BackOff(context, effort); !s.ok()) return ErrorResponse(effort.Verdict(s));
      continue;
    }
    if (!location) {
      if (pieces == Pieces::kOne) return CommitTogether(context, request);
      // A part may carry other sequence numbers than the whole did: a write that may have happened
      // would not be recognised as a replay.
      if (effort.maybe_executed && std::ranges::any_of(request.requests, WritesRows)) {
        return ErrorResponse(
            Status(Code::kAmbiguous, kSplitUnderWriteState, "a write was under way when its range was split"));
      }
      return RouteInPieces(context, request, effort);
    }
    BatchResponse response = SendToRange(context, request, *location, effort);
    if (!NeedsNewRoute(response)) return response;
    if (Status s = BackOff(context, effort); !s.ok()) return ErrorResponse(effort.Verdict(s));
  }
}

// A commit whose ranges are all led by one other node goes there whole, without a range in its header: it finds them.
BatchResponse DistSender::CommitTogether(const runtime::Context& context, BatchRequest& request) {
  BatchResponse refused;
  refused.error = KvError{RangeKeyMismatchError{}, std::nullopt};
  // Each part on a global table lands in the future, so the parts would never agree on a timestamp.
  if (request.header.writes_global_tables) return refused;
  request.header.gateway = options_.node;
  const NodeId leader = LeaseholderOfAll(request);
  const bool is_on = options_.joint_entries && (!version_ || version_->IsActive(Feature::kJointEntries));
  if (is_on && local_) local_->NoteCommit(request);
  const runtime::ScopedSpan span(context, "commit", [] { return "several ranges, attempted in one phase"; });
  const bool goes_there = is_on && leader && leader != options_.node;
  if (!goes_there) return local_ ? local_->CommitTogether(context, request) : refused;
  request.header.range = RangeId();
  request.header.generation = RangeGeneration();
  request.header.may_borrow = 0;
  BatchResponse response = Ask(LimitAttempt(context, options_, leader, request), leader, request);
  Learn(response);
  const auto* other = ErrorOf<OtherError>(response);
  const bool not_there = ErrorOf<RangeNotFoundError>(response) || (other && Code(other->code) == Code::kUnavailable);
  return not_there ? refused : response;
}

// As the cache knows it; none if several nodes are, or it is not known.
NodeId DistSender::LeaseholderOfAll(const BatchRequest& request) {
  if (request.requests.size() < 2 || !std::holds_alternative<EndTxnRequest>(request.requests.back())) return NodeId();
  if (std::get<EndTxnRequest>(request.requests.back()).resolves) return NodeId();
  NodeId holder;
  for (const Request& r : request.requests) {
    const KeySpan span = KeySpanOf(r, request.header);
    const auto location = span.is_point() ? cache_.Find(span.start) : std::nullopt;
    if (!location || !location->leaseholder || (holder && holder != location->leaseholder)) return NodeId();
    holder = location->leaseholder;
  }
  return holder;
}

std::optional<RangeLocation> DistSender::LocateAll(const runtime::Context& context, const BatchRequest& request,
                                                   Status& error) {
  if (request.requests.empty()) {
    error = InvalidArgumentError("a batch has requests");
    return std::nullopt;
  }
  const KeySpan first = KeySpanOf(request.requests.front(), request.header);
  if (first.start.empty() && first.end.empty() && request.header.range) {  // addressed by range, not by key
    auto location = cache_.FindById(request.header.range);
    if (!location) error = UnavailableError("range " + ToString(request.header.range) + " is not known here");
    return location;
  }
  auto location = Locate(context, first.start);
  if (!location.ok()) {
    error = location.status();
    return std::nullopt;
  }
  for (const Request& r : request.requests) {
    if (!Contains(*location->descriptor, KeySpanOf(r, request.header))) return std::nullopt;
  }
  return std::move(*location);
}

StatusOr<RangeLocation> DistSender::Locate(const runtime::Context& context, std::string_view key) {
  if (auto hit = cache_.Find(key)) return std::move(*hit);
  if (key < kTableDataStart) {
    const auto first = first_range_ ? first_range_() : std::nullopt;
    if (!first) return UnavailableError("the first range is not known yet");
    cache_.Insert(*first);
    if (auto hit = cache_.Find(key)) return std::move(*hit);
    return UnavailableError("the first range does not hold key " + Printable(key));
  }
  if (key >= kMaxKey) return InvalidArgumentError("key " + Printable(key) + " lies above the key space");
  const runtime::ScopedSpan span(context, "range lookup", [] { return "not in the range cache"; });
  const auto read = [&](ResidenceId locator) {
    BatchRequest look_up;
    look_up.header.max_keys = options_.meta_prefetch;
    // A split under way has locked the records. Asking what became of it would need the place of its transaction
    // record, which is such a look-up again; a range that has split meanwhile tells its new borders itself.
    look_up.header.wait = WaitPolicy::kReadCommitted;
    look_up.requests.emplace_back(ScanRequest{.span = MetaRecordsAfter(locator, key)});
    return ReadMetaRecords(context, look_up);
  };
  const ResidenceId residence = ResidenceOfData(key);
  BatchResponse response = read(residence);
  // Range 1 locates the keys of a residence that does not exist yet.
  if (residence && ScanIn(response) && ScanIn(response)->rows.empty()) response = read(ResidenceId());
  if (response.error) {
    return ToStatus(*response.error)
        .Annotate("looking up the range of key " + Printable(residence ? IndexOfKey(key) : key));
  }
  const ScanResponse* const scan = ScanIn(response);
  if (!scan) return DataLossError("malformed answer of the meta range");
  std::optional<RangeDescriptor> found, above;
  for (auto cursor = scan->rows.Begin(); cursor.Next();) {
    RangeDescriptor descriptor;
    RETURN_IF_ERROR(wire::Decode(cursor.value(), descriptor));
    cache_.Insert(descriptor);
    if (!found && !above && descriptor.start > key) above = descriptor;
    if (!found && descriptor.ContainsKey(key)) found = std::move(descriptor);
  }
  if (auto hit = cache_.Find(key)) return std::move(*hit);
  // The meta record is older than what some range told of its split. Taken whole it would claim keys of ranges that
  // are known better, and a batch would be cut into the same pieces for ever (seed 1 of the simulated bank).
  if (found) {
    return RangeLocation{std::make_shared<const RangeDescriptor>(cache_.Remainder(*found, key)), NodeId()};
  }
  // Of a split whose record is to be found in its left half, the right half's meta record is unlocked and the left
  // one's is not, so that nobody learns from here where to ask what became of it. The right half's stores hold the
  // left half, too, and say so when asked for the key (seed 5024 of the simulated register).
  if (above) {
    above->end = std::exchange(above->start, std::string(key));
    return RangeLocation{std::make_shared<const RangeDescriptor>(std::move(*above)), NodeId()};
  }
  return UnavailableError("no range holds key " + Printable(key));
}

BatchResponse DistSender::SendToRange(const runtime::Context& context, BatchRequest& request,
                                      const RangeLocation& location, Effort& effort) {
  const RangeDescriptor& range = *location.descriptor;
  request.header.range = range.range;
  request.header.generation = range.generation;
  request.header.gateway = options_.node;
  request.header.may_borrow = uint8_t(Borrower::kNobody);
  if (request.header.read_from != ReadFrom::kLeaseholder || global_spans_.any()) {
    if (auto response = ReadFromNearest(context, request, location)) return std::move(*response);
  }
  Fetch fetch;
  if (local_ && location.leaseholder != options_.node && IsPlainRead(request)) {
    BatchResponse response;
    if (ReadLent(context, request, range, response, fetch)) return response;
  }
  const bool retry_safe = IsRetrySafe(request) || options_.planted == PlantedBug::kCommitsTwice;
  Target target(location, options_.node);
  for (;;) {
    if (Status s = context.Check(); !s.ok()) return ErrorResponse(effort.Verdict(s));
    if (target.nodes.empty()) return ErrorResponse(UnavailableError("range " + ToString(range.range) + " has no replicas"));
    const NodeId node = target.nodes[target.next];
    const runtime::Context attempt = LimitAttempt(context, options_, node, request, effort.timeout_factor);
    BatchResponse response = Ask(attempt, node, request);
    Learn(response);
    if (!response.error) {
      if (location.leaseholder != node) cache_.SetLeaseholder(range, node);
      const bool is_far_read = request.header.may_borrow != uint8_t(Borrower::kNobody) && node != options_.node;
      if (is_far_read) reads_asked_.fetch_add(1, std::memory_order_relaxed);
      return response;
    }
    if (!response.ts.IsZero()) effort.in_vain_since.reset();  // R15: it has waited for a lock, not for a leaseholder
    // T11: a request that was waiting for a lock has already found nothing uncertain.
    if (response.txn && request.header.txn) request.header.txn->uncertainty_limit = response.txn->uncertainty_limit;
    if (ErrorOf<RangeKeyMismatchError>(response)) {
      if (!cache_.Find(range.start) || response.descriptors.empty()) cache_.Evict(range);
      return response;
    }
    // The replica has met another range that nobody leads.
    if (const auto* other = ErrorOf<OtherError>(response); other && other->sqlstate == kNoLeaseholderState) {
      return ErrorResponse(effort.Verdict(ToStatus(*response.error)));
    }
    if (IsOverloaded(response)) {
      if (ErrorOf<OtherError>(response)->sqlstate == kStillQueuedState) continue;
      return ErrorResponse(effort.Verdict(ToStatus(*response.error)));
    }
    if (!NextTarget(response, target, effort, retry_safe)) return response;
    // A call to a silent node ends early. This one waited for a lock or had much to do, so the range is available.
    if (attempt.Check().code() == Code::kDeadlineExceeded && silence_ && silence_(node) <= kSilenceMax) {
      effort.in_vain_since.reset();
      effort.timeout_factor = std::min(2 * effort.timeout_factor, kTimeoutFactorMax);
    }
    if (!HasWrites(request)) effort.maybe_executed = false;  // without effect, however often it was executed
    if (target.next < target.nodes.size()) continue;
    // Everyone was asked in vain.
    if (target.missing > 0) {
      cache_.Evict(range);
      return response.error ? ErrorResponse(ToStatus(KvError{RangeNotFoundError{range.range}, std::nullopt})) : response;
    }
    cache_.SetLeaseholder(range, NodeId());
    // Nobody could be asked: all whom the cache names may have been replaced, and nobody else would ever say so.
    const bool is_doubtful = target.unheard >= target.nodes.size();
    if (is_doubtful) cache_.Evict(range);
    if (Status s = BackOff(context, effort, &range); !s.ok()) return ErrorResponse(effort.Verdict(s));
    if (is_doubtful) return ErrorResponse(ToStatus(KvError{RangeNotFoundError{range.range}, std::nullopt}));
    const auto known = cache_.Find(range.start);
    const bool same = known && known->descriptor->generation == range.generation;
    target = Target({location.descriptor, same ? known->leaseholder : NodeId()}, options_.node);
  }
}

// Moves on to whom to ask next; false if the response is the answer.
bool DistSender::NextTarget(const BatchResponse& response, Target& target, Effort& effort, bool retry_safe) {
  if (const auto* moved = ErrorOf<NotLeaseholderError>(response)) {
    const NodeId hint = moved->lease_holder.node;
    auto it = std::find(target.nodes.begin(), target.nodes.end(), hint);
    if (hint && it == target.nodes.end()) ++target.missing;  // the replicas have changed
    if (hint && it != target.nodes.end() && hint != target.nodes[target.next] && target.redirects < kRedirectsMax) {
      ++target.redirects;
      target.next = size_t(it - target.nodes.begin());
    } else {
      ++target.next;
    }
    return true;
  }
  if (ErrorOf<RangeNotFoundError>(response)) {
    ++target.missing;
    ++target.next;
    return true;
  }
  const auto* other = ErrorOf<OtherError>(response);
  if (!other) return false;
  const Code code = Code(other->code);
  if (code == Code::kUnavailable) {
    ++target.unheard;
    ++target.next;
    return true;
  }
  const bool perhaps = code == Code::kAmbiguous || code == Code::kDeadlineExceeded || code == Code::kCancelled;
  if (!perhaps || !retry_safe) return false;
  effort.maybe_executed = true;
  ++target.next;
  return true;
}

BatchResponse DistSender::Ask(const runtime::Context& context, NodeId node, const BatchRequest& request) {
  if (context.activity() != nullptr) context.activity()->CountRequest();
  const runtime::ScopedSpan span(context, "request",
                                 [&] { return "node " + ToString(node) + ", " + SummarizeBatch(request); });
  if (node == options_.node && local_) return Uncontained([&] { return local_->Send(context, request); });
  if (silence_ && silence_(node) > kSilenceMax) {
    return ErrorResponse(UnavailableError("node " + ToString(node) + " has not been heard of lately"));
  }
  if (options_.is_distant && context.activity() != nullptr && options_.is_distant(node))
    context.activity()->CountDistantRequest();
  const RemoteCalls::Call call(*calls_, context, node, request.header.range,
                               IsRetrySafe(request) ? RemoteCalls::Repeat::kSafe : RemoteCalls::Repeat::kUnsafe);
  const Borrower borrower{request.header.may_borrow};
  const auto state = borrower == Borrower::kRowKeeper ? rows_->LastState(request) : std::nullopt;
  const MonoTime asked_at = context.runtime().clock().MonoNow();
  BatchResponse response = remote_.SendTo(call.context(), node, request);
  if (response.loan && borrower == Borrower::kReplica) {
    local_->AcceptLoan(request.header.range, LentPartOf(request), *response.loan, asked_at);
  } else if (response.loan && borrower == Borrower::kRowKeeper && !response.error) {
    rows_->Learn(request, response, state, asked_at);
  }
  const auto* other = ErrorOf<OtherError>(response);
  const bool perhaps = other && (Code(other->code) == Code::kDeadlineExceeded || Code(other->code) == Code::kCancelled);
  if (perhaps && HasWrites(request)) {
    return ErrorResponse(AmbiguousError("no answer from node " + ToString(node) + ": " + other->message));  // T18
  }
  return response;
}

Status DistSender::BackOff(const runtime::Context& context, Effort& effort, const RangeDescriptor* range) {
  const MonoTime now = context.runtime().clock().MonoNow();
  if (!effort.in_vain_since) effort.in_vain_since = now;
  RETURN_IF_ERROR(WhyNoLeaseholder(effort, range, now));
  effort.backoff = std::clamp(effort.backoff * 2, options_.backoff_min, options_.backoff_max);
  const runtime::ScopedWait wait(context, runtime::WaitEvent::kLease);
  if (!range) return context.runtime().scheduler().SleepFor(context, effort.backoff);
  return calls_->AwaitLease(context, range->range, effort.backoff);
}

// R15. OK as long as it is worth waiting.
Status DistSender::WhyNoLeaseholder(const Effort& effort, const RangeDescriptor* range, MonoTime now) const {
  const Duration in_vain = now - *effort.in_vain_since;
  if (range && quorum_silence_ && in_vain >= options_.give_up_without_majority_after) {
    const Duration silence = quorum_silence_(*range);
    if (silence > options_.without_majority_max) {
      std::string nodes;
      for (const ReplicaDescriptor& r : range->replicas) nodes += (nodes.empty() ? "" : ", ") + ToString(r.node);
      return Status(Code::kUnavailable, kNoLeaseholderState,
                    "range " + ToString(range->range) + " has no majority: most of its replicas (on nodes " + nodes +
                        ") have not been heard of for " + std::to_string(silence / 1s) + " s");
    }
  }
  if (in_vain < options_.give_up_after) return OkStatus();
  return Status(Code::kUnavailable, kNoLeaseholderState, "a range has no leaseholder at present");
}

void DistSender::Learn(const BatchResponse& response) {
  for (const RangeDescriptor& descriptor : response.descriptors) cache_.Insert(descriptor);
  if (const auto* mismatch = ErrorOf<RangeKeyMismatchError>(response)) {
    for (const RangeDescriptor& descriptor : mismatch->descriptors) cache_.Insert(descriptor);
  }
}

StatusOr<std::vector<RangeDescriptor>> DistSender::ListRanges(const runtime::Context& context, const Span& span) {
  // The range before a residence's data locates that data, so the list must include it.
  const ResidenceId first = ResidenceOfData(span.start);
  const Span wider{first ? SpanOfResidence(first).start : span.start, span.is_point() ? span.start + '\0' : span.end};
  ASSIGN_OR_RETURN(std::vector<RangeDescriptor> located, ListLocatedBy(context, *this, ResidenceId(), wider));
  std::vector<RangeDescriptor> out;
  for (size_t i = 0; i < located.size(); ++i) {
    RangeDescriptor& range = located[i];
    const ResidenceId residence = ResidenceOfData(range.end);
    const bool locates = residence && range.end < wider.end &&
                         (i + 1 == located.size() || located[i + 1].start != range.end);
    // The loss of a region must not hide the other ranges, so one range then stands for its whole residence.
    const bool is_lost = locates && quorum_silence_ && quorum_silence_(range) > kSilenceMax;
    if (is_lost) range.end = SpanOfResidence(residence).end;
    if (Span{range.start, range.end}.Overlaps(span)) out.push_back(std::move(range));
    if (!locates || is_lost) continue;
    ASSIGN_OR_RETURN(std::vector<RangeDescriptor> inner, ListLocatedBy(context, *this, residence, span));
    std::ranges::move(inner, std::back_inserter(out));
  }
  return out;
}

}  // namespace orrery::kv
