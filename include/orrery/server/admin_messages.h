// Messages of administration between nodes, and between dbctl and a node (docs/formats/admin_messages.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/timestamp.h"
#include "orrery/kv/api/descriptor.h"
#include "orrery/kv/api/lock_report.h"
#include "orrery/runtime/transport.h"

namespace orrery::server {

// Method::kBootstrap. dbctl init sends it to one node with `step` kInit; that node asks the others.
enum class BootstrapStep : uint8_t {
  kInit = 0,     // make a cluster of you and the nodes you were told to join
  kPropose = 1,  // are you without a cluster, and at which addresses?
  kAdopt = 2,    // be this node of this cluster, with these first replicas
};
struct BootstrapRequest {
  BootstrapStep step = BootstrapStep::kInit;
  std::string cluster_id;
  NodeId node;
  StoreId store;
  std::vector<kv::ReplicaDescriptor> replicas;
  Timestamp ts;
  std::vector<kv::NodeDescriptor> nodes;  // kAdopt: everyone's addresses
  uint32_t cluster_version = 0;           // kAdopt: what all of them understand; 0: the first
  template <class V> void Visit(V& v) {
    v(1, step); v(2, cluster_id); v(3, node); v(4, store); v(5, replicas); v(6, ts); v(7, nodes); v(8, cluster_version);
  }
};
struct BootstrapResponse {
  std::string cluster_id;             // of the cluster made, or of the one the node is already in
  uint64_t incarnation = 0;           // kPropose: tells a node from itself when it meets its own address
  kv::NodeDescriptor self;            // kPropose: addresses; node id 0 if it has no cluster yet
  std::vector<kv::NodeDescriptor> nodes;  // kInit: who is in
  std::string told;                   // kPropose: the cluster that the node was told to be of (server/cluster_id.h)
  std::vector<std::string> join;      // kPropose: the addresses that it was told to join
  uint8_t making = 0;                 // kPropose: it is making a cluster at this moment
  template <class V> void Visit(V& v) {
    v(1, cluster_id); v(2, incarnation); v(3, self); v(4, nodes); v(5, told); v(6, join); v(7, making);
  }
};

// Method::kJoin: a node without identity asks a member for one.
struct JoinRequest {
  kv::NodeDescriptor self;  // addresses and locality; ids are 0
  std::string told;         // the cluster that it was told to join: name, id, or nothing (server/cluster_id.h)
  template <class V> void Visit(V& v) { v(1, self); v(2, told); }
};
struct JoinResponse {
  std::string cluster_id;
  NodeId node;
  StoreId store;
  std::vector<kv::NodeDescriptor> nodes;
  uint32_t cluster_version = 0;
  template <class V> void Visit(V& v) { v(1, cluster_id); v(2, node); v(3, store); v(4, nodes); v(5, cluster_version); }
};

// Method::kStoreStatus: what one node knows; dbctl asks it, and a node asks the others to answer for all.
enum class StatusScope : uint8_t { kCluster = 0, kNode = 1 };  // 0 is not written on the wire, so it is the default
struct StatusRequest {
  StatusScope scope = StatusScope::kCluster;
  uint8_t with_ranges = 0;
  template <class V> void Visit(V& v) { v(1, scope); v(2, with_ranges); }
};
struct RangeReport {
  kv::RangeDescriptor descriptor;
  kv::Lease lease;
  uint8_t lease_here = 0;
  RaftTerm term;
  ReplicaId leader;
  RaftIndex commit;
  RaftIndex applied;
  int64_t live_bytes = 0;
  int64_t live_count = 0;
  uint64_t raft_log_bytes = 0;
  template <class V> void Visit(V& v) {
    v(1, descriptor); v(2, lease); v(3, lease_here); v(4, term); v(5, leader); v(6, commit); v(7, applied);
    v(8, live_bytes); v(9, live_count); v(10, raft_log_bytes);
  }
};
// observability/health.h, as it travels.
struct ConditionReport {
  std::string name;
  std::string reason;
  uint8_t blocks = 0;
  int64_t since_wall_ns = 0;
  template <class V> void Visit(V& v) { v(1, name); v(2, reason); v(3, blocks); v(4, since_wall_ns); }
};

struct NodeReport {
  kv::NodeDescriptor node;
  uint8_t live = 0;
  uint8_t ready = 0;
  uint8_t draining = 0;
  uint64_t range_count = 0;
  uint64_t lease_count = 0;
  uint64_t sql_connections = 0;
  int64_t uptime_ns = 0;
  std::string error;  // why the rest is missing: the node could not be asked
  std::vector<RangeReport> ranges;
  std::vector<ConditionReport> conditions;
  uint64_t damaged_replicas = 0;         // on its disk
  uint64_t under_replicated_ranges = 0;  // kv::RangeTrouble
  uint64_t unavailable_ranges = 0;
  uint64_t replica_changes = 0;          // under way, led from it
  uint8_t retired = 0;                   // it is leaving the cluster
  uint64_t sql_memory_bytes = 0;         // what statements hold
  uint64_t sql_memory_limit_bytes = 0;   // 0: the node does not say
  std::string store_key;                 // its ID; empty: not encrypted
  template <class V> void Visit(V& v) {
    v(1, node); v(2, live); v(3, ready); v(4, draining); v(5, range_count); v(6, lease_count);
    v(7, sql_connections); v(8, uptime_ns); v(9, error); v(10, ranges); v(11, conditions);
    v(12, damaged_replicas); v(13, under_replicated_ranges); v(14, unavailable_ranges); v(15, replica_changes);
    v(16, retired);
    v(20, sql_memory_bytes);
    v(21, sql_memory_limit_bytes);
    v(25, store_key);
  }
};
struct StatusResponse {
  std::string cluster_id;
  std::vector<NodeReport> nodes;
  uint32_t cluster_version = 0;  // as the answering node knows it; 0: it does not know of versions
  template <class V> void Visit(V& v) { v(1, cluster_id); v(2, nodes); v(3, cluster_version); }
};

// runtime::Method::kRunningStatement: what a session of the node runs, or ran last; empty: there is no such session.
struct RunningStatementRequest {
  int32_t pid = 0;
  template <class V> void Visit(V& v) { v(1, pid); }
};
struct RunningStatementResponse {
  std::string text;
  template <class V> void Visit(V& v) { v(1, text); }
};
// runtime::Method::kSessionCount: how many of the node's sessions are in a database.
struct SessionCountRequest {
  uint64_t database = 0;
  template <class V> void Visit(V& v) { v(1, database); }
};
struct SessionCountResponse {
  uint64_t count = 0;
  template <class V> void Visit(V& v) { v(1, count); }
};
struct SessionSignalResponse {
  uint8_t found = 0;
  template <class V> void Visit(V& v) { v(1, found); }
};

// runtime::Method::kRetireNode, a call by address: the node is to leave the cluster for good. Asked again, it tells how far that
// is.
struct RetireNodeRequest {
  NodeId node;
  template <class V> void Visit(V& v) { v(1, node); }
};
struct RetireNodeResponse {
  uint64_t replicas_left = 0;
  uint64_t stuck = 0;  // of those: there is no other node for them
  uint8_t live = 0;
  uint8_t gone = 0;    // it is no member any more
  template <class V> void Visit(V& v) { v(1, replicas_left); v(2, stuck); v(3, live); v(4, gone); }
};

// runtime::Method::kLockList: the locks of the ranges whose lease the node has.
struct LockListRequest {
  uint64_t reports_max = 0;
  template <class V> void Visit(V& v) { v(1, reports_max); }
};
using LockListResponse = kv::LockList;

// runtime::Method::kRangeSplit, a call by address: ranges are to begin at these keys. An empty answer.
struct RangeSplitRequest {
  std::vector<std::string> keys;
  template <class V> void Visit(V& v) { v(1, keys); }
};

// Method::kSqlCancel.
struct CancelMessage {
  int32_t pid = 0;
  int32_t secret = 0;
  template <class V> void Visit(V& v) { v(1, pid); v(2, secret); }
};

struct UpgradeRequest {
  enum class Action : uint8_t { kShow = 0, kHold = 1, kFinalize = 2 };
  Action action = Action::kShow;
  template <class V> void Visit(V& v) { v(1, action); }
};
struct UpgradeResponse {
  uint32_t version = 0;
  bool held = false;
  template <class V> void Visit(V& v) { v(1, version); v(2, held); }
};

}  // namespace orrery::server
