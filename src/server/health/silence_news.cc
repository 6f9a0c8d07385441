#include "server/health/silence_news.h"

#include <algorithm>
#include <string>

namespace orrery::server {
namespace {

// Nodes that were not heard of since this one started may be about to tell of themselves.
constexpr uint64_t kFirstLooks = 5;

bool ShouldBeHeard(const kv::NodeState& node, const std::vector<kv::NodeState>& all) {
  if (node.retired || node.descriptor.role == kv::NodeRole::kSql) return false;
  if (node.load.draining != 0 && node.silent_for < SilenceNews::kRestartMax) return false;
  // One that lost its store comes back under another number.
  return std::ranges::none_of(all, [&](const kv::NodeState& other) {
    return other.descriptor.node > node.descriptor.node && other.descriptor.rpc_address == node.descriptor.rpc_address;
  });
}

}  // namespace

void SilenceNews::Look(const std::vector<kv::NodeState>& nodes) {
  const runtime::MutexLock lock(mutex_);
  ++looks_;
  for (const kv::NodeState& node : nodes) {
    const NodeId id = node.descriptor.node;
    if (node.live || !ShouldBeHeard(node, nodes)) {
      if (silent_.erase(id) != 0 && node.live) log_.Event("a silent node is back", {{"other", id}});
      continue;
    }
    const bool was_heard = node.silent_for != Duration::max();
    if (!was_heard && looks_ < kFirstLooks) continue;
    if (!silent_.insert(id).second) continue;
    const std::string since = was_heard ? std::to_string(node.silent_for / 1s) + " s" : "this node's start";
    log_.Warning("a node is silent", {{"other", id}, {"rpc", node.descriptor.rpc_address}, {"since", since}});
  }
  std::erase_if(silent_, [&](NodeId id) {  // it has left the cluster
    return std::ranges::none_of(nodes, [&](const kv::NodeState& node) { return node.descriptor.node == id; });
  });
}

bool SilenceNews::IsSilent(NodeId node) const {
  const runtime::MutexLock lock(mutex_);
  return silent_.contains(node);
}

}  // namespace orrery::server
