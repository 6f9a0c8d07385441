#include "orrery/runtime/relay.h"

#include <atomic>
#include <map>
#include <utility>

#include "orrery/runtime/runtime.h"
#include "orrery/runtime/sync.h"
#include "runtime/link_table.h"

namespace orrery::runtime {
namespace {

// docs/formats/node_frames.md
struct RelayEnvelope {
  NodeId origin;
  NodeId target;
  Method method{};
  std::string payload;
  bool misses_target = false;
  template <class V>
  void Visit(V& v) {
    v(1, origin);
    v(2, target);
    v(3, method);
    v(4, payload);
    v(5, misses_target);
  }
};

class RelayingTransport final : public Transport {
 public:
  RelayingTransport(Transport& direct, const Clock& clock) : direct_(direct), clock_(clock) {
    direct_.Serve(Method::kRelay, [this](const auto&... call) { return OnRelayedCall(call...); });
    direct_.ServeOneWay(Method::kRelay, [this](const auto&... message) { OnRelayedMessage(message...); });
  }

  void SetIdentity(NodeId node, std::string_view cluster_id) override {
    self_ = node;
    direct_.SetIdentity(node, cluster_id);
  }
  StatusOr<std::string> Start(const Context& context, std::string_view address) override {
    return direct_.Start(context, address);
  }
  void Stop() override { direct_.Stop(); }
  void SetAddress(NodeId node, std::string_view address) override { direct_.SetAddress(node, address); }
  StatusOr<std::string> CallAddress(const Context& context, std::string_view address, Method method,
                                    std::string_view request) override {
    return direct_.CallAddress(context, address, method, request);
  }

  StatusOr<std::string> Call(const Context& context, NodeId to, Method method, std::string_view request) override {
    const NodeId relay = RelayTo(to);
    if (!relay) return direct_.Call(context, to, method, request);
    ORRERY_PROBE(context.runtime(), "transport: a call goes around a broken link");
    const std::string envelope = wire::Encode(RelayEnvelope{self_, to, method, std::string(request)});
    return direct_.Call(context, relay, Method::kRelay, envelope);
  }

  void Send(NodeId to, Method method, std::string message) override {
    if (method == Method::kGossip) return SendGossip(to, std::move(message));
    const NodeId relay = RelayTo(to);
    if (!relay) return direct_.Send(to, method, std::move(message));
    direct_.Send(relay, Method::kRelay, wire::Encode(RelayEnvelope{self_, to, method, std::move(message)}));
  }

  void Serve(Method method, CallHandler handler) override {
    call_handlers_[method] = handler;
    direct_.Serve(method, std::move(handler));
  }

  void ServeOneWay(Method method, MessageHandler handler) override {
    message_handlers_[method] = handler;
    if (method != Method::kGossip) return direct_.ServeOneWay(method, std::move(handler));
    direct_.ServeOneWay(method, [this, handler](const Context& context, NodeId from, std::string_view message) {
      if (from) {
        const MutexLock lock(mutex_);
        links_.OnDirectGossip(from, clock_.MonoNow());
        if (may_have_detours_) may_have_detours_ = !links_.RelayedPeers(clock_.MonoNow()).empty();
      }
      handler(context, from, message);
    });
  }

  std::vector<NodeId> ListRelayedPeers() const {
    const MutexLock lock(mutex_);
    return links_.RelayedPeers(clock_.MonoNow());
  }

 private:
  NodeId RelayTo(NodeId peer) const {
    if (!may_have_detours_.load(std::memory_order_relaxed)) return {};
    const MutexLock lock(mutex_);
    return links_.RelayTo(peer, clock_.MonoNow());
  }

  // Gossip always takes the direct link too, which shows when that works again.
  void SendGossip(NodeId to, std::string message) {
    RelayEnvelope envelope{self_, to, Method::kGossip, std::move(message)};
    std::vector<NodeId> relays;
    {
      const MutexLock lock(mutex_);
      relays = links_.NextRelaysToTry(to, clock_.MonoNow());
      envelope.misses_target = !links_.Hears(to, clock_.MonoNow());
    }
    for (const NodeId relay : relays) direct_.Send(relay, Method::kRelay, wire::Encode(envelope));
    direct_.Send(to, Method::kGossip, std::move(envelope.payload));
  }

  // Only a node may speak for another one, and an envelope is forwarded only once.
  StatusOr<RelayEnvelope> Open(NodeId from, std::string_view bytes) const {
    RelayEnvelope envelope;
    RETURN_IF_ERROR(wire::Decode(bytes, envelope));
    if (from && envelope.origin && (envelope.target == self_.load() || envelope.origin == from)) return envelope;
    return InvalidArgumentError("a relayed request comes from neither its origin nor a relay");
  }

  StatusOr<std::string> OnRelayedCall(const Context& context, NodeId from, std::string_view bytes) {
    ASSIGN_OR_RETURN(const RelayEnvelope envelope, Open(from, bytes));
    if (envelope.target != self_.load()) return direct_.Call(context, envelope.target, Method::kRelay, bytes);
    const auto handler = call_handlers_.find(envelope.method);
    if (handler == call_handlers_.end()) return Status(Code::kUnimplemented, "method not served");
    return handler->second(context, envelope.origin, envelope.payload);
  }

  void OnRelayedMessage(const Context& context, NodeId from, std::string_view bytes) {
    const StatusOr<RelayEnvelope> envelope = Open(from, bytes);
    if (!envelope.ok()) return;  // a one-way message may be lost
    const bool has_arrived = envelope->target == self_.load();
    if (envelope->method == Method::kGossip) {
      const MutexLock lock(mutex_);
      const MonoTime now = clock_.MonoNow();
      if (has_arrived) {
        links_.OnRelayedGossip({envelope->origin, from, envelope->misses_target}, now);
        may_have_detours_ = true;
      } else if (!links_.IsDirect(envelope->target, now)) {
        return;  // forwarding it would offer the target a way back that does not work
      }
    }
    if (!has_arrived) return direct_.Send(envelope->target, Method::kRelay, std::string(bytes));
    const auto handler = message_handlers_.find(envelope->method);
    if (handler != message_handlers_.end()) handler->second(context, envelope->origin, envelope->payload);
  }

  Transport& direct_;
  const Clock& clock_;
  std::map<Method, CallHandler> call_handlers_;        // constant once started
  std::map<Method, MessageHandler> message_handlers_;  // constant once started
  std::atomic<NodeId> self_{};
  std::atomic<bool> may_have_detours_{false};  // spares requests the mutex while all links work
  mutable Mutex mutex_{"relay"};
  LinkTable links_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

std::unique_ptr<Transport> NewRelayingTransport(Transport& direct, const Clock& clock) {
  return std::make_unique<RelayingTransport>(direct, clock);
}

std::vector<NodeId> RelayedPeers(const Transport& transport) {
  const auto* const relaying = dynamic_cast<const RelayingTransport*>(&transport);
  return relaying != nullptr ? relaying->ListRelayedPeers() : std::vector<NodeId>();
}

}  // namespace orrery::runtime
