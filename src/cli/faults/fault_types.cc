#include "cli/faults/fault_types.h"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/kv/api/keys.h"
#include "orrery/kv/api/range_admin.h"
#include "server/clock_gate.h"

namespace orrery::cli {
namespace {

using Injected = StatusOr<ActiveFault>;
using NodeList = std::vector<int>;

NodeList Victims(const FaultSite& site, int from, int to) {
  NodeList nodes(site.nodes.begin() + from, site.nodes.begin() + to);
  std::ranges::sort(nodes);
  return nodes;
}

std::string NodesText(const NodeList& nodes) {
  return (nodes.size() > 1 ? "nodes " : "node ") + absl::StrJoin(nodes, ",");
}

// For a fault whose injection has already verified its effect.
std::function<std::string()> Observed(std::string evidence) {
  return [evidence = std::move(evidence)] { return evidence; };
}

StatusOr<NodeId> IdOf(LocalCluster& cluster, int node) {
  NodeId id;
  RETURN_IF_ERROR(cluster.Await("a node's ID", [&]() -> Status {
    ASSIGN_OR_RETURN(const server::NodeReport report, cluster.ReportOf(node));
    id = report.node.node;
    return id && report.ready != 0 ? OkStatus() : UnavailableError("the node has not joined");
  }));
  return id;
}

// Processes.

Injected StopNodes(const FaultSite& site, int count, int signal) {
  const NodeList victims = Victims(site, 0, count);
  RETURN_IF_ERROR(site.cluster.Stop(victims, signal));
  const auto restart = [site, victims]() -> Status {
    for (const int node : victims) RETURN_IF_ERROR(site.cluster.Start(node));
    return OkStatus();
  };
  return ActiveFault{NodesText(victims), Observed(signal == SIGKILL ? "ended by SIGKILL" : "exited with status 0"),
                     restart};
}
Injected KillOne(const FaultSite& site) { return StopNodes(site, 1, SIGKILL); }
Injected KillMajority(const FaultSite& site) { return StopNodes(site, site.cluster.size() / 2 + 1, SIGKILL); }
Injected KillEveryNode(const FaultSite& site) { return StopNodes(site, site.cluster.size(), SIGKILL); }
Injected Drain(const FaultSite& site) { return StopNodes(site, 1, SIGTERM); }

Injected PauseNode(const FaultSite& site) {
  const int node = site.nodes[0];
  site.cluster.Signal(node, SIGSTOP);
  const auto resume = [=] {
    site.cluster.Signal(node, SIGCONT);
    return OkStatus();
  };
  return ActiveFault{NodesText({node}), [=] { return site.cluster.IsPaused(node) ? "stopped by SIGSTOP" : ""; },
                     resume};
}

// The network.

enum class Directions : uint8_t { kOne, kBoth };

ActiveFault CutLinks(const FaultSite& site, const NodeList& senders, const NodeList& receivers, Directions directions) {
  std::set<NetworkProxy::Link> links;
  for (const int sender : senders) {
    for (const int receiver : receivers) {
      links.emplace(sender, receiver);
      if (directions == Directions::kBoth) links.emplace(receiver, sender);
    }
  }
  NetworkProxy& network = site.cluster.network();
  network.Cut(links);
  const auto evidence = [&network, count = links.size()] {
    const size_t holding = network.links_holding_data();
    return holding == 0 ? "" : absl::StrCat("data held back on ", holding, " of ", count, " cut links");
  };
  const auto heal = [&network] {
    network.Cut({});
    return OkStatus();
  };
  return {NodesText(senders) + (directions == Directions::kBoth ? " from " : " to ") + NodesText(receivers), evidence,
          heal};
}

Injected Isolate(const FaultSite& site) {
  ActiveFault fault = CutLinks(site, Victims(site, 0, 1), Victims(site, 1, site.cluster.size()), Directions::kBoth);
  fault.isolated_node = site.nodes[0];
  return fault;
}

Injected Partition(const FaultSite& site) {
  const int size = site.cluster.size();
  return CutLinks(site, Victims(site, 0, (size - 1) / 2), Victims(site, (size - 1) / 2, size), Directions::kBoth);
}

// Moves the first victim's zone to the front, and returns its size.
int GatherZone(FaultSite& site) {
  const int zone = site.nodes[0] % LocalClusterOptions::kZones;
  const auto is_inside = [zone](int node) { return node % LocalClusterOptions::kZones == zone; };
  return int(std::stable_partition(site.nodes.begin(), site.nodes.end(), is_inside) - site.nodes.begin());
}

Injected KillZone(const FaultSite& any) {
  FaultSite site = any;
  const int size = GatherZone(site);
  ASSIGN_OR_RETURN(ActiveFault fault, StopNodes(site, size, SIGKILL));
  fault.unaffected_node = site.nodes[size];
  return fault;
}

Injected IsolateZone(const FaultSite& any) {
  FaultSite site = any;
  const int size = GatherZone(site);
  ActiveFault fault =
      CutLinks(site, Victims(site, 0, size), Victims(site, size, site.cluster.size()), Directions::kBoth);
  fault.isolated_node = site.nodes[0];
  fault.unaffected_node = site.nodes[size];
  return fault;
}

Injected Bridge(const FaultSite& site) {
  const int size = site.cluster.size();
  return CutLinks(site, Victims(site, 0, size / 2), Victims(site, size / 2 + 1, size), Directions::kBoth);
}

// R16: both ends are still in a majority.
Injected CutOneLink(const FaultSite& site) {
  ActiveFault fault = CutLinks(site, Victims(site, 0, 1), Victims(site, 1, 2), Directions::kBoth);
  const runtime::Clock& clock = site.cluster.context().runtime().clock();
  const MonoTime cut = clock.MonoNow();
  for (const int node : site.nodes)
    RETURN_IF_ERROR(site.cluster.Await("every node to commit", [&] { return site.cluster.Probe(node); }));
  fault.target += absl::StrFormat(" (all nodes committed within %.1f s)", double((clock.MonoNow() - cut) / 1.0s));
  return fault;
}

Injected MakeRequestsLate(const FaultSite& site) {
  NetworkProxy& network = site.cluster.network();
  network.MakeRequestsLate(50ms);
  const auto evidence = [&network] {
    return network.late_requests() == 0 ? "" : absl::StrCat(network.late_requests(), " requests delivered late");
  };
  const auto heal = [&network] {
    network.MakeRequestsLate(0s);
    return OkStatus();
  };
  return ActiveFault{"all links", evidence, heal};
}

Injected OneWay(const FaultSite& site) {
  NodeList senders = Victims(site, 0, 1);
  NodeList receivers = Victims(site, 1, site.cluster.size());
  if (site.rng.Percent(50)) std::swap(senders, receivers);
  return CutLinks(site, senders, receivers, Directions::kOne);
}

Injected DelayLinks(const FaultSite& site) {
  const Duration delay = site.rng.Between(10ms, 60ms);
  NetworkProxy& network = site.cluster.network();
  network.Delay(delay);
  const auto evidence = [&network] {
    return network.delayed_bytes() == 0 ? "" : absl::StrCat(network.delayed_bytes(), " bytes delayed");
  };
  const auto heal = [&network] {
    network.Delay(0s);
    return OkStatus();
  };
  return ActiveFault{absl::StrCat("all links, ", delay / 1ms, " ms"), evidence, heal};
}

// Clocks.

Injected ShiftClock(const FaultSite& site, Duration distance) {
  const int node = site.nodes[0];
  const Duration offset = site.rng.Percent(50) ? distance : -distance;
  RETURN_IF_ERROR(site.cluster.SetClockOffset(node, offset));
  const auto evidence = [=]() -> std::string {
    const runtime::Clock& clock = site.cluster.context().runtime().clock();
    const int64_t before = clock.WallNowNs();
    const StatusOr<std::string> response = site.cluster.Call(node, runtime::Method::kClock, "");
    server::ClockAnswer answer;
    if (!response.ok() || !wire::Decode(*response, answer).ok()) return "";
    const int64_t error = answer.wall_ns - std::clamp(answer.wall_ns, before, std::max(before, clock.WallNowNs()));
    return error == 0 ? "" : absl::StrFormat("its clock read %+.2f s", double(error) / 1e9);
  };
  return ActiveFault{NodesText({node}), evidence, [=] { return site.cluster.SetClockOffset(node, 0s); }};
}

Injected SkewClock(const FaultSite& site) { return ShiftClock(site, site.rng.Between(100ms, 240ms)); }

Injected JumpClock(const FaultSite& site) {
  ASSIGN_OR_RETURN(ActiveFault fault, ShiftClock(site, site.rng.Between(2s, site.rng.Percent(50) ? 10s : 24h)));
  fault.breaks_clock_bound = true;
  return fault;
}

// Disks.

std::function<Status()> ResetToZero(std::atomic<uint64_t>& setting) {
  return [&setting] {
    setting = 0;
    return OkStatus();
  };
}

Injected FillDisk(const FaultSite& site) {
  const int node = site.nodes[0];
  const uint64_t free_mib = site.rng.Percent(50) ? 1 : 48;  // both are below the reserve
  site.cluster.disk(node).free_bytes = free_mib << 20;
  const auto evidence = [=] {
    const StatusOr<server::NodeReport> report = site.cluster.ReportOf(node);
    const auto is_full = [](const server::ConditionReport& condition) { return condition.name == "full_disk"; };
    return report.ok() && std::ranges::any_of(report->conditions, is_full) ? "the node reported a full disk" : "";
  };
  return ActiveFault{absl::StrCat("node ", node, ", ", free_mib, " MiB free"), evidence,
                     ResetToZero(site.cluster.disk(node).free_bytes)};
}

Injected SlowDisk(const FaultSite& site) {
  storage::DiskFaults& disk = site.cluster.disk(site.nodes[0]);
  const uint64_t delay_ms = 20 + site.rng.Below(site.rng.Percent(50) ? 100 : 2000);
  disk.delayed_syncs = 0;
  disk.sync_delay_ms = delay_ms;
  return ActiveFault{
      absl::StrCat("node ", site.nodes[0], ", ", delay_ms, " ms"),
      [&disk] { return disk.delayed_syncs == 0 ? "" : absl::StrCat(disk.delayed_syncs.load(), " syncs delayed"); },
      ResetToZero(disk.sync_delay_ms)};
}

// Kills a node, damages its store and starts it again.
Injected DamageStore(const FaultSite& site, const std::function<Status(int)>& damage) {
  const int node = site.nodes[0];
  ASSIGN_OR_RETURN(const NodeId before, IdOf(site.cluster, node));
  RETURN_IF_ERROR(site.cluster.Stop({node}, SIGKILL));
  RETURN_IF_ERROR(damage(node));
  RETURN_IF_ERROR(site.cluster.Start(node));
  const auto evidence = [=]() -> std::string {
    const StatusOr<server::NodeReport> report = site.cluster.ReportOf(node);
    if (!report.ok()) return "";
    if (report->node.node > before) return "rejoined with an empty store";
    return report->damaged_replicas > 0 ? "quarantined its corrupt replicas" : "";
  };
  return ActiveFault{NodesText({node}), evidence};
}

Injected WipeDisk(const FaultSite& site) {
  return DamageStore(site, [&](int node) { return site.cluster.RemoveStore(node); });
}

Injected CorruptDisk(const FaultSite& site) {
  constexpr int64_t kStride = 4000;
  const auto first = int64_t(site.rng.Below(kStride));
  return DamageStore(site, [&](int node) {
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(site.cluster.StoreOf(node) + "/engine", error)) {
      if (entry.path().extension() != ".sst" && entry.path().extension() != ".log") continue;
      std::fstream file(entry.path());
      char byte = 0;
      for (int64_t at = first; file.seekg(at).get(byte); at += kStride) file.seekp(at).put(char(byte ^ 0x10));
    }
    return error ? InternalError("listing a store: " + error.message()) : OkStatus();
  });
}

// Membership.

// Returns the number of replicas that had to move.
StatusOr<uint64_t> Decommission(LocalCluster& cluster, int node, int through) {
  ASSIGN_OR_RETURN(const NodeId id, IdOf(cluster, node));
  uint64_t replicas = 0;
  RETURN_IF_ERROR(cluster.Await("a node to leave", [&]() -> Status {
    ASSIGN_OR_RETURN(const std::string bytes,
                     cluster.Call(through, runtime::Method::kRetireNode, wire::Encode(server::RetireNodeRequest{id})));
    server::RetireNodeResponse response;
    RETURN_IF_ERROR(wire::Decode(bytes, response));
    replicas = std::max(replicas, response.replicas_left);
    if (response.replicas_left == 0) return OkStatus();
    return UnavailableError(absl::StrCat(response.replicas_left, " replicas are left"));
  }));
  RETURN_IF_ERROR(cluster.Stop({node}, SIGTERM));
  RETURN_IF_ERROR(cluster.RemoveStore(node));
  return replicas;
}

Injected JoinNode(const FaultSite& site) {
  const int node = site.cluster.spare();
  RETURN_IF_ERROR(site.cluster.Start(node));
  const auto evidence = [=] {
    const StatusOr<server::NodeReport> report = site.cluster.ReportOf(node);
    return report.ok() && report->ready != 0 ? absl::StrCat("joined; replicas received: ", report->range_count) : "";
  };
  return ActiveFault{NodesText({node}), evidence,
                     [=] { return Decommission(site.cluster, node, site.nodes[0]).status(); }};
}

Injected LeaveCluster(const FaultSite& site) {
  const int node = site.nodes[0];
  ASSIGN_OR_RETURN(const uint64_t replicas, Decommission(site.cluster, node, site.nodes[1]));
  return ActiveFault{NodesText({node}), Observed(absl::StrCat("decommissioned; replicas moved: ", replicas)),
                     [=] { return site.cluster.Start(node); }};
}

// Ranges and schemas.

constexpr const char* kWorkloadTables =
    " FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r' AND nspname LIKE 'suite%' ";

StatusOr<workload::Rows> Administer(LocalCluster& cluster, int node, const std::string& sql) {
  StatusOr<workload::Rows> rows = workload::Rows();
  RETURN_IF_ERROR(cluster.Await(sql, [&] {
    rows = QueryOnce(cluster.context().WithTimeout(60s), cluster.EndpointOf(node), sql);
    return rows.status();
  }));
  return rows;
}

// The workloads never rewrite a table, so its storage ID is its OID.
std::string KeyInTable(int64_t table, int64_t first_column) {
  std::string key = kv::TablePrefix(DescriptorId(table));
  ordered::AppendUint(key, 1);
  ordered::AppendNotNull(key, ordered::Direction::kAscending);
  ordered::AppendInt(key, first_column);
  return key;
}

Status SplitAtKeys(LocalCluster& cluster, const server::RangeSplitRequest& request) {
  return cluster.Await("ranges to split", [&] {
    return cluster.Call(1, runtime::Method::kRangeSplit, wire::Encode(request), 60s).status();
  });
}

size_t CountRanges(LocalCluster& cluster) {
  std::set<RangeId> ranges;
  for (int node = 1; node <= cluster.size(); ++node) {
    const StatusOr<server::NodeReport> report = cluster.ReportOf(node);
    if (!report.ok()) continue;
    for (const server::RangeReport& replica : report->ranges) ranges.insert(replica.descriptor.range);
  }
  return ranges.size();
}

Injected SplitRanges(const FaultSite& site) {
  ASSIGN_OR_RETURN(
      const workload::Rows tables,
      Administer(site.cluster, site.nodes[0], absl::StrCat("SELECT c.oid", kWorkloadTables, "ORDER BY 1")));
  const size_t before = CountRanges(site.cluster);
  server::RangeSplitRequest request;
  for (const uint64_t bound : {5, 5, 50, 1000}) {
    const int64_t table = tables.Int(0, site.rng.Below(tables.size()));
    request.keys.push_back(KeyInTable(table, int64_t(site.rng.Below(bound))));
  }
  RETURN_IF_ERROR(SplitAtKeys(site.cluster, request));
  const auto evidence = [=] {
    const size_t after = CountRanges(site.cluster);
    return after > before ? absl::StrCat(before, " ranges became ", after) : "";
  };
  return ActiveFault{absl::StrCat(request.keys.size(), " keys"), evidence};
}

StatusOr<std::vector<kv::RangeSummary>> AdministerRanges(const FaultSite& site, const kv::RangeAdminRequest& request) {
  ASSIGN_OR_RETURN(const std::string bytes,
                   site.cluster.Call(site.nodes[0], runtime::Method::kRangeAdmin, wire::Encode(request), 60s));
  kv::RangeAdminResponse response;
  RETURN_IF_ERROR(wire::Decode(bytes, response));
  return std::move(response.ranges);
}

// Splits first, so that there is always a range to merge.
Injected MergeRanges(const FaultSite& site) {
  RETURN_IF_ERROR(SplitRanges(site).status());
  constexpr size_t kSystemRanges = 2;
  RangeId merged;
  RETURN_IF_ERROR(site.cluster.Await("ranges to merge", [&]() -> Status {
    ASSIGN_OR_RETURN(const auto ranges, AdministerRanges(site, {}));
    if (ranges.size() <= kSystemRanges) return FailedPreconditionError("no range is left to merge");
    merged = ranges[kSystemRanges + site.rng.Below(ranges.size() - kSystemRanges)].descriptor.range;
    return AdministerRanges(site, {.kind = kv::RangeAdminRequest::Kind::kMerge, .range = merged}).status();
  }));
  const auto evidence = [=] {
    const auto ranges = AdministerRanges(site, {});
    const auto is_it = [&](const kv::RangeSummary& range) { return range.descriptor.range == merged; };
    return ranges.ok() && std::ranges::none_of(*ranges, is_it) ? "range " + ToString(merged) + " is gone" : "";
  };
  return ActiveFault{"range " + ToString(merged), evidence};
}

// Moves a lease, and a replica too if the chosen node has none.
Injected MoveRange(const FaultSite& site) {
  kv::RangeAdminRequest move{.kind = kv::RangeAdminRequest::Kind::kMove};
  RETURN_IF_ERROR(site.cluster.Await("a range to move", [&]() -> Status {
    ASSIGN_OR_RETURN(const auto ranges, AdministerRanges(site, {}));
    ASSIGN_OR_RETURN(const auto target, site.cluster.ReportOf(site.nodes[site.rng.Below(site.nodes.size())]));
    const kv::RangeSummary& range = ranges[site.rng.Below(ranges.size())];
    if (range.leaseholder == target.node.node) return UnavailableError("the range is already there");
    move.range = range.descriptor.range;
    move.nodes = {target.node.node};
    return AdministerRanges(site, move).status();
  }));
  const auto evidence = [=] {
    const auto ranges = AdministerRanges(site, {});
    const auto is_it = [&](const kv::RangeSummary& range) {
      return range.descriptor.range == move.range && range.leaseholder == move.nodes[0];
    };
    return ranges.ok() && std::ranges::any_of(*ranges, is_it) ? "node " + ToString(move.nodes[0]) + " has its lease"
                                                              : "";
  };
  return ActiveFault{"range " + ToString(move.range), evidence};
}

// Adds a column and an index to a table that is in use, and drops them again. The index includes the table's last
// column, which is the one that the workloads update.
Injected ChangeSchema(const FaultSite& site) {
  const auto run = [site](const std::string& sql) { return Administer(site.cluster, site.nodes[0], sql); };
  ASSIGN_OR_RETURN(const workload::Rows tables,
                   run(absl::StrCat("SELECT nspname || '.' || relname", kWorkloadTables, "ORDER BY 1")));
  const std::string table = tables.Text(0, site.rng.Below(tables.size()));
  ASSIGN_OR_RETURN(const workload::Rows shape, run("SELECT * FROM " + table + " LIMIT 0"));
  RETURN_IF_ERROR(run("ALTER TABLE " + table + " ADD COLUMN IF NOT EXISTS added int DEFAULT 7").status());
  const std::string create = site.rng.Percent(75) ? "CREATE INDEX CONCURRENTLY" : "CREATE INDEX";
  RETURN_IF_ERROR(run(create + " IF NOT EXISTS added ON " + table + " (added, " + shape.columns.back() + ")").status());
  if (site.rng.Percent(50)) RETURN_IF_ERROR(run("REINDEX TABLE CONCURRENTLY " + table).status());
  const auto evidence = [=] {
    const StatusOr<workload::Rows> rows = run("SELECT count(*) FROM " + table + " WHERE added = 7");
    return rows.ok() ? "a new indexed column in " + rows->Text() + " rows" : "";
  };
  const auto heal = [=]() -> Status {
    ASSIGN_OR_RETURN(const workload::Rows faults, run("SELECT f::text FROM orrery.index_faults f"));
    if (!faults.empty()) return DataLossError("an index disagrees with its table: " + faults.Text());
    return run("ALTER TABLE " + table + " DROP COLUMN IF EXISTS added").status();
  };
  return ActiveFault{table, evidence, heal};
}

}  // namespace

std::span<const FaultType> FaultTypes() {
  static constexpr FaultType kTypes[] = {
      {"kill", KillOne, FaultClass::kOneNode},
      {"kill-majority", KillMajority},
      {"kill-all", KillEveryNode},
      {"drain", Drain, FaultClass::kOneNode},
      {"pause", PauseNode, FaultClass::kOneNode},
      {"isolate", Isolate, FaultClass::kOneNode},
      {"partition", Partition},
      {"kill-zone", KillZone},
      {"isolate-zone", IsolateZone},
      {"bridge", Bridge},
      {"one-way", OneWay},
      {"link", CutOneLink},
      {"late", MakeRequestsLate, FaultClass::kMild},
      {"delay", DelayLinks, FaultClass::kMild},
      {"clock-skew", SkewClock, FaultClass::kMild},
      {"clock-jump", JumpClock},
      {"full-disk", FillDisk},
      {"slow-disk", SlowDisk},
      {"wipe-disk", WipeDisk},
      {"corrupt-disk", CorruptDisk},
      {"split", SplitRanges, FaultClass::kMild},
      {"merge", MergeRanges, FaultClass::kMild},
      {"move", MoveRange, FaultClass::kMild},
      {"join", JoinNode},
      {.name = "leave", .inject = LeaveCluster, .nodes_min = 4},
      {"schema-change", ChangeSchema, FaultClass::kMild},
  };
  return kTypes;
}

Status SplitEachWorkload(LocalCluster& cluster) {
  ASSIGN_OR_RETURN(
      const workload::Rows tables,
      Administer(cluster, 1, absl::StrCat("SELECT min(c.oid::bigint)", kWorkloadTables, "GROUP BY nspname")));
  server::RangeSplitRequest request;
  for (const int64_t table : tables.Ints()) request.keys.push_back(KeyInTable(table, 2));
  return SplitAtKeys(cluster, request);
}

}  // namespace orrery::cli
