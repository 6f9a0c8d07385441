#include "orrery/monitoring/health_report.h"

#include <algorithm>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "orrery/base/json_dump.h"
#include "orrery/monitoring/monitor.h"

namespace orrery::monitoring {
namespace {

nlohmann::json AlertJson(const MonitorSources& sources, const Alert& alert) {
  const std::string origin = (sources.has_tls ? "https://" : "http://") + sources.parts().self.http_address;
  return {{"id", alert.id},
          {"alert", alert.name},
          {"title", TitleOf(alert)},
          {"subject", alert.subject},
          {"node", alert.node},
          {"severity", alert.is_critical ? "critical" : "warning"},
          {"status", alert.resolved == 0 ? "firing" : "resolved"},
          {"summary", alert.summary},
          {"raised", alert.raised},
          {"resolved", alert.resolved == 0 ? nlohmann::json() : nlohmann::json(alert.resolved)},
          {"runbook", origin + RunbookOf(alert.name)}};
}

nlohmann::json NodeHealthJson(const kv::NodeState& node, const MonitorResponse* response) {
  const auto or_null = [](std::optional<double> value) { return value ? nlohmann::json(*value) : nlohmann::json(); };
  const char* const state = response != nullptr && !response->vitals.ready ? "not ready"
                            : response == nullptr && node.live             ? "unreachable"
                            : node.retired                                 ? "decommissioning"
                            : node.live                                    ? "live"
                            : node.load.draining != 0                      ? "stopped"
                                                                           : "unreachable";
  nlohmann::json json = {{"node", node.descriptor.node.value()}, {"state", state},
                         {"locality", node.descriptor.locality}, {"version", node.descriptor.version},
                         {"sql", node.descriptor.sql_address},   {"http", node.descriptor.http_address}};
  if (!node.live && node.silent_for != Duration::max()) json["silent_seconds"] = node.silent_for / 1s;
  if (response == nullptr) return json;
  const NodeVitals& vitals = response->vitals;
  if (!vitals.store_key.empty()) json["encryption_key"] = vitals.store_key;
  json.update({{"uptime_seconds", response->uptime_seconds},
               {"cpu", vitals.cpu},
               {"cpu_peak", vitals.cpu_peak},
               {"memory_bytes", vitals.memory_bytes},
               {"disk_free_bytes", vitals.disk_free_bytes},
               {"store_bytes", vitals.store_bytes},
               {"disk_bytes_per_day", or_null(vitals.disk_bytes_per_day)},
               {"days_until_full", or_null(DaysUntilFull(vitals))},
               {"trend_seconds", vitals.trend_seconds},
               {"ranges", vitals.ranges},
               {"leases", vitals.leases},
               {"connections", vitals.connections}});
  return json;
}

// Each node derives some conditions from the same records of the cluster.
bool IsSameProblem(const Alert& one, const Alert& other) {
  constexpr std::string_view kShared[] = {"audit_faults", "lost_changes", "recovered", "stuck_follower",
                                          "writes_paused"};
  if (one.name != other.name || one.subject != other.subject) return false;
  return one.id == other.id ||
         (one.name == "condition" && std::ranges::count(kShared, std::string_view(one.subject)) > 0);
}

// Zero for a cluster that is meant to have a single replica.
uint64_t CountLackingRanges(const ReplicaCensus& census, const std::vector<MonitorResponse>& responses) {
  constexpr uint64_t kReplicas = 3;
  const auto expects_replicas = [](const MonitorResponse& one) { return one.vitals.expected_stores >= kReplicas; };
  return census.lacking +
         (census.stores >= kReplicas || std::ranges::any_of(responses, expects_replicas) ? census.unreplicated : 0);
}

// An alert outlasts its cause by two ticks.
bool IsRefuted(const Alert& alert, const MonitorResponse& reporter, const std::vector<MonitorResponse>& all) {
  if (alert.resolved != 0) return false;
  if (alert.name == "ranges_unavailable") return reporter.vitals.ready && reporter.vitals.unavailable_ranges == 0;
  if (alert.name != "node_dead" && alert.name != "network_partition") return false;
  const auto is_subject = [&](const MonitorResponse& one) {
    return ToString(one.node) == alert.subject && one.vitals.ready;
  };
  const auto hears_all = [&](const MonitorResponse& one) { return one.vitals.live_peers.size() == all.size(); };
  return std::ranges::any_of(all, is_subject) && std::ranges::all_of(all, hears_all);
}

std::vector<Alert> MergeAlerts(const std::vector<MonitorResponse>& responses) {
  constexpr int64_t kSameIncidentSeconds = 30;
  std::vector<Alert> merged;
  for (const MonitorResponse& response : responses) {
    for (const Alert& alert : response.alerts) {
      if (IsRefuted(alert, response, responses)) continue;
      const auto known = std::ranges::find_if(merged, [&](const Alert& other) {
        return std::abs(other.resolved - alert.resolved) <= kSameIncidentSeconds && IsSameProblem(other, alert);
      });
      if (known == merged.end()) merged.push_back(alert);
      else known->raised = std::min(known->raised, alert.raised);
    }
  }
  const auto rules = AlertRules();
  std::ranges::stable_sort(merged, {}, [&](const Alert& alert) {
    return std::tuple(alert.resolved != 0, -alert.resolved,
                      std::ranges::find(rules, std::string_view(alert.name), &AlertRule::name) - rules.begin());
  });
  return merged;
}

}  // namespace

Diagnosis MeasureHealth(const runtime::Context& context, Monitor& monitor) {
  Diagnosis diagnosis{.responses = monitor.Gather(context, {.probes = true})};
  const NodeId self = monitor.sources().parts().self.node;
  const auto own = std::ranges::find(diagnosis.responses, self, &MonitorResponse::node);
  const auto has = [&](std::string Alert::*field, std::string_view value) {
    return std::ranges::any_of(own->alerts,
                               [&](const Alert& alert) { return alert.resolved == 0 && alert.*field == value; });
  };
  if (own != diagnosis.responses.end() && own->vitals.ready && !has(&Alert::subject, "writes_failing") &&
      !has(&Alert::name, "ranges_under_replicated")) {
    const StatusOr<ReplicaCensus> census = monitor.sources().census(context.WithTimeout(5s));
    const uint64_t lacking = census.ok() ? CountLackingRanges(*census, diagnosis.responses) : 1;
    Alert alert = NewAlert(AlertRuleNamed("ranges_under_replicated"), self.value(), "", double(lacking));
    if (!census.ok()) alert.summary = "The replicas of the ranges could not be counted";
    const bool refuses_writes = census.ok() && census->outside > 0;
    if (refuses_writes)
      alert.summary = "Strict tables refuse writes, because a node's --locality is outside their regions";
    alert.raised = Duration(context.runtime().clock().WallNowNs()) / 1s;
    diagnosis.has_single_replicas = census.ok() && census->unreplicated > 0;
    if (lacking > 0 || refuses_writes) own->alerts.push_back(std::move(alert));
  }
  diagnosis.alerts = MergeAlerts(diagnosis.responses);
  diagnosis.time = context.runtime().clock().MonoNow();
  return diagnosis;
}

std::optional<double> DaysUntilFull(const NodeVitals& vitals) {
  const double growth = vitals.disk_bytes_per_day.value_or(0);
  if (growth * 3650 <= double(vitals.disk_free_bytes)) return std::nullopt;
  return double(vitals.disk_free_bytes) / growth;
}

std::string HealthReport(const runtime::Context& context, Monitor& monitor, Duration age_max) {
  const Diagnosis diagnosis = monitor.Diagnose(context, age_max);
  const std::vector<MonitorResponse>& responses = diagnosis.responses;
  const StatusParts parts = monitor.sources().parts();
  std::vector<kv::NodeState> members(1);
  members[0].descriptor = parts.self;
  if (parts.membership != nullptr) members = parts.membership->Nodes();
  auto nodes = nlohmann::json::array(), alerts = nlohmann::json::array();
  size_t live = 0;
  for (const kv::NodeState& node : members) {
    const auto is_successor = [&](const kv::NodeState& other) {  // after the loss of a store
      return other.descriptor.node > node.descriptor.node &&
             other.descriptor.rpc_address == node.descriptor.rpc_address;
    };
    if (!node.live && (node.retired || std::ranges::any_of(members, is_successor))) continue;
    const auto response = std::ranges::find(responses, node.descriptor.node, &MonitorResponse::node);
    nodes.push_back(NodeHealthJson(node, response == responses.end() ? nullptr : &*response));
    live += node.live && response != responses.end() && response->vitals.ready;
  }
  const std::vector<Alert>& merged = diagnosis.alerts;
  for (const Alert& alert : merged) alerts.push_back(AlertJson(monitor.sources(), alert));
  const auto firing = std::ranges::count(merged, 0, &Alert::resolved);
  const bool is_critical =
      2 * live <= nodes.size() ||
      std::any_of(merged.begin(), merged.begin() + firing, [](const Alert& alert) { return alert.is_critical; });
  std::string summary = absl::StrCat(live, " of ", nodes.size(), nodes.size() == 1 ? " node" : " nodes", " serving");
  const bool is_healthy = firing == 0 && live == nodes.size();
  if (is_healthy) summary = "The cluster is healthy: " + summary + ", no alerts";
  if (is_healthy && live > 1 && diagnosis.has_single_replicas) summary += ", but its data has a single replica";
  if (firing > 0) summary = merged[0].summary;
  if (firing > 1) absl::StrAppend(&summary, " (and ", firing - 1, firing == 2 ? " more alert)" : " more alerts)");
  if (!is_healthy &&
      std::ranges::any_of(responses, [](const MonitorResponse& one) { return one.vitals.unavailable_ranges > 0; })) {
    summary = (2 * live <= nodes.size() ? "The cluster serves no statements, because it has lost its quorum. "
                                        : "Some data is unavailable, because its ranges have lost their quorum. ") +
              summary;
  }
  return DumpJson(nlohmann::json{{"cluster", parts.cluster_id},
                                 {"node", parts.self.node.value()},
                                 {"time", Duration(context.runtime().clock().WallNowNs()) / 1s},
                                 {"status", is_healthy    ? "healthy"
                                            : is_critical ? "critical"
                                                          : "warning"},
                                 {"summary", summary},
                                 {"nodes", nodes},
                                 {"alerts", alerts}});
}

std::string HistoryReport(const runtime::Context& context, Monitor& monitor, const HistoryQuery& query) {
  auto all = nlohmann::json::array();
  for (const MonitorResponse& response : monitor.Gather(context, {Monitor::Topic::kHistory, query})) {
    for (const TimeSeries& series : response.series) {
      all.push_back({{"node", response.node.value()},
                     {"name", series.name},
                     {"labels", series.labels},
                     {"times", series.times},
                     {"values", series.values}});
    }
  }
  return DumpJson(all);
}

std::string AlertNotification(const MonitorSources& sources, const Alert& alert) {
  nlohmann::json json = AlertJson(sources, alert);
  json["cluster"] = sources.parts().cluster_id;
  json["text"] = (alert.resolved == 0 ? "OrreryDB: " : "OrreryDB, resolved: ") + alert.summary;  // for chat services
  return DumpJson(json);
}

}  // namespace orrery::monitoring
