#include "server/node_retirement.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_join.h"
#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/keys.h"
#include "orrery/kv/api/residence.h"
#include "orrery/runtime/runtime.h"
#include "orrery/server/admin_messages.h"
#include "server/administration.h"
#include "server/api/membership_messages.h"

namespace orrery::server {

Status HasLeftCluster() {
  return FailedPreconditionError("this node was decommissioned: it is no longer a member of the cluster")
      .WithHint("To use the machine again, start the node with an empty store: it joins as a new one.");
}

namespace {

constexpr Duration kDrainedCheckInterval = 1s;
constexpr Duration kDrainedCheckTimeout = 10s;
constexpr Duration kTimeToBeHeard = 2s;  // several rounds of gossip

bool CanTakeReplicas(const kv::NodeState& node) {
  return node.live && !node.retired && node.descriptor.role != kv::NodeRole::kSql;
}

// While a residence has no majority, lists of ranges show one range in its place, and the others may be on any node.
bool MayBeOn(const kv::RangeDescriptor& range, NodeId node) {
  const kv::ResidenceId residence = kv::ResidenceAround(range.start);
  return range.FindNode(node) != nullptr ||
         (residence && !kv::ResidenceOfData(range.start) && kv::LocatorOf(range.end) == residence);
}

// Only the nodes of its locations can take a replica of a strict range, however many others there are.
bool MayMoveTo(const kv::RuleMap* rules, const kv::RangeDescriptor& range, const kv::NodeState& node) {
  if (!CanTakeReplicas(node) || range.FindNode(node.descriptor.node) != nullptr) return false;
  return rules == nullptr || !kv::ResidenceOfRange(range.start, range.end) ||
         rules->Find(range.start).Allows(kv::Locality(node.descriptor.locality));
}

Status LastNodesOfResidence(const kv::RangeDescriptor& range, const kv::PlacementRule& rule) {
  return FailedPreconditionError(
      "range " + ToString(range.range) + " is for strict tables and cannot leave \"" +
      absl::StrJoin(rule.regions, ",") +
      "\", where no live node would remain; add that location to the locality of three other nodes first");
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
  membership_.Retire(record.withdrawn);
  return OkStatus();
}

Status NodeRetirement::Record(const runtime::Context& context, kv::RetiredNode node) {
  const std::string key = kv::ClusterKey(kv::kRetiredNodes);
  bool is_news = false;
  kv::RetiredNode decided;
  RETURN_IF_ERROR(database_.RunTxn(context, "decommission", [&](kv::Txn& txn) -> Status {
    kv::Batch batch;
    batch.Get(key, kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, batch));
    ASSIGN_OR_RETURN(kv::RetiredNodes record, Parse(batch));
    std::optional<kv::RetiredNode> known;
    for (std::vector<kv::RetiredNode>* const list : {&record.nodes, &record.withdrawn}) {
      const auto found = std::ranges::find(*list, node.node, &kv::RetiredNode::node);
      if (found == list->end()) continue;
      known = *found;
      list->erase(found);
    }
    decided = known.value_or(node);
    // A node that was recommissioned may have replicas again, whatever the caller has last heard of it.
    is_news = !known || (known->gone == 0 &&
                         (node.gone != 0 ? !known->is_withdrawn() : known->is_withdrawn() != node.is_withdrawn()));
    if (!is_news) return OkStatus();
    decided.gone = node.gone;
    if (decided.is_withdrawn() != node.is_withdrawn()) ++decided.decision;
    (decided.is_withdrawn() ? record.withdrawn : record.nodes).push_back(decided);
    batch.Clear();
    batch.Put(key, wire::Encode(record));
    return txn.Run(context, batch);
  }));
  if (is_news)
    log_.Event(node.gone             ? "a node has left the cluster"
               : node.is_withdrawn() ? "a node is recommissioned"
                                     : "a node is decommissioned",
               {{"other", node.node}});
  membership_.Retire({decided});
  return OkStatus();
}

Status NodeRetirement::CheckRedundancy(const runtime::Context& context, const std::vector<NodeId>& leaving) const {
  std::vector<kv::PlacementNode> others = placement_.Nodes();
  std::erase_if(others, [&](const auto& node) {
    return !node.live || !node.stays() || std::ranges::count(leaving, node.node) > 0;
  });
  const auto rules = placement_.rules();
  ASSIGN_OR_RETURN(const auto ranges,
                   database_.ListRanges(context, {std::string(kv::kMinKey), std::string(kv::kMaxKey)}));
  for (const kv::RangeDescriptor& range : ranges) {
    if (std::ranges::none_of(leaving, [&](NodeId node) { return range.FindNode(node) != nullptr; })) continue;
    // The rule of the system ranges adapts to the number of nodes.
    const kv::PlacementRule rule =
        rules && range.start >= kv::UserDataStart() ? rules->Find(range.start) : kv::PlacementRule();
    const auto allowed =
        size_t(std::ranges::count_if(others, [&](const auto& node) { return rule.Allows(node.locality); }));
    const size_t needed = std::min<size_t>(rule.voters, range.VoterCount());
    if (allowed >= needed) continue;
    return FailedPreconditionError("range " + ToString(range.range) + " needs " + std::to_string(needed) +
                                   " live nodes for its replicas, but " + std::to_string(allowed) +
                                   " would remain; add a node first, or give up the redundancy with --force");
  }
  return OkStatus();
}

// Even --force cannot move these replicas, and without them no later decommissioning would complete. Dead nodes can
// always be given up.
Status NodeRetirement::CheckResidencesRemain(const runtime::Context& context,
                                             const std::vector<NodeId>& leaving) const {
  const auto rules = placement_.rules();
  std::vector<kv::PlacementNode> others = placement_.Nodes();
  std::erase_if(others, [](const auto& node) { return !node.live || !node.stays(); });
  const auto is_leaving = [&](const auto& node) { return std::ranges::count(leaving, node.node) > 0; };
  if (std::erase_if(others, is_leaving) == 0 || !rules) return OkStatus();
  ASSIGN_OR_RETURN(const auto ranges,
                   database_.ListRanges(context, {std::string(kv::kMinKey), std::string(kv::kMaxKey)}));
  for (const kv::RangeDescriptor& range : ranges) {
    if (!kv::ResidenceOfRange(range.start, range.end) || std::ranges::none_of(range.replicas, is_leaving)) continue;
    const kv::PlacementRule& rule = rules->Find(range.start);
    if (std::ranges::none_of(others, [&](const auto& node) { return rule.Allows(node.locality); }))
      return LastNodesOfResidence(range, rule);
  }
  return OkStatus();
}

// A node of an earlier release would go on removing the replicas.
Status NodeRetirement::CheckAllCanRecommission(const runtime::Context& context) const {
  for (const kv::NodeState& node : membership_.Nodes()) {
    const NodeId id = node.descriptor.node;
    if (!node.live || id == membership_.self()) continue;
    const Status asked = context.runtime().transport().Call(context, id, runtime::Method::kMembership, "").status();
    if (!asked.ok())
      return FailedPreconditionError("node " + ToString(id) +
                                     " must be ready and run this release: " + std::string(asked.message()));
  }
  return OkStatus();
}

Status NodeRetirement::Change(const runtime::Context& context, std::string_view bytes) {
  MembershipRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  RETURN_IF_ERROR(Load(context));
  const std::vector<kv::NodeState> nodes = membership_.Nodes();
  std::vector<NodeId> changed;
  for (const NodeId id : request.nodes) {
    const auto state = std::ranges::find_if(nodes, [&](const auto& node) { return node.descriptor.node == id; });
    if (state != nodes.end()) {
      if (state->retired == request.recommissions) changed.push_back(id);
    } else if (std::ranges::count(membership_.Retired(), id, &kv::RetiredNode::node) == 0) {
      return NotFoundError("the cluster has no node " + ToString(id));
    } else if (request.recommissions) {
      return FailedPreconditionError("node " + ToString(id) + " has left the cluster; start it with an empty store");
    }
  }
  if (changed.empty()) return OkStatus();
  const auto remains = [&](const auto& node) {
    return CanTakeReplicas(node) && std::ranges::count(changed, node.descriptor.node) == 0;
  };
  if (request.recommissions) RETURN_IF_ERROR(CheckAllCanRecommission(context));
  else if (std::ranges::none_of(nodes, remains))
    return FailedPreconditionError("no other live node would remain in the cluster");
  else RETURN_IF_ERROR(CheckResidencesRemain(context, changed));
  if (!request.recommissions && !request.is_forced) RETURN_IF_ERROR(CheckRedundancy(context, changed));
  if (request.only_checks) return OkStatus();
  for (const NodeId id : changed) RETURN_IF_ERROR(Record(context, {id, 0, request.recommissions ? 1U : 0U}));
  return OkStatus();
}

StatusOr<std::string> NodeRetirement::Handle(const runtime::Context& context, std::string_view bytes) {
  RetireNodeRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  RetireNodeResponse response;
  const kv::Span all{std::string(kv::kMinKey), std::string(kv::kMaxKey)};
  const std::vector<kv::NodeState> nodes = membership_.Nodes();
  if (std::ranges::any_of(membership_.Retired(), [&](const auto& r) { return r.node == request.node && r.gone; })) {
    ASSIGN_OR_RETURN(const auto ranges, database_.ListRanges(context, all));
    for (const kv::RangeDescriptor& range : ranges) response.replicas_left += range.FindNode(request.node) ? 1 : 0;
    response.gone = response.replicas_left == 0;
    return wire::Encode(response);
  }
  const auto state = std::ranges::find_if(nodes, [&](const auto& n) { return n.descriptor.node == request.node; });
  if (state == nodes.end()) return NotFoundError("the cluster has no node " + ToString(request.node));
  if (!state->retired) RETURN_IF_ERROR(Change(context, wire::Encode(MembershipRequest{{request.node}})));
  const bool shrinks_to_one = std::ranges::count_if(placement_.Nodes(), &kv::PlacementNode::stays) == 1;
  response.live = state->live;
  const auto rules = placement_.rules();
  ASSIGN_OR_RETURN(const auto ranges, database_.ListRanges(context, all));
  for (const kv::RangeDescriptor& range : ranges) {
    if (!MayBeOn(range, request.node)) continue;
    ++response.replicas_left;
    response.stuck += state->live && !shrinks_to_one && std::ranges::none_of(nodes, [&](const kv::NodeState& n) {
                        return n.descriptor.node != request.node && MayMoveTo(rules.get(), range, n);
                      });
  }
  // What is removed from a range is still on its disk for a moment.
  if (state->live) response.replicas_left = std::max(response.replicas_left, state->load.range_count);
  if (response.replicas_left == 0 && !state->live) {
    RETURN_IF_ERROR(Record(context, {request.node, 1}));
    response.gone = !membership_.Find(request.node);
  }
  return wire::Encode(response);
}

Status NodeRetirement::RecordIfEmpty(const runtime::Context& context, NodeId node) {
  ASSIGN_OR_RETURN(const auto ranges,
                   database_.ListRanges(context, {std::string(kv::kMinKey), std::string(kv::kMaxKey)}));
  const bool is_used = std::ranges::any_of(ranges, [&](const auto& range) { return MayBeOn(range, node); });
  if (is_used) return OkStatus();
  // After its own pause or partition, this node takes all others for silent. It has just reached a majority again.
  RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kTimeToBeHeard));
  return membership_.IsLive(node) ? OkStatus() : Record(context, {node, 1});
}

void NodeRetirement::Run(const runtime::Context& context) {
  while (context.runtime().scheduler().SleepFor(context, kDrainedCheckInterval).ok()) {
    for (const kv::NodeState& node : membership_.Nodes()) {
      const bool was_drained = node.retired && node.silent_for != Duration::max() && node.load.range_count == 0;
      if (!was_drained || node.live) continue;
      IgnoreError(RecordIfEmpty(context.WithTimeout(kDrainedCheckTimeout), node.descriptor.node),
                  "the next round retries");
    }
  }
}

}  // namespace orrery::server
