// dbctl doctor, capacity and alerts (docs/guide/monitoring.md).
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cmath>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cli/dbctl.h"
#include "cli/operation/terminal_text.h"
#include "cli/table_printer.h"
#include "orrery/base/json_dump.h"
#include "orrery/monitoring/alerts.h"
#include "server/administration.h"

namespace orrery::cli {
namespace {

StatusOr<nlohmann::json> RequestHealth(const Settings& settings) {
  const StatusOr<std::string> response = AskBytes(settings, runtime::Method::kHealthReport, "");
  if (response.status().code() == Code::kUnimplemented)
    return UnavailableError("the node is in recovery mode, or runs an older release").WithHint("See dbctl dr assess.");
  ASSIGN_OR_RETURN(const std::string text, response);
  auto report = nlohmann::json::parse(text, nullptr, false);
  if (!report.is_object()) return DataLossError("malformed response");
  return report;
}

int RunDoctor(const Settings& settings) {
  auto report = RequestHealth(settings);
  if (!report.ok()) return Fail(report.status());
  const int exit_status = report->value("status", "") == "healthy" ? 0 : 1;
  if (settings.format == "json") {
    std::puts(report->dump(2).c_str());
    return exit_status;
  }
  std::printf("%s.\n", ForTerminal(report->value("summary", "")).c_str());
  for (const nlohmann::json& node : (*report)["nodes"]) {
    if (node.value("state", "") == "live") continue;
    std::printf("\nNode %d (%s) is %s.\n", node.value("node", 0), node.value("sql", "").c_str(),
                node.value("state", "").c_str());
  }
  for (const nlohmann::json& alert : (*report)["alerts"]) {
    if (alert.value("status", "") != "firing") continue;
    // Another node's clock may have given the time at which it was raised.
    const double seconds = std::max(0.0, report->value("time", 0.0) - alert.value("raised", 0.0));
    std::printf("\n%s (%s, for %.0f s)\n  %s.\n  What to do: %s\n", alert.value("alert", "").c_str(),
                alert.value("severity", "").c_str(), seconds, ForTerminal(alert.value("summary", "")).c_str(),
                alert.value("runbook", "").c_str());
  }
  return exit_status;
}

// A zone is as close to its limits as its worst node.
nlohmann::json ZoneCapacities(const nlohmann::json& nodes) {
  std::map<std::string, nlohmann::json> zones;
  for (const nlohmann::json& node : nodes) {
    nlohmann::json& zone = zones[node.value("locality", "")];
    zone["locality"] = node.value("locality", "");
    if (!node.contains("cpu")) continue;
    for (const char* const field : {"memory_bytes", "store_bytes", "disk_free_bytes", "disk_bytes_per_day"}) {
      if (node[field].is_number()) zone[field] = zone.value(field, 0.0) + node[field].get<double>();
    }
    for (const char* const field : {"cpu", "cpu_peak"})
      zone[field] = std::max(zone.value(field, 0.0), node.value(field, 0.0));
    if (const nlohmann::json& days = node["days_until_full"]; days.is_number())
      zone["days_until_full"] = std::min(zone.value("days_until_full", HUGE_VAL), days.get<double>());
  }
  auto list = nlohmann::json::array();
  for (const auto& zone : zones) list.push_back(zone.second);
  return list;
}

int RunCapacity(const Settings& settings) {
  constexpr double kGib = 1 << 30;
  auto report = RequestHealth(settings);
  if (!report.ok()) return Fail(report.status());
  const nlohmann::json &nodes = (*report)["nodes"], zones = ZoneCapacities(nodes);
  if (settings.format == "json") {
    std::puts(DumpJson(nlohmann::json{{"nodes", nodes}, {"zones", zones}}, 2).c_str());
    return 0;
  }
  TablePrinter printer(settings.format);
  printer.Begin({"node", "locality", "CPU %", "peak %", "memory GiB", "store GiB", "free GiB", "GiB/day", "days left",
                 "hours seen"});
  constexpr std::pair<const char*, double> kUnits[] = {
      {"cpu", 0.01},          {"cpu_peak", 0.01},        {"memory_bytes", kGib},
      {"store_bytes", kGib},  {"disk_free_bytes", kGib}, {"disk_bytes_per_day", kGib},
      {"days_until_full", 1}, {"trend_seconds", 3600}};
  for (const nlohmann::json* const list : {&nodes, &zones}) {
    for (nlohmann::json item : *list) {
      v1::Row row;
      *row.add_values() = TextValue(item.contains("node") ? DumpJson(item["node"]) : "all");
      *row.add_values() = TextValue(item.value("locality", ""));
      for (const auto& [field, unit] : kUnits) {
        char text[32] = "-";
        if (item[field].is_number()) std::snprintf(text, sizeof text, "%.1f", item[field].get<double>() / unit);
        *row.add_values() = TextValue(text);
      }
      printer.Add(row);
    }
  }
  printer.EndPortion();
  printer.End();
  return 0;
}

void PrintAlertRules(const std::string& format) {
  auto rules = nlohmann::ordered_json::array();
  for (const monitoring::AlertRule& rule : monitoring::AlertRules()) {
    rules.push_back({{"alert", rule.name},
                     {"metric", rule.metric},
                     {"comparison", std::string(1, rule.comparison)},
                     {"threshold", rule.threshold},
                     {"seconds", rule.seconds},
                     {"severity", rule.is_critical ? "critical" : "warning"}});
  }
  std::fputs((format == "json" ? DumpJson(rules, 2) + "\n" : monitoring::PrometheusRules()).c_str(), stdout);
}

}  // namespace

void PrintVerdict(const Settings& settings) {
  const auto report = RequestHealth(settings);
  const std::string verdict =
      report.ok() ? report->value("summary", "") : "unknown: " + std::string(report.status().message());
  std::printf("doctor: %s\n", ForTerminal(verdict).c_str());
}

std::string WithVerdict(const Settings& settings, const std::string& object) {
  const auto report = RequestHealth(settings);
  auto json = nlohmann::ordered_json::parse(object);
  json["doctor"] = {{"status", report.ok() ? report->value("status", "") : "unknown"},
                    {"summary", report.ok() ? report->value("summary", "") : std::string(report.status().message())}};
  return DumpJson(json, 2);
}

void AddMonitoringCommands(CLI::App& app) {
  AddCommand(app, "doctor", "Say what is wrong with the cluster and what to do. Exit status 0: it is healthy",
             RunDoctor);
  AddCommand(app, "capacity", "Show the headroom of each node and zone, and when the disks will be full", RunCapacity);
  CLI::App* const alerts = app.add_subcommand("alerts", "Alert rules")->require_subcommand(1);
  CLI::App* const rules = alerts->add_subcommand("rules", "Print the built-in alerts as a Prometheus rule file");
  const auto format = std::make_shared<std::string>("yaml");
  rules->add_option("--format", *format, "Output format")
      ->check(CLI::IsMember({"yaml", "json"}))
      ->capture_default_str();
  rules->callback([format] { PrintAlertRules(*format); });
}

}  // namespace orrery::cli
