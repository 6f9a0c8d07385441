#include "server/http/status_service.h"

#include <nlohmann/json.hpp>

#include "orrery/base/hash.h"
#include "orrery/base/json_dump.h"

namespace orrery::server {
namespace {

using Json = nlohmann::ordered_json;
constexpr Duration kStatusTimeout = 2s;

RangeReport ReportOf(const kv::RangeStatus& status) {
  RangeReport report;
  report.descriptor = status.descriptor;
  report.lease = status.lease;
  report.lease_here = status.lease_valid_here || status.lease_rests_here;
  report.term = status.raft.term;
  report.leader = status.raft.leader;
  report.commit = status.raft.commit;
  report.applied = status.raft.applied;
  report.live_bytes = status.stats.live_bytes;
  report.live_count = status.stats.live_count;
  report.raft_log_bytes = status.raft_log_bytes;
  return report;
}

Json RangeJson(const RangeReport& range) {
  Json replicas = Json::array();
  for (const auto& replica : range.descriptor.replicas) {
    replicas.push_back({{"node", replica.node.value()},
                        {"replica", replica.replica.value()},
                        {"type", replica.type == kv::ReplicaType::kVoter ? "voter"
                                 : replica.is_settled()                  ? "non-voter"
                                                                         : "changing"}});
  }
  return {{"range", range.descriptor.range.value()},
          {"start", Printable(range.descriptor.start)},
          {"end", Printable(range.descriptor.end)},
          {"generation", range.descriptor.generation.value()},
          {"replicas", replicas},
          {"leaseholder", range.lease.holder.node.value()},
          {"lease_here", range.lease_here != 0},
          {"lease_sequence", range.lease.sequence.value()},
          {"term", range.term.value()},
          {"leader_replica", range.leader.value()},
          {"commit", range.commit.value()},
          {"applied", range.applied.value()},
          {"live_bytes", range.live_bytes},
          {"live_count", range.live_count},
          {"raft_log_bytes", range.raft_log_bytes}};
}

}  // namespace

NodeReport StatusService::Local(const monitoring::StatusParts& parts, const StatusRequest& request) {
  NodeReport report;
  report.node = parts.self;
  report.live = 1;
  report.ready = parts.ready ? 1 : 0;
  for (const auto& condition : sources_.health.Conditions()) {
    const bool blocks = condition.effect == observability::Health::Effect::kBlocks;
    report.conditions.push_back({condition.name, condition.reason, blocks, condition.since_wall_ns});
    if (blocks) report.ready = 0;
  }
  report.sql_connections = parts.sql_connections;
  report.store_key = parts.store_key;
  report.sql_memory_bytes = sources_.sql_memory.used_bytes();
  report.sql_memory_limit_bytes = sources_.sql_memory.limit_bytes();
  report.uptime_ns = (sources_.runtime.clock().MonoNow() - sources_.started).count();
  if (!parts.store) return report;
  const kv::StoreMetrics metrics = parts.store->GetMetrics();
  report.range_count = metrics.range_count;
  report.lease_count = metrics.lease_count;
  report.damaged_replicas = metrics.damaged_count;
  report.replica_changes = metrics.changes_under_way;
  const kv::RangeTrouble trouble = parts.store->CountTrouble();
  report.under_replicated_ranges = trouble.under_replicated;
  report.unavailable_ranges = trouble.unavailable;
  if (!request.with_ranges) return report;
  for (const auto& status : parts.store->ListRanges()) report.ranges.push_back(ReportOf(status));
  return report;
}

NodeReport StatusService::Ask(const runtime::Context& context, const kv::NodeState& node, const StatusRequest& request) {
  NodeReport report;
  report.node = node.descriptor;
  report.live = node.live;
  if (!node.live) {
    report.error = "not heard from lately";
    return report;
  }
  StatusRequest question = request;
  question.scope = StatusScope::kNode;
  StatusResponse answer;
  const Status asked = runtime::CallMessage(sources_.runtime.transport(), context.WithTimeout(kStatusTimeout),
                                            node.descriptor.node, runtime::Method::kStoreStatus, question, answer);
  if (asked.ok() && answer.nodes.size() == 1) return answer.nodes[0];
  report.error = asked.ok() ? "malformed answer" : std::string(asked.message());
  return report;
}

StatusResponse StatusService::Collect(const runtime::Context& context, const StatusRequest& request) {
  StatusResponse response;
  const monitoring::StatusParts parts = sources_.parts();
  response.cluster_id = parts.cluster_id;
  response.cluster_version = sources_.version.active();
  if (request.scope == StatusScope::kNode || !parts.membership) {
    response.nodes.push_back(Local(parts, request));
    return response;
  }
  for (const auto& node : parts.membership->Nodes()) {
    const bool here = node.descriptor.node == parts.self.node;
    response.nodes.push_back(here ? Local(parts, request) : Ask(context, node, request));
    response.nodes.back().draining = node.load.draining;
    response.nodes.back().retired = node.retired;
  }
  return response;
}

std::string StatusToJson(const StatusResponse& status) {
  Json nodes = Json::array();
  for (const auto& node : status.nodes) {
    Json entry = {{"node", node.node.node.value()},
                  {"live", node.live != 0},
                  {"ready", node.ready != 0},
                  {"draining", node.draining != 0},
                  {"decommissioned", node.retired != 0},
                  {"sql", node.node.sql_address},
                  {"rpc", node.node.rpc_address},
                  {"http", node.node.http_address},
                  {"locality", node.node.locality},
                  {"role", kv::RoleName(node.node.role)},
                  {"version", node.node.version},
                  {"understands", kv::UnderstoodBy(node.node)},
                  {"uptime_seconds", node.uptime_ns / 1'000'000'000},
                  {"ranges", node.range_count},
                  {"leases", node.lease_count},
                  {"damaged_replicas", node.damaged_replicas},
                  {"under_replicated_ranges", node.under_replicated_ranges},
                  {"unavailable_ranges", node.unavailable_ranges},
                  {"replica_changes", node.replica_changes},
                  {"sql_connections", node.sql_connections},
                  {"sql_memory_bytes", node.sql_memory_bytes},
                  {"sql_memory_limit_bytes", node.sql_memory_limit_bytes}};
    if (!node.store_key.empty()) entry["encryption_key"] = node.store_key;
    if (!node.error.empty()) entry["error"] = node.error;
    Json conditions = Json::array();
    for (const auto& condition : node.conditions) {
      conditions.push_back({{"condition", condition.name},
                            {"reason", condition.reason},
                            {"blocks", condition.blocks != 0},
                            {"since_unix_seconds", condition.since_wall_ns / 1'000'000'000}});
    }
    entry["conditions"] = conditions;
    if (!node.ranges.empty()) {
      Json ranges = Json::array();
      for (const auto& range : node.ranges) ranges.push_back(RangeJson(range));
      entry["range_list"] = ranges;
    }
    nodes.push_back(entry);
  }
  return DumpJson(Json{{"cluster", status.cluster_id},
                       {"cluster_version", std::max(status.cluster_version, kv::kFirstClusterVersion)},
                       {"nodes", nodes}},
                  2) +
         "\n";
}

}  // namespace orrery::server
