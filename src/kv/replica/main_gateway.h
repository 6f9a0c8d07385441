// MainGateway: through which node a range's requests come, so that its lease can go there (kv/placement/placement.cc).
// A hint, and cheap to count.
//
// Thread safety: Take, by one task at a time; the others, by many.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>

#include "orrery/base/time.h"
#include "orrery/kv/api/descriptor.h"

namespace orrery::kv {

class MainGateway {
 public:
  void Count(NodeId gateway) { counts_[gateway.value() % kNodesMax].fetch_add(1, std::memory_order_relaxed); }
  // The node that has sent nearly all requests since the last Take; none, if they come from all over. Few requests
  // change nothing for some seconds: a pause of the clients is no reason to send the lease elsewhere.
  NodeId Now(const RangeDescriptor& range, MonoTime now) const;
  // As Now, but none for a lease that has only just come: requests have shown it.
  NodeId Shown(const RangeDescriptor& range, MonoTime now) const {
    return is_new_.load(std::memory_order_relaxed) ? NodeId() : Now(range, now);
  }
  // As Shown, once a lease that has come has had the time to count its requests; until then as Now.
  NodeId Likely(const RangeDescriptor& range, MonoTime now) const;
  // What each node with a replica has sent since then; nothing, if there were few requests.
  std::map<NodeId, uint64_t> Requests(const RangeDescriptor& range) const;
  // As Now, and counts anew: at each look at the range.
  NodeId Take(const RangeDescriptor& range, MonoTime now);
  // The lease has come to this node: its clients may not have begun yet.
  void Begin(NodeId self, MonoTime now) {
    Remember(self, now);
    is_new_.store(true, std::memory_order_relaxed);
  }

 private:
  static constexpr size_t kNodesMax = 16;  // by their numbers, modulo
  static constexpr uint64_t kRequestsMin = 100;
  static constexpr Duration kRemembered = std::chrono::seconds(10);

  void Remember(NodeId node, MonoTime now);

  std::atomic<uint32_t> counts_[kNodesMax] = {};
  std::atomic<uint64_t> last_{0};      // what counts while requests are few,
  std::atomic<int64_t> until_ns_{0};   // and until when
  std::atomic<bool> is_new_{false};    // no look has found many requests since Begin
};

}  // namespace orrery::kv
