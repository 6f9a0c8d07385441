#include <algorithm>

#include "kv/client/routing.h"
#include "orrery/kv/client/dist_sender.h"

namespace orrery::kv {
namespace {

// T2 bounds what a clock follows. The lease of a new leader begins above what the former one promised to its
// readers, which with clocks far apart can lie beyond the bound for a moment: that moment is waited for. So is, for a
// request, the gossip by which clocks go along that have stayed behind the cluster's time.
constexpr Duration kGossipWait = 2s;
constexpr Duration kLook = 20ms;

enum class Patience : uint8_t { kForOffsets, kForGossip };

Status Follow(const runtime::Context& context, HybridClock& clock, Timestamp remote, Patience patience) {
  Status status = clock.Update(remote);
  if (status.ok()) return status;
  const bool is_near = clock.AheadBy(remote) <= 2 * clock.max_offset();
  if (!is_near && patience == Patience::kForOffsets) return status;
  auto& runtime = context.runtime();
  for (const MonoTime end = runtime.clock().MonoNow() + kGossipWait; !status.ok() && runtime.clock().MonoNow() < end;) {
    RETURN_IF_ERROR(runtime.scheduler().SleepFor(context, kLook));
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
  template <class V> void Visit(V& v) { v(1, header); v(2, requests); }
};
static_assert(sizeof(BatchRequest) == sizeof(BatchHeader) + sizeof(std::vector<Request>),
              "a new field of BatchRequest belongs in StampedRequest, too, or other nodes never see it");

class TransportNodeSender : public NodeSender {
 public:
  explicit TransportNodeSender(HybridClock& clock) : clock_(clock) {}

  BatchResponse SendTo(const runtime::Context& context, NodeId node, const BatchRequest& request) override {
    StampedRequest stamped{request.header, request.requests};
    stamped.header.now = clock_.Peek();
    BatchResponse response;
    auto bytes = context.runtime().transport().Call(context, node, runtime::Method::kKvBatch, Encoded(stamped));
    if (!bytes.ok()) return ErrorResponse(bytes.status());
    if (Status s = wire::Decode(*bytes, response); !s.ok()) {
      // It was executed, only we do not understand with what result.
      return ErrorResponse(IsReadOnly(request) ? s : AmbiguousError("malformed answer of node " + ToString(node)));
    }
    // T3: what happens next here is later than what the other has seen. A clock too far off is not followed
    // (T2); the answer itself does not depend on it.
    (void)Follow(context, clock_, response.now, Patience::kForOffsets).ok();
    return response;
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
  BatchRequest batch;
  RETURN_IF_ERROR(wire::Decode(request, batch));
  Timestamp highest = batch.header.now;
  highest.Forward(batch.header.ts);
  if (batch.header.txn) {
    highest.Forward(batch.header.txn->read_ts);
    highest.Forward(batch.header.txn->meta.write_ts);
  }
  BatchResponse response;
  if (Status s = Follow(context, clock, highest, Patience::kForGossip); !s.ok()) {
    response = ErrorResponse(s);
  } else {
    response = local.Send(context, batch);
  }
  if (response.now.IsZero()) response.now = clock.Peek();
  return Encoded(response);
}

}  // namespace orrery::kv
