#include <algorithm>

#include "kv/client/routing.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/client/dist_sender.h"
#include "orrery/runtime/activity.h"

namespace orrery::kv {
namespace {

// T2 bounds what a clock follows. The lease of a new leader begins above what the former one promised to its
// readers, which with clocks far apart can lie beyond the bound for a moment: that moment is waited for. So is, for a
// request, the gossip by which clocks go along that have stayed behind the cluster's time.
constexpr Duration kGossipWait = 2s;

enum class Patience : uint8_t { kForOffsets, kForGossip };

Status Follow(const runtime::Context& context, HybridClock& clock, Timestamp remote, Patience patience) {
  Status status = clock.Update(remote);
  if (status.ok()) return status;
  const bool is_near = clock.AheadBy(remote) <= 2 * clock.max_offset();
  if (!is_near && patience == Patience::kForOffsets) return status;
  auto& runtime = context.runtime();
  for (const MonoTime end = runtime.clock().MonoNow() + kGossipWait; !status.ok() && runtime.clock().MonoNow() < end;) {
    RETURN_IF_ERROR(runtime.scheduler().SleepFor(context, KnobTime("client.clock_wait_poll")));
    status = clock.Update(remote);
  }
  return status;
}

// With room for a usual one from the start: a string that grows to it is made anew five times.
template <class Message>
std::string Encoded(const Message& message) {
  constexpr size_t kUsualBytes = 512;
  std::string bytes;
  bytes.reserve(kUsualBytes);
  wire::EncodeTo(message, bytes);
  return bytes;
}

// A BatchRequest on the wire, with a header of its own: the requests may be megabytes, and are not copied.
struct StampedRequest {
  BatchHeader header;
  const std::vector<Request>& requests;
  bool is_traced = false;
  template <class V>
  void Visit(V& v) {
    v(1, header);
    v(2, requests);
    v(15, is_traced);
  }
};
struct ReceivedRequest {
  BatchRequest batch;
  bool is_traced = false;
  template <class V>
  void Visit(V& v) {
    batch.Visit(v);
    v(15, is_traced);
  }
};
// Adds what the request waited for. Spans start relative to its arrival.
struct ObservedResponse {
  BatchResponse response;
  int64_t lock_wait_ns = 0;
  std::vector<runtime::TraceSpan> spans = {};
  template <class V>
  void Visit(V& v) {
    response.Visit(v);
    v(14, lock_wait_ns);
    v(15, spans);
  }
};

// The nodes' clocks differ, so the remote steps are placed in the middle of the call. The last one encloses the others.
void AddRemoteSpans(const runtime::Context& context, NodeId node, MonoTime sent,
                    std::vector<runtime::TraceSpan> spans) {
  if (spans.empty()) return;
  const int64_t arrival = (sent.ns + context.runtime().clock().MonoNow().ns - spans.back().duration_ns) / 2;
  for (runtime::TraceSpan& span : spans) {
    if (span.node == 0) span.node = node.value();
    span.start_ns += arrival;
    context.activity()->AddSpan(std::move(span));
  }
}

void SendObserved(Sender& local, runtime::Context context, const ReceivedRequest& request, ObservedResponse& out) {
  context.set_activity(std::make_shared<runtime::Activity>());
  runtime::Activity& activity = *context.activity();
  if (request.is_traced) activity.StartTrace();
  {
    const runtime::ScopedSpan span(context, "serve", [] { return ""; });
    out.response = local.Send(context, request.batch);
  }
  out.lock_wait_ns = activity.waited(runtime::WaitEvent::kLock).count();
  out.spans = activity.FinishTrace();
  for (runtime::TraceSpan& span : out.spans) span.start_ns -= out.spans.back().start_ns;
}
static_assert(sizeof(BatchRequest) == sizeof(BatchHeader) + sizeof(std::vector<Request>),
              "a new field of BatchRequest belongs in StampedRequest, too, or other nodes never see it");

class TransportNodeSender : public NodeSender {
 public:
  explicit TransportNodeSender(HybridClock& clock) : clock_(clock) {}

  BatchResponse SendTo(const runtime::Context& context, NodeId node, const BatchRequest& request) override {
    StampedRequest stamped{request.header, request.requests};
    stamped.header.now = clock_.Peek();
    ObservedResponse observed;
    BatchResponse& response = observed.response;
    stamped.is_traced = context.activity() != nullptr && context.activity()->is_traced();
    const MonoTime sent = stamped.is_traced ? context.runtime().clock().MonoNow() : MonoTime();
    runtime::ScopedWait wait(context, runtime::WaitEvent::kRemote);
    auto bytes = context.runtime().transport().Call(context, node, runtime::Method::kKvBatch, Encoded(stamped));
    if (!bytes.ok()) return ErrorResponse(bytes.status());
    if (Status s = wire::Decode(*bytes, observed); !s.ok()) {
      // It was executed, only we do not understand with what result.
      return ErrorResponse(!HasWrites(request) ? s : AmbiguousError("malformed answer of node " + ToString(node)));
    }
    wait.CountAsLockWait(Duration(observed.lock_wait_ns));
    if (stamped.is_traced) AddRemoteSpans(context, node, sent, std::move(observed.spans));
    // T3: what happens next here is later than what the other has seen. A clock too far off is not followed
    // (T2); the answer itself does not depend on it.
    (void)Follow(context, clock_, response.now, Patience::kForOffsets).ok();
    return std::move(response);
  }

 private:
  HybridClock& clock_;
};

}  // namespace

std::unique_ptr<NodeSender> NewTransportNodeSender(HybridClock& clock) {
  return std::make_unique<TransportNodeSender>(clock);
}

StatusOr<std::string> ServeKvBatch(Sender& local, HybridClock& clock, const runtime::Context& context,
                                   std::string_view request) {
  ReceivedRequest received;
  RETURN_IF_ERROR(wire::Decode(request, received));
  const BatchRequest& batch = received.batch;
  Timestamp highest = batch.header.now;
  highest.Forward(batch.header.ts);
  if (batch.header.txn) {
    highest.Forward(batch.header.txn->read_ts);
    highest.Forward(batch.header.txn->meta.write_ts);
  }
  ObservedResponse observed;
  BatchResponse& response = observed.response;
  if (Status s = Follow(context, clock, highest, Patience::kForGossip); !s.ok()) {
    response = ErrorResponse(s);
  } else {
    SendObserved(local, context, received, observed);
  }
  if (response.now.IsZero()) response.now = clock.Peek();
  return Encoded(observed);
}

}  // namespace orrery::kv
