// RangeAdmin is what users can ask about the cluster's ranges, and do to them, through SQL and dbctl.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/api/descriptor.h"
#include "orrery/kv/api/placement_rule.h"
#include "orrery/runtime/transport.h"

namespace orrery::kv {

struct RangeSummary {
  RangeDescriptor descriptor;
  NodeId leaseholder;  // zero: unknown, as are the next two
  int64_t bytes = 0;
  bool mergeable = false;
  double requests_per_second = 0;
  double writes_per_second = 0;
  std::string hot_key;                         // the most frequent one, if any stands out
  double hot_key_share = 0;                    // of the requests
  std::vector<PlacementViolation> violations;  // kCheck; not sent
  template <class V>
  void Visit(V& v) {
    v(1, descriptor);
    v(2, leaseholder);
    v(3, bytes);
    v(4, mergeable);
    v(5, requests_per_second);
    v(6, writes_per_second);
    v(7, hot_key);
    v(8, hot_key_share);
  }
};

struct RangeAdminRequest {
  enum class Kind : uint8_t {
    kList = 0,     // the ranges that overlap `span`
    kScatter = 1,  // spreads them over the nodes
    kSplit = 2,    // creates or pins a boundary at the start of `span`
    kUnsplit = 3,  // unpins the boundaries in `span`
    kMove = 4,     // `range` gets replicas on all of `nodes`, and the first of them its lease
    kMerge = 5,    // merges `range` into its left neighbour now, even if its boundary is pinned
    kCheck = 6,    // as kList, and compares each range with its placement rule
  };
  Kind kind = Kind::kList;
  Span span{std::string(kMinKey), std::string(kMaxKey)};
  RangeId range;
  std::vector<NodeId> nodes;
  bool forwarded = false;  // to the node that runs the allocator
  template <class V>
  void Visit(V& v) {
    v(1, kind);
    v(2, span);
    v(3, range);
    v(4, nodes);
    v(5, forwarded);
  }
};

struct RangeAdminResponse {
  std::vector<RangeSummary> ranges;  // kList
  uint64_t changed = 0;              // the number of ranges that were moved, merged or unpinned
  template <class V>
  void Visit(V& v) {
    v(1, ranges);
    v(2, changed);
  }
};

using RangeAdmin = std::function<StatusOr<RangeAdminResponse>(const runtime::Context&, const RangeAdminRequest&)>;

}  // namespace orrery::kv
