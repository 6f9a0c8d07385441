#include "orrery/monitoring/alerts.h"

#include <algorithm>
#include <cmath>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "orrery/base/assert.h"

namespace orrery::monitoring {
namespace {

std::string SummaryOfRule(const AlertRule& rule, const std::string& node, const std::string& subject,
                          const std::string& value) {
  return absl::StrReplaceAll(std::string(rule.summary), {{"{node}", node}, {"{subject}", subject}, {"{value}", value}});
}

// The value of the only label.
std::string SubjectOf(const std::string& labels) {
  const size_t quote = labels.find('"');
  return quote == std::string::npos ? "" : labels.substr(quote + 1, labels.size() - quote - 2);
}

bool Violates(const AlertRule& rule, const std::string& subject, double value) {
  const bool counts =
      rule.subjects.empty() || ("|" + std::string(rule.subjects) + "|").find("|" + subject + "|") != std::string::npos;
  return counts && (rule.comparison == '>' ? value > rule.threshold : value < rule.threshold);
}

}  // namespace

std::span<const AlertRule> AlertRules() {
  // clang-format off
  static constexpr AlertRule kRules[] = {
      {"network_partition", "orrery_node_peer_cut_off", "peer", '>', 0, 10, true,
       "Node {subject} is running, but cut off from other nodes"},
      {"node_dead", "orrery_node_peer_down", "peer", '>', 0, 10, true, "Node {subject} is down"},
      {"ranges_unavailable", "orrery_kv_unavailable_ranges", "", '>', 0, 30, true,
       "Ranges without a quorum, as seen by node {node}: {value}"},
      {"disk_filling", "orrery_node_disk_full_seconds", "", '<', 3600, 10, true,
       "The disk of node {node} will be full in {value} seconds at the current rate"},
      {"disk_low", "orrery_node_disk_free_ratio", "", '<', 0.05, 20, false,
       "Less than 5% of the disk of node {node} is free"},
      {"slow_disk", "orrery_storage_recent_sync_seconds", "", '>', 0.1, 30, false,
       "A synced write on node {node} takes {value} seconds"},
      {"clock_offset", "orrery_node_clock_offset_ratio", "", '>', 0.5, 20, false,
       "The clock of node {node} is off by {value} of the maximum offset"},
      {"condition", "orrery_node_condition", "condition", '>', 0, 20, false,
       "Node {node} has the condition {subject}"},
      {"blocking_transaction", "orrery_sql_blocked_statements", "blocker", '>', 0, 20, false,
       "The transaction of process {subject} is blocking other statements"},
      {"statement_slowdown", "orrery_sql_statement_slowdown_ratio", "queryid", '>', 1, 20, false,
       "A frequent statement takes {value} times as long as usual"},
      {"hot_key", "orrery_kv_hot_key_requests_per_second", "", '>', 100, 20, false,
       "One key receives {value} requests a second"},
      {"write_stalls", "orrery_storage_stall_seconds_total", "", '>', 0.1, 60, false,
       "Compaction on node {node} is not keeping up with writes"},
      {"overload", "orrery_kv_admission_wait_seconds_total", "", '>', 4, 60, false,
       "Writes are queueing on node {node}, because a disk cannot keep up"},
      {"garbage_collection_behind", "orrery_kv_garbage_overdue_seconds", "", '>', 1800, 60, false,
       "Garbage collection on node {node} is {value} seconds behind"},
      {"replication_lag", "orrery_raft_lag_entries", "peer", '>', 10'000, 60, false,
       "A replica on node {subject} is {value} log entries behind"},
      {"ranges_under_replicated", "orrery_kv_under_replicated_ranges", "", '>', 0, 600, false,
       "Ranges that lack a replica, as seen by node {node}: {value}"},
      {"feed_stalled", "orrery_feed_lag_seconds", "feed", '>', 90, 20, false,
       "The change feed of job {subject} is {value} seconds behind"},
      {"logical_replication_behind", "orrery_logical_lag_seconds", "consumer", '>', 300, 20, false,
       "The {subject} is {value} seconds behind"},
      {"server_errors", "orrery_sql_errors_total", "class", '>', 0, 300, false,
       "Node {node} keeps returning errors of class {subject}", "53|57|58|XX"},
      {"unusual_level", "orrery_node_deviation_ratio", "signal", '>', 1, 60, false,
       "The {subject} on node {node} is {value} times its usual level"},
  };
  // clang-format on
  return kRules;
}

std::string RunbookOf(std::string_view alert) { return "/#/runbook/" + std::string(alert); }

const AlertRule& AlertRuleNamed(std::string_view name) {
  const auto rule = std::ranges::find(AlertRules(), name, &AlertRule::name);
  ORRERY_ASSERT(rule != AlertRules().end(), "the alert has a rule");
  return *rule;
}

std::string TitleOf(const Alert& alert) {
  std::string title = absl::StrReplaceAll(alert.name == "condition" ? alert.subject : alert.name, {{"_", " "}});
  if (!title.empty()) title[0] = absl::ascii_toupper(title[0]);
  return title;
}

Alert NewAlert(const AlertRule& rule, uint64_t node, const std::string& subject, double value) {
  // Under these conditions, statements fail or data is lost.
  constexpr std::string_view kCritical[] = {"audit_faults",   "clock",          "full_disk",    "lost_changes",
                                            "outdated_store", "writes_failing", "writes_paused"};
  const std::string name(rule.name);
  const bool is_about_node = rule.summary.find("{node}") != std::string_view::npos;
  const double shown = value < 10 ? std::round(value * 100) / 100 : std::round(value);
  return {.name = name,
          .subject = subject,
          .node = node,
          .is_critical =
              rule.is_critical || (name == "condition" && std::ranges::count(kCritical, std::string_view(subject)) > 0),
          .summary = SummaryOfRule(rule, absl::StrCat(node), subject, absl::StrCat(shown)),
          .id = absl::StrCat(name, "/", is_about_node ? node : 0, "/", subject)};
}

std::string PrometheusRules() {
  std::string out = R"(# Generated by: dbctl alerts rules
groups:
  - name: orrery
    rules:
      - alert: OrreryNodeDown
        expr: up{job="orrery"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not respond"
          runbook: "guide/alerts.md#node_dead"
)";
  for (const AlertRule& rule : AlertRules()) {
    const std::string label(rule.label), words(rule.name);
    std::string name = "Orrery";
    for (size_t i = 0; i < words.size(); ++i) {
      if (words[i] != '_') name += i == 0 || words[i - 1] == '_' ? absl::ascii_toupper(words[i]) : words[i];
    }
    std::string series(rule.metric);
    if (!rule.subjects.empty()) series += "{" + label + "=~\"" + std::string(rule.subjects) + "\"}";
    if (rule.metric.ends_with("_total")) series = "rate(" + series + "[5m])";
    absl::StrAppend(
        &out, "      - alert: ", name, "\n        expr: ", series, rule.comparison == '>' ? " > " : " < ",
        rule.threshold, "\n        for: ", rule.seconds,
        "s\n        labels: {severity: ", rule.is_critical ? "critical" : "warning",
        "}\n        annotations:\n          summary: >-\n", "            ",
        SummaryOfRule(rule, "{{ $labels.instance }}", "{{ $labels." + label + " }}", "{{ humanize $value }}"),
        "\n          runbook_url: \"https://{{ $labels.instance }}", RunbookOf(rule.name), "\"\n");
  }
  return out;
}

std::vector<Alert> AlertEvaluator::Evaluate(const MetricValues& values, uint64_t node, Moment now) {
  constexpr size_t kResolvedMax = 100;
  std::vector<Alert> changes;
  for (auto& item : pending_) ++item.second.misses;
  for (const AlertRule& rule : AlertRules()) {
    const std::string metric(rule.metric);
    for (auto at = values.lower_bound({metric, ""}); at != values.end() && at->first.first == metric; ++at) {
      const std::string subject = SubjectOf(at->first.second);
      if (!Violates(rule, subject, at->second)) continue;
      const Alert alert = NewAlert(rule, node, subject, at->second);
      Pending& pending = pending_.try_emplace(alert.id, Pending{alert, now.uptime_seconds}).first->second;
      pending.alert.summary = alert.summary;
      pending.misses = 0;
      if (pending.alert.raised != 0 || now.uptime_seconds - pending.since < rule.seconds) continue;
      pending.alert.raised = now.unix_seconds;
      changes.push_back(pending.alert);
    }
  }
  std::erase_if(pending_, [&](const auto& item) {
    const Pending& pending = item.second;
    if (pending.alert.raised == 0) return pending.misses > 0;
    if (pending.misses < 2) return false;
    changes.emplace_back(pending.alert).resolved = now.unix_seconds;
    if (resolved_.size() == kResolvedMax) resolved_.erase(resolved_.begin());
    resolved_.push_back(changes.back());
    return true;
  });
  return changes;
}

std::vector<Alert> AlertEvaluator::Alerts() const {
  std::vector<Alert> alerts = resolved_;
  for (const auto& item : pending_) {
    if (item.second.alert.raised != 0) alerts.push_back(item.second.alert);
  }
  return alerts;
}

}  // namespace orrery::monitoring
