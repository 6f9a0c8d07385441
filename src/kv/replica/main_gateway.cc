#include "kv/replica/main_gateway.h"

#include <algorithm>
#include <array>

namespace orrery::kv {
namespace {

// As few as the commits that gather a company (written_together.cc). The range that the others follow may have no
// other requests, and they all come back to it if it stays behind.
constexpr uint64_t kTellingMin = 10;
constexpr Duration kTimeToCount = std::chrono::seconds(2);  // has a whole period between two looks in it

}  // namespace

NodeId MainGateway::Now(const RangeDescriptor& range, MonoTime now) const {
  std::array<uint32_t, kNodesMax> counts{};
  uint64_t total = 0;
  for (size_t i = 0; i < kNodesMax; ++i) total += counts[i] = counts_[i].load(std::memory_order_relaxed);
  if (total < kRequestsMin) {
    const bool is_recent = now.ns < until_ns_.load(std::memory_order_relaxed);
    return is_recent ? NodeId(last_.load(std::memory_order_relaxed)) : NodeId();
  }
  const auto top = std::max_element(counts.begin(), counts.end());
  if (*top < total / 4 * 3) return {};
  const auto index = size_t(top - counts.begin());
  const auto is_top = [&](const ReplicaDescriptor& r) { return r.node.value() % kNodesMax == index; };
  const auto found = std::find_if(range.replicas.begin(), range.replicas.end(), is_top);
  return found == range.replicas.end() ? NodeId() : found->node;
}

NodeId MainGateway::Likely(const RangeDescriptor& range, MonoTime now) const {
  const bool is_counting = (now + (kRemembered - kTimeToCount)).ns < until_ns_.load(std::memory_order_relaxed);
  return is_counting ? Now(range, now) : Shown(range, now);
}

std::map<NodeId, uint64_t> MainGateway::Requests(const RangeDescriptor& range) const {
  std::map<NodeId, uint64_t> requests;
  uint64_t total = 0;
  for (const ReplicaDescriptor& replica : range.replicas) {
    total += requests[replica.node] = counts_[replica.node.value() % kNodesMax].load(std::memory_order_relaxed);
  }
  if (total < kTellingMin) requests.clear();
  return requests;
}

NodeId MainGateway::Take(const RangeDescriptor& range, MonoTime now) {
  const NodeId main = Now(range, now);
  uint64_t total = 0;
  for (auto& count : counts_) total += count.exchange(0, std::memory_order_relaxed);
  if (total < kRequestsMin) return main;
  Remember(main, now);
  is_new_.store(false, std::memory_order_relaxed);
  return main;
}

void MainGateway::Remember(NodeId node, MonoTime now) {
  last_.store(node.value(), std::memory_order_relaxed);
  until_ns_.store((now + kRemembered).ns, std::memory_order_relaxed);
}

}  // namespace orrery::kv
