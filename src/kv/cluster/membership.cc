#include "orrery/kv/cluster/membership.h"

#include <algorithm>
#include <cstdlib>

#include "orrery/base/hash.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/locality.h"

namespace orrery::kv {
namespace {
// Offsets measured over a slow round trip say little.
constexpr Duration kRoundTripMax = 200ms;
// T2: beyond this share of the permitted offset a node is unfit.
constexpr double kOffsetShareMax = 0.8;
// Clocks that are all set at once seem to differ as long as messages are under way; so do those that are set one after
// the other. Nothing hurries: timestamps do not leap with the wall clock.
constexpr Duration kClockFaultPatience = 2s;

bool AreFit(Duration offset, Duration offset_max) {
  return double(std::abs(offset.count())) <= kOffsetShareMax * double(offset_max.count());
}
}  // namespace

Membership::Membership(runtime::Runtime& runtime, MembershipOptions options, MembershipHooks hooks)
    : runtime_(runtime), options_(std::move(options)), id_(options_.self.node), hooks_(std::move(hooks)) {
  runtime::MutexLock lock(mutex_);
  started_ = runtime_.clock().MonoNow();
  self_ = options_.self;
  for (const NodeDescriptor& node : options_.known) LearnLocked(node);
}

bool Membership::IsGoneLocked(NodeId node) const {
  const auto it = retired_.find(node);
  return it != retired_.end() && it->second;
}

// Whether somebody is gone who was here.
bool Membership::RetireLocked(const std::vector<RetiredNode>& nodes) {
  bool changed = false;
  for (const RetiredNode& node : nodes) {
    uint64_t& decision = decisions_[node.node];
    decision = std::max(decision, node.decision);
    if (decision % 2 == 1 && node.gone == 0 && !IsGoneLocked(node.node)) {
      retired_.erase(node.node);
      continue;
    }
    bool& gone = retired_[node.node];
    gone = gone || node.gone != 0;
    if (gone) changed |= peers_.erase(node.node) != 0;
  }
  return changed;
}

// A SQL node leaves nothing behind. If it returns, it announces itself.
void Membership::ForgetSqlNodesLocked(MonoTime now) {
  std::erase_if(peers_, [&](const auto& entry) {
    const Peer& peer = entry.second;
    return peer.descriptor.role == NodeRole::kSql && peer.load.range_count == 0 &&
           now - std::max(peer.heard.value_or(peer.known_since), peer.known_since) >
               KnobTime("cluster.sql_node_forgotten_after");
  });
}

void Membership::Retire(const std::vector<RetiredNode>& nodes) {
  runtime::MutexLock lock(mutex_);
  RetireLocked(nodes);
}

std::vector<RetiredNode> Membership::Retired() const {
  runtime::MutexLock lock(mutex_);
  std::vector<RetiredNode> nodes;
  for (const auto& [node, gone] : retired_) nodes.push_back({node, gone});
  return nodes;
}

bool Membership::LearnLocked(const NodeDescriptor& descriptor) {
  if (!descriptor.node || IsGoneLocked(descriptor.node)) return false;
  if (descriptor.node == id_) {
    // Peers remember an incarnation that began later, by a clock that has been set back since: they would take this one for
    // the older for as long as that lies in the future, and its node for dead.
    if (descriptor.started_at_ns > self_.started_at_ns) self_.started_at_ns = descriptor.started_at_ns + 1;
    return false;
  }
  Peer& peer = peers_[descriptor.node];
  // Later incarnations win; the address may have changed with it.
  if (peer.descriptor.node && peer.descriptor.started_at_ns >= descriptor.started_at_ns) return false;
  const bool moved = peer.descriptor.rpc_address != descriptor.rpc_address;
  peer.descriptor = descriptor;
  peer.locality = Locality(descriptor.locality);
  peer.known_since = runtime_.clock().MonoNow();
  peer.learned_at = ++changes_;
  peer.agreed_at = peer.directory_hash = 0;
  if (moved) runtime_.transport().SetAddress(descriptor.node, descriptor.rpc_address);
  return true;
}

int64_t Membership::MeasureOffsetLocked(Peer& peer, const GossipMessage& message, MonoTime now) {
  if (message.echo_mono_ns == 0) return 0;
  const Duration round_trip(now.ns - message.echo_mono_ns - message.held_ns);
  if (round_trip < Duration(0) || round_trip > kRoundTripMax) return 0;
  peer.round_trip = round_trip;
  const int64_t theirs_now = message.wall_ns + round_trip.count() / 2;
  peer.clock_offset = Duration(theirs_now - runtime_.clock().WallNowNs());
  // T49. Timestamps come from the physical clocks, which can differ for hours after the wall clocks were set back.
  peer.is_ahead = options_.clock != nullptr && message.time_ns > options_.clock->PhysicalNowNs();
  return AreFit(*peer.clock_offset, options_.max_clock_offset) ? message.time_ns : 0;
}

void Membership::Absorb(const GossipMessage& message) {
  const uint32_t version = options_.version ? options_.version->active() : kFirstClusterVersion;
  if (options_.version && message.self.node && UnderstoodBy(message.self) < version) {
    if (hooks_.on_too_old) hooks_.on_too_old(message.self);
    return;
  }
  if (options_.version && message.cluster_version > version && hooks_.on_version)
    hooks_.on_version(message.cluster_version);
  bool changed = false;
  bool left = false;
  std::vector<NodeDescriptor> all;
  Status fault;
  int64_t time_ns = 0;
  {
    runtime::MutexLock lock(mutex_);
    const MonoTime now = runtime_.clock().MonoNow();
    changed = RetireLocked(message.retired);
    RetireLocked(message.withdrawn);
    left = IsGoneLocked(id_);
    changed |= LearnLocked(message.self);
    for (const NodeDescriptor& node : message.nodes) changed |= LearnLocked(node);
    if (const auto it = peers_.find(message.self.node); it != peers_.end()) {
      Peer& peer = it->second;
      // A message of an earlier incarnation, late on the wire, proves nothing about this one.
      if (peer.descriptor.started_at_ns == message.self.started_at_ns) {
        if (!IsInDirectoryLocked(peer)) peer.learned_at = ++changes_;
        peer.load = message.load;
        peer.directory_hash = message.directory_hash;
        if (peer.directory_hash == DirectoryHashLocked()) peer.agreed_at = changes_;
        time_ns = MeasureOffsetLocked(peer, message, now);
        peer.heard = peer.sound = now;
        peer.echo_mono_ns = message.sent_mono_ns;
      } else {
        peer.agreed_at = peer.directory_hash = 0;  // or it has restarted with its clock set back, and must learn that
      }
    }
    if (message.first_range && (!first_range_ || first_range_->generation < message.first_range->generation)) {
      first_range_ = message.first_range;
    }
    if (changed) {
      all.push_back(self_);
      for (const auto& [id, peer] : peers_) all.push_back(peer.descriptor);
    }
    fault = ClockFaultLocked(now);
    if (!HasLastedLocked(fault, now)) fault = OkStatus();
  }
  if (time_ns != 0 && options_.clock) options_.clock->FollowPeer(time_ns);
  if (changed && hooks_.on_nodes_changed) hooks_.on_nodes_changed(all);
  if (left && hooks_.on_gone) hooks_.on_gone();
  if (!fault.ok() && hooks_.on_clock_fault) hooks_.on_clock_fault(fault);
}

Status Membership::ClockFaultLocked(MonoTime now) const {
  size_t measured = 0;
  size_t off = 0;
  Duration worst(0);
  for (const auto& [id, peer] : peers_) {
    if (!peer.clock_offset || !LiveLocked(peer, now)) continue;
    ++measured;
    if (!AreFit(*peer.clock_offset, options_.max_clock_offset)) ++off;
    worst = std::max(worst, Duration(std::abs(peer.clock_offset->count())));
  }
  // A majority of the whole cluster, this node included among those that agree with it.
  if (off == 0 || off * 2 <= measured + 1) return OkStatus();
  return FailedPreconditionError("this node's clock is off from a majority of the cluster by up to " +
                                 std::to_string(worst.count() / 1'000'000) + " ms (permitted: " +
                                 std::to_string(options_.max_clock_offset.count() / 1'000'000) +
                                 " ms); check time synchronisation on this machine");
}

bool Membership::HasLastedLocked(const Status& fault, MonoTime now) {
  if (fault.ok()) clock_fault_since_.reset();
  if (!fault.ok() && !clock_fault_since_) clock_fault_since_ = now;
  return clock_fault_since_ && now - *clock_fault_since_ >= kClockFaultPatience;
}

StatusOr<std::string> Membership::Handle(std::string_view bytes) {
  GossipMessage message;
  RETURN_IF_ERROR(wire::Decode(bytes, message));
  Absorb(message);
  runtime::MutexLock lock(mutex_);
  return wire::Encode(MessageForLocked(nullptr, runtime_.clock().MonoNow()));
}

void Membership::Receive(std::string_view bytes) {
  GossipMessage message;
  if (wire::Decode(bytes, message).ok()) Absorb(message);
}

// Nodes would otherwise remind each other of a departed SQL node for ever.
bool Membership::IsInDirectoryLocked(const Peer& peer) const {
  return peer.descriptor.role != NodeRole::kSql || LiveLocked(peer, runtime_.clock().MonoNow());
}

uint64_t Membership::DirectoryHashLocked() const {
  const auto hash = [](NodeId node, int64_t state) { return Hash64(std::to_string(node.value()), uint64_t(state)); };
  uint64_t sum = hash(id_, self_.started_at_ns);
  for (const auto& [id, peer] : peers_) sum += IsInDirectoryLocked(peer) ? hash(id, peer.descriptor.started_at_ns) : 0;
  for (const auto& [id, gone] : retired_) sum += hash(id, gone ? -1 : -2);
  for (const auto& [id, decision] : decisions_) sum += decision == 0 ? 0 : hash(id, -2 - int64_t(decision));
  if (first_range_) sum += hash(NodeId(), int64_t(first_range_->generation.value()));
  return sum | 1;
}

GossipMessage Membership::MessageForLocked(const Peer* peer, MonoTime now) const {
  GossipMessage message;
  message.self = self_;
  if (hooks_.load) message.load = hooks_.load();
  message.directory_hash = DirectoryHashLocked();
  if (!peer || peer->directory_hash != message.directory_hash || !LiveLocked(*peer, now)) {
    // An incarnation forgets nothing, but a silent node may have restarted.
    const uint64_t known = peer && LiveLocked(*peer, now) ? peer->agreed_at : 0;
    for (const auto& [id, other] : peers_) {
      if (other.learned_at > known && IsInDirectoryLocked(other)) message.nodes.push_back(other.descriptor);
    }
    message.first_range = first_range_;
    for (const auto& [node, decision] : decisions_)
      (retired_.contains(node) ? message.retired : message.withdrawn).push_back({node, IsGoneLocked(node), decision});
  }
  if (options_.version) message.cluster_version = options_.version->active();
  message.wall_ns = runtime_.clock().WallNowNs();
  if (options_.clock) message.time_ns = options_.clock->PhysicalNowNs();
  message.sent_mono_ns = now.ns;
  if (peer && peer->heard) {
    message.echo_mono_ns = peer->echo_mono_ns;
    message.held_ns = (now - *peer->heard).count();
  }
  return message;
}

bool Membership::LiveLocked(const Peer& peer, MonoTime now) const {
  return peer.heard && now - *peer.heard <= options_.live_timeout;
}

void Membership::Start(runtime::TaskGroup& group) {
  {
    runtime::MutexLock lock(mutex_);
    started_ = runtime_.clock().MonoNow();
  }
  group.Spawn({.name = "gossip"}, [this](const runtime::Context& context) { return Run(context); });
}

Status Membership::Run(const runtime::Context& context) {
  while (!context.cancelled()) {
    Round(context);
    // Cancelled: the node stops, which is not an error of this task.
    if (!runtime_.scheduler().SleepFor(context, options_.interval).ok()) break;
  }
  return OkStatus();
}

void Membership::Round(const runtime::Context& context) {
  std::vector<std::pair<NodeId, std::string>> messages;
  bool alone = true;
  {
    runtime::MutexLock lock(mutex_);
    const MonoTime now = runtime_.clock().MonoNow();
    ForgetSqlNodesLocked(now);
    for (const auto& [id, peer] : peers_) {
      messages.emplace_back(id, wire::Encode(MessageForLocked(&peer, now)));
      alone &= !LiveLocked(peer, now);
    }
  }
  for (auto& [id, bytes] : messages) runtime_.transport().Send(id, runtime::Method::kGossip, std::move(bytes));
  if (alone) AskSeeds(context);
}

void Membership::AskSeeds(const runtime::Context& context) {
  for (const std::string& seed : options_.seeds) {
    if (seed == options_.self.rpc_address) continue;
    std::string request;
    {
      runtime::MutexLock lock(mutex_);
      request = wire::Encode(MessageForLocked(nullptr, runtime_.clock().MonoNow()));
    }
    auto answer = runtime_.transport().CallAddress(context.WithTimeout(options_.interval), seed,
                                                   runtime::Method::kGossip, request);
    GossipMessage message;
    if (answer.ok() && wire::Decode(*answer, message).ok() && message.self.node) Absorb(message);
  }
}

std::vector<NodeState> Membership::Nodes() const {
  runtime::MutexLock lock(mutex_);
  const MonoTime now = runtime_.clock().MonoNow();
  std::vector<NodeState> states;
  states.push_back({.descriptor = self_, .load = hooks_.load ? hooks_.load() : NodeLoad(), .live = true,
                    .retired = retired_.contains(id_)});
  for (const auto& [id, peer] : peers_) {
    states.push_back({.descriptor = peer.descriptor,
                      .load = peer.load,
                      .live = LiveLocked(peer, now),
                      .retired = retired_.contains(id),
                      .silent_for = peer.heard ? now - *peer.heard : Duration::max(),
                      .clock_offset = peer.clock_offset,
                      .round_trip = peer.round_trip});
  }
  std::sort(states.begin(), states.end(),
            [](const NodeState& a, const NodeState& b) { return a.descriptor.node < b.descriptor.node; });
  return states;
}

std::optional<NodeDescriptor> Membership::Find(NodeId node) const {
  runtime::MutexLock lock(mutex_);
  if (node == id_) return self_;
  const auto it = peers_.find(node);
  return it == peers_.end() ? std::nullopt : std::optional(it->second.descriptor);
}

bool Membership::IsLive(NodeId node) const { return LifeOf(node).live; }

NodeLife Membership::LifeOf(NodeId node) const {
  runtime::MutexLock lock(mutex_);
  if (node == id_) return {true, self_.started_at_ns};
  const auto it = peers_.find(node);
  if (it == peers_.end()) return {};
  return {LiveLocked(it->second, runtime_.clock().MonoNow()), it->second.descriptor.started_at_ns};
}

void Membership::NoteHeard(NodeId node) {
  runtime::MutexLock lock(mutex_);
  if (const auto it = peers_.find(node); it != peers_.end()) it->second.sound = runtime_.clock().MonoNow();
}

std::vector<PeerSilence> Membership::Peers() const {
  runtime::MutexLock lock(mutex_);
  const MonoTime now = runtime_.clock().MonoNow();
  std::vector<PeerSilence> peers;
  for (const auto& [id, peer] : peers_) {
    const MonoTime heard = peer.sound.value_or(std::max(peer.known_since, started_));
    peers.push_back({.node = id,
                     .silence = now - heard,
                     .has_store = peer.has_store(),
                     .is_distant = peer.locality.IsDistantFrom(locality_),
                     .is_ahead = peer.is_ahead});
  }
  return peers;
}

bool Membership::IsAwaitingHeartbeat() const {
  const runtime::MutexLock lock(mutex_);
  const MonoTime now = runtime_.clock().MonoNow();
  for (const auto& [id, peer] : peers_) {
    const bool is_overdue = now - std::max(peer.known_since, started_) > options_.live_timeout;
    if (peer.has_store() && !peer.heard && !is_overdue) return true;
  }
  return false;
}

bool Membership::IsDistant(NodeId node) const {
  const runtime::MutexLock lock(mutex_);
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.locality.IsDistantFrom(locality_);
}

Duration Membership::SilenceOf(NodeId node) const {
  runtime::MutexLock lock(mutex_);
  const auto it = peers_.find(node);
  if (it == peers_.end() || !it->second.sound) return Duration(0);
  return runtime_.clock().MonoNow() - *it->second.sound;
}

Duration Membership::QuorumSilence(const RangeDescriptor& range) const {
  std::vector<Duration> silences;
  runtime::MutexLock lock(mutex_);
  const MonoTime now = runtime_.clock().MonoNow();
  for (const ReplicaDescriptor& replica : range.replicas) {
    if (!replica.votes()) continue;
    const auto it = peers_.find(replica.node);
    const bool is_heard = it != peers_.end() && it->second.sound;
    silences.push_back(replica.node == id_ ? Duration(0) : now - (is_heard ? *it->second.sound : started_));
  }
  if (silences.empty()) return Duration(0);
  const auto quorum = silences.begin() + ptrdiff_t(silences.size() / 2);
  std::nth_element(silences.begin(), quorum, silences.end());
  return *quorum;
}

std::optional<RangeDescriptor> Membership::FirstRange() const {
  runtime::MutexLock lock(mutex_);
  return first_range_;
}

void Membership::SetFirstRange(const RangeDescriptor& descriptor) {
  runtime::MutexLock lock(mutex_);
  if (!first_range_ || first_range_->generation < descriptor.generation) first_range_ = descriptor;
}

int64_t Membership::Closeness(NodeId a, NodeId b) const {
  runtime::MutexLock lock(mutex_);
  const auto find = [this](NodeId node) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const auto it = peers_.find(node);
    return node == id_ ? &locality_ : it == peers_.end() ? nullptr : &it->second.locality;
  };
  return find(a) && find(b) ? find(a)->Closeness(*find(b)) : 0;
}

}  // namespace orrery::kv
