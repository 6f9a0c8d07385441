#include "simulator/range_faults.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "orrery/kv/api/range_admin.h"

namespace orrery::cli {
namespace {

const kv::RangeDescriptor* ChooseAnyRange(ClientEnv& env, const std::vector<kv::RangeStatus>& ranges) {
  return ranges.empty() ? nullptr : &ranges[env.rng.Below(ranges.size())].descriptor;
}

// As dbctl does it.
bool AdministerRange(const runtime::Context& context, const ClientEnv& env, const kv::RangeAdminRequest& request) {
  kv::RangeAdminResponse response;
  return runtime::CallMessage(context.runtime().transport(), context.WithTimeout(5s), env.life->identity,
                              runtime::Method::kRangeAdmin, request, response)
      .ok();
}

}  // namespace

// On a whole node tables share ranges, so Database::Split does nothing. Only a new boundary counts as a split (H4).
void SplitRangeOnce(const runtime::Context& context, ClientEnv& env, SimCluster& cluster, const std::string& key) {
  const kv::Span span{key, key + '\0'};
  const auto is_boundary = [&] {
    const auto ranges = env.database.ListRanges(context.WithTimeout(5s), span);
    return ranges.ok() && !ranges->empty() && ranges->front().start == key;
  };
  if (is_boundary()) return;
  const bool done = cluster.options().stack == NodeStack::kServer
                        ? AdministerRange(context, env, {kv::RangeAdminRequest::Kind::kSplit, span})
                        : env.database.Split(context, key).ok();
  cluster.report().Count(done && is_boundary() ? "splits asked for and done" : "splits refused");
}

void MergeRangeOnce(const runtime::Context& context, ClientEnv& env, SimCluster& cluster) {
  std::vector<kv::RangeStatus> ranges = env.life->store->ListRanges();
  std::erase_if(ranges, [](const kv::RangeStatus& range) { return range.descriptor.start <= kv::kTableDataStart; });
  const kv::RangeDescriptor* const range = ChooseAnyRange(env, ranges);
  if (range == nullptr) return;
  const bool done = AdministerRange(context, env, {.kind = kv::RangeAdminRequest::Kind::kMerge, .range = range->range});
  cluster.report().Count(done ? "merges asked for and done" : "merges refused");
}

void MoveRangeOnce(const runtime::Context& context, ClientEnv& env, SimCluster& cluster) {
  std::vector<kv::RangeStatus> ranges = env.life->store->ListRanges();
  const kv::RangeDescriptor* const range = ChooseAnyRange(env, ranges);
  if (range == nullptr) return;
  std::vector<NodeId> nodes = cluster.nodes();
  for (size_t i = 1; i < nodes.size(); ++i) std::swap(nodes[i], nodes[env.rng.Below(i + 1)]);
  nodes.resize(1 + env.rng.Below(std::min(nodes.size(), range->replicas.size())));
  const bool adds_node = std::ranges::any_of(nodes, [&](NodeId node) {
    return std::ranges::none_of(range->replicas, [&](const auto& replica) { return replica.node == node; });
  });
  const bool done = AdministerRange(
      context, env, {.kind = kv::RangeAdminRequest::Kind::kMove, .range = range->range, .nodes = std::move(nodes)});
  cluster.report().Count(done ? "moves asked for and done" : "moves refused");
  if (done && adds_node) cluster.report().Count("moves to a node without a replica");
}

}  // namespace orrery::cli
