#include "server/health/quorum_watch.h"

#include <algorithm>
#include <set>

namespace orrery::server {
namespace {

constexpr std::string_view kCondition = "no_majority";
// As long as gossip takes a node for alive.
constexpr Duration kSilenceMax = 3s;
// Looking at so many ranges takes some milliseconds, and while a node is down for long nothing changes.
constexpr uint64_t kManyRanges = 1000;
constexpr uint64_t kLooksAtMany = 10;
constexpr size_t kRangesNamed = 5;

std::string Seconds(Duration duration) { return std::to_string(duration / 1s) + " s"; }

std::string Missing(const kv::NodeState& node) {
  const std::string name = "node " + ToString(node.descriptor.node) + " (" + node.descriptor.rpc_address + ") ";
  if (node.silent_for == Duration::max()) return name + "has not responded since this node started";
  return name + "has not responded for " + Seconds(node.silent_for);
}

std::string Ranges(const std::set<RangeId>& ranges) {
  std::string text = ranges.size() == 1 ? "range " : "ranges ";
  size_t named = 0;
  for (const RangeId range : ranges) {
    if (named == kRangesNamed) return text + " and " + std::to_string(ranges.size() - named) + " more";
    text += (named++ == 0 ? "" : ", ") + ToString(range);
  }
  return text;
}

}  // namespace

void QuorumWatch::Look() {
  const std::vector<kv::NodeState> nodes = membership_.Nodes();
  if (std::all_of(nodes.begin(), nodes.end(), [](const auto& node) { return node.live; })) {
    return health_.Clear(kCondition);
  }
  const uint64_t count = store_.GetMetrics().range_count;
  if (count > kManyRanges && looks_++ % kLooksAtMany != 0) return;
  std::set<RangeId> lost;
  std::set<NodeId> members;  // of those
  const auto look_at = [&](const kv::RangeDescriptor& range) {
    if (membership_.QuorumSilence(range) <= kSilenceMax) return;
    lost.insert(range.range);
    for (const auto& replica : range.replicas) members.insert(replica.node);
  };
  const auto first = membership_.FirstRange();
  if (first) look_at(*first);
  const bool all_depends = !lost.empty();  // whoever looks for a range or a table asks range 1
  for (const auto& range : store_.ListRanges()) look_at(range.descriptor);
  if (lost.empty()) return health_.Clear(kCondition);
  std::string missing;
  for (const auto& node : nodes) {
    if (!node.live && members.contains(node.descriptor.node)) missing += (missing.empty() ? "" : ", ") + Missing(node);
  }
  const auto effect = all_depends || lost.size() >= count ? observability::Health::Effect::kBlocks
                                                          : observability::Health::Effect::kWarns;
  health_.Set(kCondition, effect,
              Ranges(lost) + (lost.size() == 1 ? " has" : " have") + " no majority of replicas: " + missing +
                  "; statements on " + (lost.size() == 1 ? "it" : "them") +
                  " fail until enough of these nodes are back",
              {{"ranges", lost.size()}});
}

}  // namespace orrery::server
