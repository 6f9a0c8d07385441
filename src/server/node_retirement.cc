#include "server/node_retirement.h"

#include <algorithm>
#include <optional>

#include "orrery/kv/api/keys.h"
#include "orrery/server/admin_messages.h"

namespace orrery::server {

Status HasLeftCluster() {
  return FailedPreconditionError("this node was decommissioned: it is no longer a member of the cluster")
      .WithHint("To use the machine again, start the node with an empty store: it joins as a new one.");
}

namespace {

bool CanTakeReplicas(const kv::NodeState& node) {
  return node.live && !node.retired && node.descriptor.role != kv::NodeRole::kSql;
}

StatusOr<kv::RetiredNodes> Parse(const kv::Batch& batch) {
  kv::RetiredNodes record;
  const auto* got = batch.responses.empty() ? nullptr : std::get_if<kv::GetResponse>(&batch.responses[0]);
  if (!got) return DataLossError("malformed response to a read");
  if (got->value) RETURN_IF_ERROR(wire::Decode(*got->value, record));
  return record;
}

}  // namespace

Status NodeRetirement::Load(const runtime::Context& context) {
  kv::Batch batch;
  batch.Get(kv::ClusterKey(kv::kRetiredNodes));
  RETURN_IF_ERROR(database_.Read(context, batch));
  ASSIGN_OR_RETURN(const kv::RetiredNodes record, Parse(batch));
  membership_.Retire(record.nodes);
  return OkStatus();
}

Status NodeRetirement::Record(const runtime::Context& context, kv::RetiredNode node) {
  const std::string key = kv::ClusterKey(kv::kRetiredNodes);
  bool is_news = false;
  RETURN_IF_ERROR(database_.RunTxn(context, "decommission", [&](kv::Txn& txn) -> Status {
    kv::Batch batch;
    batch.Get(key, kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, batch));
    ASSIGN_OR_RETURN(kv::RetiredNodes record, Parse(batch));
    auto known = std::ranges::find_if(record.nodes, [&](const kv::RetiredNode& r) { return r.node == node.node; });
    is_news = known == record.nodes.end() || known->gone < node.gone;
    if (!is_news) return OkStatus();
    if (known == record.nodes.end()) {
      record.nodes.push_back(node);
    } else {
      known->gone = node.gone;
    }
    batch.Clear();
    batch.Put(key, wire::Encode(record));
    return txn.Run(context, batch);
  }));
  if (is_news)
    log_.Event(node.gone ? "a node has left the cluster" : "a node is decommissioned", {{"other", node.node}});
  membership_.Retire({node});
  return OkStatus();
}

StatusOr<std::string> NodeRetirement::Handle(const runtime::Context& context, std::string_view bytes) {
  RetireNodeRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  RetireNodeResponse response;
  const auto retired = membership_.Retired();
  response.gone = std::ranges::any_of(retired, [&](const auto& r) { return r.node == request.node && r.gone; });
  if (response.gone) return wire::Encode(response);
  const std::vector<kv::NodeState> nodes = membership_.Nodes();
  const auto state = std::ranges::find_if(nodes, [&](const auto& n) { return n.descriptor.node == request.node; });
  if (state == nodes.end()) return NotFoundError("the cluster has no node " + ToString(request.node));
  const bool others = std::ranges::any_of(
      nodes, [&](const auto& n) { return CanTakeReplicas(n) && n.descriptor.node != request.node; });
  if (!others) return FailedPreconditionError("no other live node would remain in the cluster");
  if (!state->retired) RETURN_IF_ERROR(Record(context, {request.node, 0}));
  response.live = state->live;
  ASSIGN_OR_RETURN(const auto ranges,
                   database_.ListRanges(context, {std::string(kv::kMinKey), std::string(kv::kMaxKey)}));
  for (const kv::RangeDescriptor& range : ranges) {
    if (!range.FindNode(request.node)) continue;
    ++response.replicas_left;
    response.stuck +=
        state->live && std::ranges::none_of(nodes, [&](const kv::NodeState& n) {
          return CanTakeReplicas(n) && n.descriptor.node != request.node && !range.FindNode(n.descriptor.node);
        });
  }
  // What is removed from a range is still on its disk for a moment.
  if (state->live) response.replicas_left = std::max(response.replicas_left, state->load.range_count);
  if (response.replicas_left == 0 && !state->live) {
    RETURN_IF_ERROR(Record(context, {request.node, 1}));
    response.gone = 1;
  }
  return wire::Encode(response);
}

}  // namespace orrery::server
