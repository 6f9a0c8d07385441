// dbctl range move, merge and hot, and dbctl upgrade.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cli/api_client.h"
#include "cli/dbctl.h"
#include "cli/operation/operation.h"
#include "cli/operation/terminal_text.h"
#include "orrery/base/hash.h"
#include "orrery/base/json_dump.h"
#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/api/range_admin.h"
#include "orrery/server/admin_messages.h"
#include "orrery/v1/sql.pb.h"

namespace orrery::cli {
namespace {

using RangeAction = kv::RangeAdminRequest::Kind;
using UpgradeAction = server::UpgradeRequest::Action;

int ChangeRange(const Settings& settings, RangeAction action, uint64_t range, const std::vector<uint64_t>& nodes) {
  kv::RangeAdminRequest request{.kind = action, .range = RangeId(range)};
  for (const uint64_t node : nodes) request.nodes.emplace_back(node);
  kv::RangeAdminResponse response;
  if (const Status asked = Ask(settings, runtime::Method::kRangeAdmin, request, response); !asked.ok())
    return Fail(asked);
  std::printf(settings.format == "json" ? "{\"range\": %s, \"result\": \"%s\"}\n" : "Range %s was %s.\n",
              std::to_string(range).c_str(), action == RangeAction::kMove ? "moved" : "merged");
  return 0;
}

// The hot key of each range as SQL shows it, such as "counter/1". That needs a login.
std::map<uint64_t, std::string> NameHotKeys(const Settings& settings) {
  v1::QueryRequest request;
  request.set_statement("SELECT range, hot_key FROM orrery.hot_ranges WHERE hot_key IS NOT NULL");
  std::map<uint64_t, std::string> names;
  const Status status = CallApi(ApiSettings{settings}, "Sql/Query", request, [&](std::string_view bytes) -> Status {
    v1::QueryResponse response;
    if (!response.ParseFromArray(bytes.data(), int(bytes.size()))) return DataLossError("malformed response");
    for (const v1::Row& row : response.rows())
      names[uint64_t(row.values(0).integer())] = ForTerminal(row.values(1).text());
    return OkStatus();
  });
  if (!status.ok()) ReportStep("notice: keys are shown as bytes: " + std::string(status.message()));
  return names;
}

int ListHotRanges(const Settings& settings, size_t limit) {
  kv::RangeAdminResponse response;
  const Status asked = Ask(settings, runtime::Method::kRangeAdmin, kv::RangeAdminRequest(), response);
  if (!asked.ok()) return Fail(asked);
  std::ranges::stable_sort(response.ranges, std::greater(), &kv::RangeSummary::requests_per_second);
  response.ranges.resize(std::min(limit, response.ranges.size()));
  const bool is_json = settings.format == "json";
  auto names = is_json ? std::map<uint64_t, std::string>() : NameHotKeys(settings);
  if (!is_json)
    std::printf("%-6s %-5s %11s %9s %6s  %s\n", "range", "lease", "requests/s", "writes/s", "share", "hot key");
  auto rows = nlohmann::ordered_json::array();
  for (const kv::RangeSummary& range : response.ranges) {
    rows.push_back({{"range", range.descriptor.range.value()},
                    {"leaseholder", range.leaseholder.value()},
                    {"requests_per_second", range.requests_per_second},
                    {"writes_per_second", range.writes_per_second},
                    {"hot_key", Printable(range.hot_key)},
                    {"hot_key_share", range.hot_key_share}});
    if (is_json) continue;
    const std::string& key = names.try_emplace(range.descriptor.range.value(), Printable(range.hot_key)).first->second;
    std::printf("%-6s %-5s %11.1f %9.1f %5.0f%%  %s\n", ToString(range.descriptor.range).c_str(),
                ToString(range.leaseholder).c_str(), range.requests_per_second, range.writes_per_second,
                100 * range.hot_key_share, key.c_str());
  }
  if (is_json) std::puts(DumpJson(rows, 2).c_str());
  return 0;
}

// Uses only what every release reports.
std::vector<std::string> FindUpgradeObstacles(const server::StatusResponse& status) {
  std::vector<std::string> found;
  if (status.cluster_version > kv::kNewestClusterVersion) found.emplace_back("the cluster is newer than this release");
  for (const server::NodeReport& node : status.nodes) {
    const auto add = [&](bool applies, const std::string& text) {
      if (applies) found.push_back("node " + ToString(node.node.node) + " " + text);
    };
    // After a lost disk. The replicas that its successor still lacks count as under-replicated.
    const bool is_replaced = std::ranges::any_of(status.nodes, [&](const server::NodeReport& other) {
      return other.live && other.node.node > node.node.node && other.node.rpc_address == node.node.rpc_address;
    });
    add(!node.live && !is_replaced, "is down");
    add(node.live && !node.ready, "is not ready");
    add(node.retired, "is being decommissioned");
    add(node.unavailable_ranges > 0, "reports " + CountText(node.unavailable_ranges, "unavailable range"));
    add(node.under_replicated_ranges > 0,
        "reports " + CountText(node.under_replicated_ranges, "under-replicated range"));
    add(node.damaged_replicas > 0, "has " + CountText(node.damaged_replicas, "corrupt replica"));
    for (const auto& condition : node.conditions) {
      add(condition.blocks || condition.name == "full_disk", "reports: " + condition.reason);
    }
  }
  return found;
}

int CheckUpgrade(const Settings& settings) {
  server::StatusResponse status;
  const Status asked =
      Ask(settings, runtime::Method::kStoreStatus, server::StatusRequest{server::StatusScope::kCluster, 0}, status);
  if (!asked.ok()) return Fail(asked);
  server::UpgradeResponse upgrade;
  const bool knows_hold = Ask(settings, runtime::Method::kUpgrade, server::UpgradeRequest(), upgrade).ok();
  const std::vector<std::string> obstacles = FindUpgradeObstacles(status);
  const uint32_t version = std::max(status.cluster_version, kv::kFirstClusterVersion);
  std::vector<uint64_t> older;
  for (const server::NodeReport& node : status.nodes) {
    if (kv::UnderstoodBy(node.node) < kv::kNewestClusterVersion) older.push_back(node.node.node.value());
  }
  if (settings.format == "json") {
    nlohmann::ordered_json report = {{"ready", obstacles.empty()},          {"version", version},
                                     {"target", kv::kNewestClusterVersion}, {"held", nullptr},
                                     {"nodes_to_upgrade", older},           {"obstacles", obstacles}};
    if (knows_hold) report["held"] = upgrade.held;
    std::puts(DumpJson(report, 2).c_str());
    return obstacles.empty() ? 0 : 1;
  }
  std::printf("The cluster is %sat version %u, and this release supports version %u.\n", upgrade.held ? "held " : "",
              version, kv::kNewestClusterVersion);
  for (const uint64_t node : older) std::printf("Node %s runs an older release.\n", std::to_string(node).c_str());
  for (const std::string& obstacle : obstacles) std::printf("Not ready: %s.\n", obstacle.c_str());
  if (!obstacles.empty()) return 1;
  std::puts(status.nodes.size() < 3 ? "Ready, but with fewer than three nodes a restart interrupts service."
                                    : "Ready: one node can be restarted now.");
  return 0;
}

int ChangeUpgrade(const Settings& settings, UpgradeAction action, bool is_dry_run, const std::string& cluster) {
  server::StatusResponse status;
  const Status read =
      Ask(settings, runtime::Method::kStoreStatus, server::StatusRequest{server::StatusScope::kNode, 0}, status);
  if (!read.ok()) return Fail(read);
  server::UpgradeResponse response;
  const bool finalizes = action == UpgradeAction::kFinalize;
  Operation operation;
  operation.Identify("cluster", status.cluster_id);
  if (const Status expected = operation.Expect(cluster); !expected.ok()) return Fail(expected);
  operation.Add(
      {.title = finalizes ? "Raise the cluster version to that of the nodes' release" : "Hold the cluster version",
       .run = [&] { return Ask(settings, runtime::Method::kUpgrade, server::UpgradeRequest{action}, response); },
       .is_final = finalizes});
  if (is_dry_run) {
    operation.PrintPlan(settings.format);
    return 0;
  }
  const Status asked = operation.Run();
  if (asked.code() == Code::kUnimplemented)
    return Fail(asked.WithHint("Use --host to name a node that runs this release."));
  if (!asked.ok()) return Fail(asked);
  if (settings.format == "json") {
    std::printf("{\"version\": %u, \"held\": %s}\n", response.version, response.held ? "true" : "false");
  } else {
    std::printf("The cluster is %sat version %u.\n", response.held ? "held " : "", response.version);
  }
  return 0;
}

}  // namespace

void AddPlacementCommands(CLI::App& range) {
  const auto id = std::make_shared<uint64_t>(0);
  const auto nodes = std::make_shared<std::vector<uint64_t>>();
  const auto limit = std::make_shared<size_t>(20);
  CLI::App* const move = AddCommand(range, "move", "Move a range's lease and replicas to the given nodes",
                                    [=](const Settings& s) { return ChangeRange(s, RangeAction::kMove, *id, *nodes); });
  move->add_option("range", *id, "Range ID")->required();
  move->add_option("--to", *nodes, "Node IDs, separated by commas; the first gets the lease")
      ->delimiter(',')
      ->required();
  AddCommand(range, "merge", "Merge a range into the range before it",
             [=](const Settings& s) { return ChangeRange(s, RangeAction::kMerge, *id, {}); })
      ->add_option("range", *id, "Range ID")
      ->required();
  AddCommand(range, "hot", "List the busiest ranges and their hottest keys",
             [=](const Settings& s) { return ListHotRanges(s, *limit); })
      ->add_option("--limit", *limit, "Number of ranges")
      ->capture_default_str();
}

void AddUpgradeCommands(CLI::App& app) {
  CLI::App* const upgrade = app.add_subcommand("upgrade", "Check, hold and finalize a rolling upgrade");
  upgrade->require_subcommand(1);
  AddCommand(*upgrade, "check", "Check that a node can be restarted with this release", CheckUpgrade);
  const auto is_dry_run = std::make_shared<bool>(false);
  const auto cluster = std::make_shared<std::string>();
  const auto add = [&](const char* name, const char* help, UpgradeAction action) {
    CLI::App* const command = AddCommand(
        *upgrade, name, help, [=](const Settings& s) { return ChangeUpgrade(s, action, *is_dry_run, *cluster); });
    command->add_flag("--dry-run", *is_dry_run, kDryRunHelp);
    command->add_option("--cluster", *cluster, kClusterHelp);
  };
  add("hold", "Keep the cluster version, so that nodes can return to the previous release", UpgradeAction::kHold);
  add("finalize", "End the hold and raise the cluster version; this cannot be undone", UpgradeAction::kFinalize);
}

}  // namespace orrery::cli
