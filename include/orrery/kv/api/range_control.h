// The commands with which the allocator and operators observe and reshape the ranges of a store
// (docs/design/allocator.md). Plain data; docs/formats/admin_messages.md documents the bytes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/kv/api/descriptor.h"
#include "orrery/runtime/transport.h"

namespace orrery::kv {

// One batch that a leaseholder received. Long keys are truncated.
struct RequestSample {
  std::string key;    // of a random request of the batch
  std::string first;  // the lowest and the highest key of the batch; both empty if it has only `key`
  std::string last;
  NodeId gateway;
  bool writes = false;
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, first);
    v(3, last);
    v(4, gateway);
    v(5, writes);
  }
};

// The keys of a commit over several ranges.
struct CommitSample {
  std::vector<std::string> keys;
  template <class V>
  void Visit(V& v) {
    v(1, keys);
  }
};

struct GatewayRequests {
  NodeId gateway;
  double count = 0;
  template <class V>
  void Visit(V& v) {
    v(1, gateway);
    v(2, count);
  }
};

// A range as its leaseholder sees it. Counts cover the time since the store's previous report.
struct RangeActivity {
  RangeDescriptor descriptor;
  int64_t bytes = 0;
  bool mergeable = false;     // no user asked for the boundary at its start
  std::vector<NodeId> unfit;  // replicas that cannot take the lease: learners, and silent or unhealthy voters
  std::vector<GatewayRequests> requests;
  double writes = 0;
  std::vector<RequestSample> samples;
  template <class V>
  void Visit(V& v) {
    v(1, descriptor);
    v(2, bytes);
    v(3, mergeable);
    v(4, unfit);
    v(5, requests);
    v(6, writes);
    v(7, samples);
  }
};

struct RangeCommand {
  enum class Kind : uint8_t {
    kReportActive = 0,  // the ranges led here that had requests; starts the counts again
    kReportAll = 1,     // the same, with idle ranges
    kList = 2,          // the ranges led here that overlap `span`, without counts
    kRelocate = 3,      // gives `range` exactly these `voters`, and the first of them its lease
    kSplit = 4,         // splits `range` at `keys`, which ascend; the parts may merge again
    kUnpin = 5,         // allows `range` to merge into its left neighbour
    kMerge = 6,         // `range` absorbs `right`; both must be led here and have the same stores
    kConfirmMerge = 7,  // succeeds once `range` durably has `generation` here, and `right` has `freeze`
  };
  Kind kind = Kind::kReportActive;
  RangeId range;
  Span span;
  std::vector<ReplicaDescriptor> voters;  // node and store
  std::vector<std::string> keys;
  RangeId right;
  bool force = false;  // kMerge: even if transactions lose their locks and must retry
  RangeGeneration generation;
  uint64_t freeze = 0;
  std::vector<RangeId> well_sampled;  // reports: ascending; a few samples of these ranges suffice
  template <class V>
  void Visit(V& v) {
    v(1, kind);
    v(2, range);
    v(3, span);
    v(4, voters);
    v(5, keys);
    v(6, right);
    v(7, force);
    v(8, generation);
    v(9, freeze);
    v(10, well_sampled);
  }
};

struct RangeCommandResult {
  std::vector<RangeActivity> ranges;
  uint64_t commit_count = 0;  // commits over several ranges through this gateway
  std::vector<CommitSample> commits;
  bool has_bad_disk = false;  // full or slow
  NodeId continue_at;         // not finished: repeat the command at this node, which probably has the lease
  template <class V>
  void Visit(V& v) {
    v(1, ranges);
    v(2, commit_count);
    v(3, commits);
    v(4, has_bad_disk);
    v(5, continue_at);
  }
};

}  // namespace orrery::kv
