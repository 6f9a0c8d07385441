// dbctl: administration of a cluster. Noun, verb; data on stdout, everything else on stderr; exit codes 0 done,
// 1 failed, 2 wrong usage.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <fstream>
#include <functional>
#include <iostream>
#include <limits>
#include <memory>
#include <string>

#include "cli/commands.h"
#include "cli/dbctl.h"
#include "cli/dbctl_words.h"
#include "cli/operation/terminal_text.h"
#include "orrery/base/hash.h"
#include "orrery/kv/api/cluster_version.h"
#include "orrery/server/admin_messages.h"
#include "server/http/status_service.h"
#include "server/range_admin.h"

namespace orrery::cli {
namespace {

int Init(const Settings& settings) {
  server::BootstrapResponse response;
  const Status asked = Ask(settings, runtime::Method::kBootstrap, server::BootstrapRequest(), response);
  if (!asked.ok()) return Fail(asked);
  if (settings.format == "json") {
    std::printf("{\"cluster\": \"%s\", \"nodes\": %zu}\n", response.cluster_id.c_str(), response.nodes.size());
  } else {
    std::printf("Initialised cluster %s of %zu nodes.\n", response.cluster_id.c_str(), response.nodes.size());
  }
  return 0;
}

StatusOr<server::StatusResponse> GetStatus(const Settings& settings, uint8_t with_ranges) {
  server::StatusResponse response;
  RETURN_IF_ERROR(Ask(settings, runtime::Method::kStoreStatus,
                      server::StatusRequest{server::StatusScope::kCluster, with_ranges}, response));
  return response;
}

int ClusterStatus(const Settings& settings) {
  const auto status = GetStatus(settings, 0);
  if (!status.ok()) return Fail(status.status());
  const uint32_t version = std::max(status->cluster_version, kv::kFirstClusterVersion);
  uint32_t understood = std::numeric_limits<uint32_t>::max();
  size_t live = 0;
  for (const auto& node : status->nodes) {
    understood = std::min(understood, kv::UnderstoodBy(node.node));
    live += node.live != 0;
  }
  if (settings.format == "json") {
    std::printf("{\"cluster\": \"%s\", \"version\": %u, \"understood\": %u, \"nodes\": %zu, \"live\": %zu}\n",
                status->cluster_id.c_str(), version, understood, status->nodes.size(), live);
    return 0;
  }
  const int width = int(status->cluster_id.size());
  std::printf("%-*s  %-7s  %-10s  %-5s  %s\n", width, "cluster", "version", "understood", "nodes", "live");
  std::printf("%-*s  %-7u  %-10u  %-5zu  %zu\n", width, status->cluster_id.c_str(), version, understood,
              status->nodes.size(), live);
  return 0;
}

bool IsBlocked(const server::NodeReport& node) {
  return std::any_of(node.conditions.begin(), node.conditions.end(), [](const auto& c) { return c.blocks != 0; });
}

// How the ranges of the whole cluster stand: each node counts its part.
void PrintRangeHealth(const server::StatusResponse& status) {
  unsigned long long under = 0, unavailable = 0, damaged = 0, changes = 0;
  for (const auto& node : status.nodes) {
    under += node.under_replicated_ranges;
    unavailable += node.unavailable_ranges;
    damaged += node.damaged_replicas;
    changes += node.replica_changes;
  }
  std::printf("ranges: %llu under-replicated, %llu unavailable; replicas: %llu quarantined, %llu being changed\n",
              under, unavailable, damaged, changes);
}

// Of statements, in MiB: held/limit.
std::string MemoryOf(const server::NodeReport& node) {
  if (node.sql_memory_limit_bytes == 0) return "";
  const std::string used = std::to_string(node.sql_memory_bytes >> 20);
  const bool unlimited = node.sql_memory_limit_bytes == sql::MemoryPool::kUnlimited;
  return unlimited ? used : used + "/" + std::to_string(node.sql_memory_limit_bytes >> 20);
}

int NodeStatus(const Settings& settings) {
  const auto status = GetStatus(settings, 0);
  if (!status.ok()) return Fail(status.status());
  if (settings.format == "json") return std::puts(WithVerdict(settings, server::StatusToJson(*status)).c_str()), 0;
  std::printf("%-5s %-9s %7s %7s %12s %12s  %-22s %-22s %s\n", "node", "state", "ranges", "leases", "connections", "memory",
              "sql", "rpc", "note");
  for (const auto& node : status->nodes) {
    const bool is_replaced = std::ranges::any_of(status->nodes, [&](const server::NodeReport& other) {
      return other.node.node > node.node.node && other.node.rpc_address == node.node.rpc_address;
    });
    const char* state = !node.live        ? (is_replaced    ? "replaced"
                                             : node.retired ? "leaving"
                                                            : "down")
                        : node.draining   ? "draining"
                        : node.retired    ? "leaving"
                        : node.ready      ? "ready"
                        : IsBlocked(node) ? "blocked"
                                          : "starting";
    std::printf("%-5s %-9s %7llu %7llu %12llu %12s  %-22s %-22s %s\n", ToString(node.node.node).c_str(), state,
                static_cast<unsigned long long>(node.range_count), static_cast<unsigned long long>(node.lease_count),
                static_cast<unsigned long long>(node.sql_connections), MemoryOf(node).c_str(), node.node.sql_address.c_str(),
                node.node.rpc_address.c_str(), node.error.c_str());
    if (!node.store_key.empty()) std::printf("      encrypted with the key %s\n", node.store_key.c_str());
    for (const auto& condition : node.conditions)
      std::printf("      %s: %s\n", condition.name.c_str(), ForTerminal(condition.reason).c_str());
  }
  PrintRangeHealth(*status);
  PrintVerdict(settings);
  return 0;
}

int RangeList(const Settings& settings) {
  const auto status = GetStatus(settings, 1);
  if (!status.ok()) return Fail(status.status());
  if (settings.format == "json") return std::fputs(server::StatusToJson(*status).c_str(), stdout), 0;
  std::printf("%-6s %-5s %-6s %-11s %10s %10s  %-18s %s\n", "range", "node", "lease", "replicas", "applied", "rows", "start", "end");
  for (const auto& node : status->nodes) {
    for (const auto& range : node.ranges) {
      std::string replicas;
      for (const auto& r : range.descriptor.replicas) replicas += (replicas.empty() ? "" : ",") + ToString(r.node);
      std::printf("%-6s %-5s %-6s %-11s %10llu %10lld  %-18s %s\n", ToString(range.descriptor.range).c_str(),
                  ToString(node.node.node).c_str(), range.lease_here ? "here" : "", replicas.c_str(),
                  static_cast<unsigned long long>(range.applied.value()), static_cast<long long>(range.live_count),
                  Printable(range.descriptor.start).c_str(), Printable(range.descriptor.end).c_str());
    }
  }
  return 0;
}

struct Nothing {
  template <class V> void Visit(V&) {}
};

// Keys as `range list` prints them.
int SplitAt(const Settings& settings, const std::vector<std::string>& texts) {
  server::RangeSplitRequest request;
  for (const std::string& text : texts) {
    auto key = server::KeyFromPrintable(text);
    if (!key.ok()) return Fail(key.status().Annotate(text));
    request.keys.push_back(std::move(*key));
  }
  Nothing answer;
  const Status asked = Ask(settings, runtime::Method::kRangeSplit, request, answer);
  if (!asked.ok()) return Fail(asked);
  std::printf(settings.format == "json" ? "{\"keys\": %zu}\n" : "Ranges begin at %zu keys.\n", request.keys.size());
  std::fflush(stdout);  // who writes the next group waits for it
  return 0;
}

// From `file` ("-": standard input) one key a line, in groups that end with an empty line.
int RangeSplit(const Settings& settings, const std::vector<std::string>& keys, const std::string& file) {
  std::vector<std::string> texts = keys;
  std::ifstream opened;
  if (!file.empty() && file != "-") {
    opened.open(file);
    if (!opened) return Fail(NotFoundError("cannot read " + file));
  }
  if (!file.empty()) {
    std::istream& lines = file == "-" ? std::cin : opened;
    bool told = false;
    for (std::string line; std::getline(lines, line);) {
      if (!line.empty()) {
        texts.push_back(line);
      } else if (!texts.empty()) {
        if (const int status = SplitAt(settings, texts); status != 0) return status;
        texts.clear();
        told = true;
      }
    }
    if (told && texts.empty()) return 0;
  }
  return SplitAt(settings, texts);
}

void AddRangeSplit(CLI::App& range) {
  auto keys = std::make_shared<std::vector<std::string>>();
  auto file = std::make_shared<std::string>();
  auto* split = AddCommand(range, "split", "Split ranges at the given keys",
                           [keys, file](const Settings& settings) { return RangeSplit(settings, *keys, *file); });
  split->add_option("keys", *keys, "Keys as range list prints them, with \\xNN for unprintable bytes");
  split->add_option("--from", *file,
                    "File with one key per line, or - for standard input. An empty line splits at the keys read so "
                    "far");
}

}  // namespace
}  // namespace orrery::cli

int main(int argc, char** argv) {
  CLI::App app("dbctl: administration of an OrreryDB cluster");
  app.require_subcommand(1);
  orrery::cli::AddCommand(app, "init",
                          "Initialize a cluster from a node and the nodes of its --join", orrery::cli::Init);
  auto* cluster = app.add_subcommand("cluster", "Inspect the cluster");
  cluster->require_subcommand(1);
  orrery::cli::AddCommand(*cluster, "status", "Show the cluster's ID and version", orrery::cli::ClusterStatus);
  auto* node = app.add_subcommand("node", "Inspect and decommission nodes");
  node->require_subcommand(1);
  orrery::cli::AddCommand(*node, "status", "Show the state, ranges and leases of each node", orrery::cli::NodeStatus);
  orrery::cli::AddMembershipCommands(*node);
  auto* range = app.add_subcommand("range", "Inspect, split, merge and move ranges");
  range->require_subcommand(1);
  orrery::cli::AddCommand(*range, "list", "List each replica's range, lease and progress", orrery::cli::RangeList);
  orrery::cli::AddRangeSplit(*range);
  orrery::cli::AddPlacementCommands(*range);
  orrery::cli::AddUpgradeCommands(app);
  orrery::cli::AddEventsCommand(app);
  orrery::cli::AddBackupCommands(app);
  orrery::cli::AddDrCommands(app);
  orrery::cli::AddCertCommands(app);
  orrery::cli::AddTokenCommands(app);
  orrery::cli::AddImportCommand(app);
  orrery::cli::AddCheckSchemaCommand(app);
  orrery::cli::AddMigrationCommands(app);
  orrery::cli::AddStandbyCommands(app);

  orrery::cli::AddCacheCommands(app);
  orrery::cli::AddMonitoringCommands(app);
  orrery::cli::AddSqlCommand(app);
  orrery::cli::AddUserCommands(app);
  orrery::cli::AddSettingsCommands(app);
  orrery::cli::AddExtensionCommands(app);
  orrery::cli::AddWorkloadCommands(app);
  orrery::cli::AddFaultsCommands(app);
  orrery::cli::AddExamples(app);
  orrery::cli::AddVersionCommand(app, "dbctl");
  orrery::cli::RefuseEmptyValues(app);
  if (const std::string wrong = orrery::cli::WrongWords(app, {argv + 1, argv + argc}); !wrong.empty()) {
    std::fprintf(stderr, "dbctl: %s\n", wrong.c_str());
    return 2;
  }
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return app.exit(e) == 0 ? 0 : 2;
  }
  return orrery::cli::ExitCode();
}
