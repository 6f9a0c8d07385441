// The allocator decides where leases and replicas should be, and which ranges should split or merge
// (docs/design/allocator.md). It is a pure, deterministic function. Its decisions never affect safety (R13).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/kv/placement/rule_map.h"

namespace orrery::kv {

// The nodes of a range's replicas. The first has the lease.
using Voters = std::vector<NodeId>;

// A live node that stays in the cluster.
struct AllocatorNode {
  std::string domain;   // its locality; nodes with the same one may fail together
  bool accepts = true;  // it may receive leases and replicas
};

// Per second.
struct RangeRates {
  std::map<NodeId, double> requests;   // by gateway
  double writes = 0;                   // those of the requests that write rows
  std::map<RangeId, double> partners;  // commits that include another range

  double TotalRequests() const;
  void Add(const RangeRates& other, double factor);
};

enum class Temperature : uint8_t {
  kDormant,    // hardly used for minutes: it may merge
  kCold,       // it moves to balance disks and lease counts
  kWarm,       // it had load recently, and stays where that load put it
  kHot,        // its rates are reliable, and its lease follows them
  kSustained,  // for long enough to justify copying or splitting it
};

struct AllocatorRange {
  RangeId range;
  std::string start;
  std::string end;
  Voters voters;
  std::vector<NodeId> unfit;  // voters that cannot take the lease
  int64_t bytes = 0;
  bool mergeable = false;  // into its left neighbour
  bool held = false;       // it counts, but must not change now
  Temperature temperature = Temperature::kCold;
  RangeRates rates;
  std::vector<std::string> gateway_boundaries;  // between parts that different gateways use
  std::string middle;                           // halves the load without dividing transactions; empty: no key does
  std::vector<NodeId> non_voters;
  double steady_seconds = 60;  // for how long `rates` have held, up to about a minute
};

struct ClusterState {
  std::map<NodeId, AllocatorNode> nodes;
  std::vector<AllocatorRange> ranges;  // by start key
  bool has_all_ranges = true;          // false: only those with load, so only load is balanced
  bool may_reshape = true;             // splits and merges are allowed
  int64_t range_bytes_max = int64_t{256} << 20;
  // How many more moves may begin that copy data, and that do not. The last group of ranges may exceed these.
  int64_t copies_max = 32;
  int64_t transfers_max = 500;
  RuleMap rules;
};

enum class MoveReason : uint8_t {
  kWrittenTogether,
  kNearClients,
  kLoad,
  kDisk,
  kLeaseCount,
  kDiversity,
  kSmallAndCold,
  kOperator,
};
std::string_view ReasonText(MoveReason reason);

struct RangeMove {
  RangeId range;
  MoveReason reason = MoveReason::kOperator;
  Voters from;
  Voters to;
  std::vector<std::string> split_keys;  // if there are any, `to` equals `from`
  RangeId merge_into;                   // once it is at `to`

  bool CopiesData() const;
};

// At most one move for each range. No move increases its Misplacement or takes its lease from the preferred region.
std::vector<RangeMove> Allocate(const ClusterState& state);
// Spreads all ranges of the state evenly over its nodes, whatever their load.
std::vector<RangeMove> Scatter(const ClusterState& state);
// The estimated CPU time of each node, in microseconds per second.
std::map<NodeId, double> EstimateLoad(const ClusterState& state);

}  // namespace orrery::kv
