// Membership: which nodes there are, where, and which of them are alive. Every node tells every other one twice
// a second that it is alive, and what has changed in its directory of nodes; news travel in one round.
// What it says
// is a hint: safety rests on Raft and leases, never on who looks alive.
//
// Liveness is measured on the own monotonic clock: a node is live if it was heard from lately. Clock offsets
// are measured with the same messages (T2): a node that is off from a majority by more than 80 % of the
// permitted offset reports itself unfit.
// Thread-safe.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/time.h"
#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/api/descriptor.h"
#include "orrery/kv/api/locality.h"
#include "orrery/kv/api/node_liveness.h"
#include "orrery/kv/hlc/hybrid_clock.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {

// What a node tells of its own load, which decides nothing but placement (R13), and of what it serves just now.
struct NodeLoad {
  uint64_t range_count = 0;
  uint64_t lease_count = 0;
  uint8_t draining = 0;
  std::string resp_address;  // where Redis clients that know of all nodes reach it; empty: they do not
  uint64_t client_count = 0;  // SQL connections that have said something within a second or two
  Timestamp rules_changed;    // of its last schema change that may affect placement
  uint64_t max_clock_offset_ms = 0;  // its option; 0: it does not say
  template <class V>
  void Visit(V& v) {
    v(1, range_count);
    v(2, lease_count);
    v(3, draining);
    v(4, resp_address);
    v(5, client_count);
    v(12, rules_changed);
    v(13, max_clock_offset_ms);
  }
};

// A node that is to leave the cluster for good, or has left it. Of two decisions about a node, the later one wins,
// except that leaving is final.
struct RetiredNode {
  NodeId node;
  uint8_t gone = 0;  // 1: no replica of it is left, and nobody listens to it any more
  uint64_t decision = 0;  // counts them; an odd one recommissions the node
  bool is_withdrawn() const { return gone == 0 && decision % 2 == 1; }
  template <class V>
  void Visit(V& v) {
    v(1, node);
    v(2, gone);
    v(3, decision);
  }
};
inline constexpr std::string_view kRetiredNodes = "retired_nodes";  // a record of the cluster span (keys.h)
struct RetiredNodes {
  std::vector<RetiredNode> nodes;
  std::vector<RetiredNode> withdrawn;  // apart, because earlier releases would take them for retired
  template <class V>
  void Visit(V& v) {
    v(1, nodes);
    v(2, withdrawn);
  }
};

// Method::kGossip, one-way between members, as a call by address to find a first member.
struct GossipMessage {
  NodeDescriptor self;
  NodeLoad load;
  std::vector<NodeDescriptor> nodes;           // the others that the receiver may not know
  std::optional<RangeDescriptor> first_range;  // range 1 as last heard of
  int64_t wall_ns = 0;                         // the sender's wall clock when it sent this
  int64_t sent_mono_ns = 0;                    // and its monotonic clock
  int64_t echo_mono_ns = 0;                    // sent_mono_ns of the last message from the receiver; 0: none
  int64_t held_ns = 0;                         // how long ago the sender received that one
  uint32_t cluster_version = 0;                // as the sender knows it
  int64_t time_ns = 0;                         // the time of its timestamps (HybridClock::PhysicalNowNs); 0: it does not say
  std::vector<RetiredNode> retired;            // all that the sender knows of
  // Of the sender's nodes, retired nodes and range 1. It omits those while the receiver's hash is the same. 0: it never does.
  uint64_t directory_hash = 0;
  std::vector<RetiredNode> withdrawn;  // as in RetiredNodes
  template <class V> void Visit(V& v) {
    v(1, self); v(2, load); v(3, nodes); v(4, first_range); v(5, wall_ns); v(6, sent_mono_ns);
    v(7, echo_mono_ns); v(8, held_ns); v(9, cluster_version); v(10, time_ns); v(11, retired);
    v(12, directory_hash);
    v(13, withdrawn);
  }
};

struct NodeState {
  NodeDescriptor descriptor;
  NodeLoad load;
  bool live = false;
  bool retired = false;                  // it is to leave the cluster
  Duration silent_for{0};                // since it was last heard from; zero for this node
  std::optional<Duration> clock_offset;  // its wall clock minus ours
  Duration round_trip{0};                // measured with the offset
};

struct MembershipOptions {
  NodeDescriptor self;
  std::vector<std::string> seeds;      // addresses to ask when no member answers
  std::vector<NodeDescriptor> known;   // from an earlier incarnation
  Duration interval = 500ms;
  Duration live_timeout = 3s;
  Duration max_clock_offset = 500ms;
  const ClusterVersion* version = nullptr;  // null: it is not spoken of
  HybridClock* clock = nullptr;             // goes along with the others' (FollowPeer); null: it does not
};
struct MembershipHooks {
  std::function<NodeLoad()> load;                                          // of this node; cheap
  std::function<void(const std::vector<NodeDescriptor>&)> on_nodes_changed;  // all members, to be remembered
  std::function<void(const Status&)> on_clock_fault;  // T2: this node must stop; it has been so for a while
  std::function<void(uint32_t)> on_version = {};               // the cluster is at a higher version than we knew
  std::function<void(const NodeDescriptor&)> on_too_old = {};  // this node is not listened to: it is of a release
                                                               // from before the cluster's version
  std::function<void()> on_gone = {};                          // this node has left the cluster: it must stop
};

class Membership final : public NodeLiveness {
 public:
  // Collaborators outlive it. Registers the handlers of Method::kGossip: construct before the transport starts,
  // or route to Handle* from handlers of your own (`register_handlers` is the caller's choice through Serve).
  Membership(runtime::Runtime& runtime, MembershipOptions options, MembershipHooks hooks);

  // A call's, with its answer.
  StatusOr<std::string> Handle(std::string_view message);
  // A one-way message's. Malformed ones say nothing.
  void Receive(std::string_view message);
  // The gossip task: until the group's context ends.
  void Start(runtime::TaskGroup& group);

  std::vector<NodeState> Nodes() const;  // by node id, this one included
  std::optional<NodeDescriptor> Find(NodeId node) const;
  bool IsLive(NodeId node) const;
  NodeLife LifeOf(NodeId node) const override;
  NodeId self() const { return id_; }
  int64_t Closeness(NodeId a, NodeId b) const;  // Locality::Closeness
  bool IsDistant(NodeId node) const;            // Locality::IsDistantFrom this node
  // A message of the node came in, whichever.
  void NoteHeard(NodeId node);
  // Since when nothing at all was heard of it; zero for this node, and for one that was never heard.
  Duration SilenceOf(NodeId node) const;
  std::vector<PeerSilence> Peers() const;
  // Whether a store may be up although it does not count as live. A node that has just started hears each peer only
  // with that peer's next heartbeat, and waits one `live_timeout` for it.
  bool IsAwaitingHeartbeat() const;
  // How long ago this node last heard of enough nodes for a majority of the range's voters; zero if it is one by itself.
  // A node that was never heard counts as silent since this one started.
  Duration QuorumSilence(const RangeDescriptor& range) const;

  // Adds to what is known of retired nodes; gossip spreads it.
  void Retire(const std::vector<RetiredNode>& nodes);
  std::vector<RetiredNode> Retired() const;

  // Range 1: where all addressing begins. Higher generations win.
  std::optional<RangeDescriptor> FirstRange() const;
  void SetFirstRange(const RangeDescriptor& descriptor);

 private:
  struct Peer {
    NodeDescriptor descriptor;
    NodeLoad load;
    Locality locality{};
    MonoTime known_since;
    std::optional<MonoTime> heard;  // gossip of its present incarnation
    std::optional<MonoTime> sound;  // anything
    int64_t echo_mono_ns = 0;  // of its last message
    std::optional<Duration> clock_offset;
    Duration round_trip{0};
    bool is_ahead = false;        // as in PeerSilence
    uint64_t learned_at = 0;      // the value of changes_ when its descriptor arrived
    uint64_t agreed_at = 0;       // and when this incarnation of it last had our directory
    uint64_t directory_hash = 0;  // of its last message

    bool has_store() const { return descriptor.role != NodeRole::kSql || load.range_count > 0; }
  };
  Status Run(const runtime::Context& context);
  void Round(const runtime::Context& context);
  void AskSeeds(const runtime::Context& context);
  void Absorb(const GossipMessage& message);
  bool RetireLocked(const std::vector<RetiredNode>& nodes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool IsGoneLocked(NodeId node) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ForgetSqlNodesLocked(MonoTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool LearnLocked(const NodeDescriptor& descriptor) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // The time of its timestamps, if its wall clock agrees with ours; else 0.
  int64_t MeasureOffsetLocked(Peer& peer, const GossipMessage& message, MonoTime now);
  GossipMessage MessageForLocked(const Peer* peer, MonoTime now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  uint64_t DirectoryHashLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool LiveLocked(const Peer& peer, MonoTime now) const;
  bool IsInDirectoryLocked(const Peer& peer) const;
  Status ClockFaultLocked(MonoTime now) const;
  bool HasLastedLocked(const Status& fault, MonoTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  runtime::Runtime& runtime_;
  const MembershipOptions options_;
  const NodeId id_;  // this node's
  const Locality locality_{options_.self.locality};
  const MembershipHooks hooks_;
  mutable runtime::Mutex mutex_{"membership"};
  NodeDescriptor self_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, Peer> peers_ ABSL_GUARDED_BY(mutex_);
  uint64_t changes_ ABSL_GUARDED_BY(mutex_) = 0;  // counts new descriptors in peers_
  MonoTime started_ ABSL_GUARDED_BY(mutex_);
  std::optional<MonoTime> clock_fault_since_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, bool> retired_ ABSL_GUARDED_BY(mutex_);  // true: gone
  std::map<NodeId, uint64_t> decisions_ ABSL_GUARDED_BY(mutex_);  // the latest, also for recommissioned nodes
  std::optional<RangeDescriptor> first_range_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::kv
