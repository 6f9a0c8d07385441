#include "sql/catalog/sequences/sequence_router.h"

#include <set>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/kv/api/cluster_version.h"
#include "orrery/runtime/method.h"
#include "orrery/runtime/probe.h"

namespace orrery::sql {
namespace {

constexpr Duration kHolderTimeout = 3s;  // of one call, during which the holder may have to wait and write
constexpr Duration kHolderRetryPause = 20ms;

}  // namespace

// A late or repeated request can at most leave a gap.
struct SequenceRouter::Request {
  enum class Kind : uint8_t { kDraw, kReturn, kRead, kRelease };
  static Request For(Kind kind, const Table& table, uint64_t count = 0) {
    return {
        kind, {.count = count, .storage = table.descriptor.storage.value()}, table.name(), table.descriptor.sequence};
  }

  Kind kind = Kind::kDraw;
  SequenceRun run;
  std::string name = {};            // for errors
  SequenceDescriptor options = {};  // they never change for a storage
  template <class V>
  void Visit(V& v) {
    v(1, kind);
    v(2, run);
    v(3, name);
    v(4, options);
  }
};

struct SequenceRouter::Response {
  SequenceCounters::Drawn drawn;
  SequenceState state;
  template <class V>
  void Visit(V& v) {
    v(1, drawn.run);
    v(2, drawn.holder);
    v(3, state.last_value);
    v(4, state.log_cnt);
    v(5, state.is_called);
  }
};

// The callers that share one request. The route's mutex guards it.
struct SequenceRouter::Round {
  runtime::CondVar changed;
  uint64_t wanted = 0;
  bool is_done = false;
  SequenceRun run;
};

struct SequenceRouter::Route {
  explicit Route(NodeId node) : holder(node) {}

  const NodeId holder;
  runtime::Mutex mutex{"sequence_route"};
  bool is_calling ABSL_GUARDED_BY(mutex) = false;
  std::shared_ptr<Round> next ABSL_GUARDED_BY(mutex) = std::make_shared<Round>();
};

void SequenceRouter::Start() {
  runtime_.transport().Serve(runtime::Method::kSequence,
                             [this](const runtime::Context& context, NodeId from, std::string_view bytes) {
                               return Serve(context, from, bytes);
                             });
}

void SequenceRouter::Stop(const runtime::Context& context) {
  is_stopped_ = true;
  counters_.GiveBackAll(context);
}

bool SequenceRouter::IsOrdered(const Table& sequence) const {
  return sequence.descriptor.sequence.cache <= 1 && !sequence.descriptor.temporary &&
         (version_ == nullptr || version_->IsActive(kv::Feature::kOrderedCounters));
}

std::shared_ptr<SequenceRouter::Route> SequenceRouter::FindRoute(DescriptorId storage) {
  const runtime::MutexLock lock(mutex_);
  const auto found = routes_.find(storage.value());
  return found == routes_.end() ? nullptr : found->second;
}

void SequenceRouter::NoteHolder(DescriptorId storage, NodeId holder) {
  const runtime::MutexLock lock(mutex_);
  if (holder == self_) routes_.erase(storage.value());
  else routes_[storage.value()] = std::make_shared<Route>(holder);
}

StatusOr<SequenceRun> SequenceRouter::Next(const runtime::Context& context, const Table& sequence,
                                           const SequenceCounters::Right& right, uint64_t count,
                                           SequenceCounters::Reserving reserving) {
  if (!IsOrdered(sequence)) return counters_.Next(context, sequence, right, count, reserving);
  while (const std::shared_ptr<Route> route = FindRoute(sequence.descriptor.storage)) {
    ASSIGN_OR_RETURN(const SequenceRun run, JoinRound(context, *route, sequence, count));
    if (run.count > 0) return run;
  }
  return Fetch(context, self_, sequence, count);
}

// The result is empty if the caller that sent the request has failed, or has received too few values.
StatusOr<SequenceRun> SequenceRouter::JoinRound(const runtime::Context& context, Route& route, const Table& sequence,
                                                uint64_t count) {
  std::shared_ptr<Round> round;
  uint64_t wanted = 0;
  {
    const runtime::MutexLock lock(route.mutex);
    round = route.next;
    round->wanted += count;
    while (route.is_calling && !round->is_done) {
      const Status waited = round->changed.Wait(context, route.mutex);
      if (waited.ok()) continue;
      round->wanted -= count;
      round->changed.NotifyOne();  // this caller may have been woken to send the request
      return waited;
    }
    if (round->is_done) return round->run.Cut(count);
    route.is_calling = true;
    route.next = std::make_shared<Round>();
    wanted = round->wanted;
  }
  if (wanted > count) ORRERY_PROBE(runtime_, "sequence: callers share a request");
  const std::shared_ptr<Route> current = FindRoute(sequence.descriptor.storage);  // the last round may have changed it
  const StatusOr<SequenceRun> fetched = Fetch(context, current ? current->holder : self_, sequence, wanted);
  const runtime::MutexLock lock(route.mutex);
  route.is_calling = false;
  round->is_done = true;
  round->changed.NotifyAll();
  route.next->changed.NotifyOne();
  RETURN_IF_ERROR(fetched.status());
  round->run = *fetched;
  return round->run.Cut(count);
}

StatusOr<SequenceRun> SequenceRouter::Fetch(const runtime::Context& context, NodeId presumed, const Table& sequence,
                                            uint64_t count) {
  SequenceCounters::Demand demand{.count = count, .gateway = self_};
  SequenceCounters::Drawn drawn{.run = {}, .holder = presumed};
  while (drawn.run.count == 0) {
    if (!drawn.holder || drawn.holder == self_) {
      ASSIGN_OR_RETURN(drawn, counters_.NextAsHolder(context, sequence, demand));
      continue;
    }
    const StatusOr<Response> response =
        Call(context, drawn.holder, Request::For(Request::Kind::kDraw, sequence, count));
    if (response.ok()) {
      drawn = response->drawn;
      continue;
    }
    if (response.status().sqlstate() == "2200H") return response.status();
    RETURN_IF_ERROR(runtime_.scheduler().SleepFor(context, kHolderRetryPause));
    demand.unreachable = drawn.holder;
    drawn.holder = self_;  // the record may name another node by now
  }
  if (drawn.holder != presumed) NoteHolder(sequence.descriptor.storage, drawn.holder);
  return drawn.run;
}

void SequenceRouter::Return(const runtime::Context& context, const SequenceRun& unused) {
  if (unused.count == 0 || unused.ticket == 0) return;
  const std::shared_ptr<Route> route = FindRoute(DescriptorId(unused.storage));
  if (!route) return counters_.Return(unused);
  if (!Call(context, route->holder, {Request::Kind::kReturn, unused}).ok())
    ORRERY_PROBE(runtime_, "sequence: unused values leave a gap");
}

StatusOr<SequenceState> SequenceRouter::Read(const runtime::Context& context, const Table& sequence) {
  ASSIGN_OR_RETURN(SequenceCounters::Seen seen, counters_.Read(context, sequence));
  for (NodeId asked = self_; seen.holder && seen.holder != asked;) {
    asked = seen.holder;
    const StatusOr<Response> response = Call(context, asked, Request::For(Request::Kind::kRead, sequence));
    RETURN_IF_ERROR(context.Check());
    // Without a response, the end of the holder's block is where its successor will continue.
    if (response.ok()) seen = {response->state, response->drawn.holder};
  }
  return seen.state;
}

Status SequenceRouter::Set(const runtime::Context& context, const Table& sequence, const SequenceState& state) {
  ASSIGN_OR_RETURN(const SequenceCounters::Seen seen, counters_.Read(context, sequence));
  if (seen.holder && seen.holder != self_ &&
      !Call(context, seen.holder, Request::For(Request::Kind::kRelease, sequence)).ok())
    ORRERY_PROBE(runtime_, "sequence: setval waits for a lease");
  return counters_.Set(context, sequence, state);
}

StatusOr<std::vector<DescriptorId>> SequenceRouter::ReleaseAll(const runtime::Context& context,
                                                               std::span<const TablePtr> sequences) {
  std::vector<DescriptorId> held;
  std::set<NodeId> unreachable;
  for (const TablePtr& sequence : sequences) {
    ASSIGN_OR_RETURN(const SequenceCounters::Seen seen, counters_.Read(context, *sequence));
    if (!seen.holder) continue;
    held.push_back(sequence->descriptor.storage);
    if (seen.holder == self_) {
      GiveBack(context, held.back());
    } else if (!unreachable.contains(seen.holder) &&
               !Call(context, seen.holder, Request::For(Request::Kind::kRelease, *sequence)).ok()) {
      unreachable.insert(seen.holder);
    }
  }
  return held;
}

void SequenceRouter::GiveBack(const runtime::Context& context, DescriptorId storage) {
  NoteHolder(storage, self_);
  counters_.GiveBack(context, storage);
}

void SequenceRouter::Forget(DescriptorId storage) {
  NoteHolder(storage, self_);
  counters_.Forget(storage);
}

StatusOr<SequenceRouter::Response> SequenceRouter::Call(const runtime::Context& context, NodeId node,
                                                        const Request& request) {
  Response response;
  RETURN_IF_ERROR(runtime::CallMessage(runtime_.transport(), context.WithTimeout(kHolderTimeout), node,
                                       runtime::Method::kSequence, request, response));
  return response;
}

StatusOr<std::string> SequenceRouter::Serve(const runtime::Context& context, NodeId from, std::string_view bytes) {
  if (!from || is_stopped_) return UnavailableError("sequences are served only between running nodes");
  Request request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  Table sequence;
  sequence.descriptor.storage = DescriptorId(request.run.storage);
  sequence.descriptor.name = std::move(request.name);
  sequence.descriptor.sequence = request.options;
  Response response;
  if (request.kind == Request::Kind::kDraw && request.run.count > 0 && request.options.increment != 0) {
    ASSIGN_OR_RETURN(response.drawn, counters_.NextAsHolder(context, sequence, {request.run.count, from}));
  } else if (request.kind == Request::Kind::kRead) {
    ASSIGN_OR_RETURN(const SequenceCounters::Seen seen, counters_.Read(context, sequence));
    response.state = seen.state;
    response.drawn.holder = seen.holder;
  } else if (request.kind == Request::Kind::kReturn) {
    counters_.Return(request.run);
  } else if (request.kind == Request::Kind::kRelease) {
    counters_.GiveBack(context, sequence.descriptor.storage);
  } else {
    return InvalidArgumentError("malformed request for a sequence");
  }
  return wire::Encode(response);
}

}  // namespace orrery::sql
