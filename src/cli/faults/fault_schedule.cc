#include "cli/faults/fault_schedule.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <numeric>
#include <utility>

#include "cli/faults/fault_types.h"
#include "cli/faults/interruptible.h"
#include "orrery/base/json_dump.h"
#include "server/administration.h"

namespace orrery::cli {
namespace {

constexpr Duration kCalmTime = 1500ms;  // between faults
constexpr Duration kEvidencePatience = 30s;

StatusOr<nlohmann::json> AskDoctor(LocalCluster& cluster, int node) {
  ASSIGN_OR_RETURN(const std::string text, cluster.Call(node, runtime::Method::kHealthReport, "", 15s));
  nlohmann::json report = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!report.is_object()) return DataLossError("malformed health report");
  return report;
}

// A fault may come and go, so only a repeated contradiction counts.
Status CheckDoctorDuringFault(LocalCluster& cluster, const std::vector<int>& nodes) {
  constexpr int kContradictionsMax = 3;
  Status written;
  for (int round = 0; round < kContradictionsMax; ++round) {
    const auto report = AskDoctor(cluster, nodes.back());
    if (!report.ok() || report->value("status", "") != "healthy") return OkStatus();
    const auto is_victim = [&](const nlohmann::json& node) {
      return cluster.EndpointOf(nodes[0]).url.find(node.value("sql", "")) != std::string::npos;
    };
    const nlohmann::json members = report->value("nodes", nlohmann::json::array());
    written = cluster.Probe(std::any_of(members.begin(), members.end(), is_victim) ? nodes[0] : nodes.back());
    if (written.ok()) return OkStatus();
  }
  return written.Annotate("dbctl doctor calls the cluster healthy, but a write fails");
}

// Alerts about the load, or about a former store that is kept, may rightly remain.
Status CheckDoctorAfterFault(LocalCluster& cluster) {
  ASSIGN_OR_RETURN(nlohmann::json report, AskDoctor(cluster, 1));
  for (nlohmann::json& node : report["nodes"])
    if (node["state"] != "live")
      return UnavailableError("node " + DumpJson(node["node"]) + " is " + DumpJson(node["state"]));
  for (nlohmann::json& alert : report["alerts"]) {
    const std::string name = alert.value("alert", "");
    const bool is_outage = name == "node_dead" || name == "network_partition" || name.starts_with("ranges_") ||
                           alert["subject"] == "writes_failing";
    if (is_outage && alert["status"] == "firing") return UnavailableError(alert.value("summary", ""));
  }
  return OkStatus();
}

class FaultInjector {
 public:
  FaultInjector(LocalCluster& cluster, const Traffic& traffic, checker::History& history)
      : cluster_(cluster), traffic_(traffic), records_(history.faults), rng_(history.seed, "faults") {}

  Status Run(const FaultSchedule& schedule) {
    std::vector<const FaultType*> deck;
    for (const FaultType& type : FaultTypes()) {
      if (std::ranges::count(schedule.faults, type.name) == 0) continue;
      if (type.nodes_min <= cluster_.size()) deck.push_back(&type);
      else Skip(type, "requires " + std::to_string(type.nodes_min) + " nodes");
    }
    const Status status = Deal(deck, schedule);
    for (const FaultType* type : deck) {
      if (std::ranges::count(records_, type->name, &checker::FaultRecord::name) == 0)
        Skip(*type, "the run ended first");
    }
    return status;
  }

 private:
  // Every fault occurs once before any occurs again. After the first pass, some have a mild one in the background.
  Status Deal(std::vector<const FaultType*>& deck, const FaultSchedule& schedule) {
    RETURN_IF_ERROR(Pause(cluster_.context(), kCalmTime));
    for (int pass = 0; !deck.empty() && (pass == 0 || schedule.duration); ++pass) {
      Shuffle(deck);
      for (const FaultType* type : deck) {
        if (schedule.duration && traffic_.Elapsed() >= *schedule.duration) return OkStatus();
        const FaultType* other = deck[rng_.Below(deck.size())];
        const bool overlaps = pass > 0 && other->kind == FaultClass::kMild && type->kind != FaultClass::kMild;
        RETURN_IF_ERROR(overlaps ? Play(*other, type) : Play(*type, nullptr));
        RETURN_IF_ERROR(Pause(cluster_.context(), kCalmTime));
      }
    }
    return OkStatus();
  }

  template <class T>
  void Shuffle(std::vector<T>& items) {
    for (size_t size = items.size(); size > 1; --size) std::swap(items[size - 1], items[rng_.Below(size)]);
  }

  void Skip(const FaultType& type, std::string why) {
    records_.push_back({.name = std::string(type.name), .not_run = std::move(why)});
  }

  // Nodes without a lease come last, because a fault would test little there.
  std::vector<int> ChooseVictims() {
    std::vector<int> nodes(cluster_.size());
    std::iota(nodes.begin(), nodes.end(), 1);
    Shuffle(nodes);
    std::stable_partition(nodes.begin(), nodes.end(), [&](int node) {
      const StatusOr<server::NodeReport> report = cluster_.ReportOf(node);
      return report.ok() && report->lease_count > 0;
    });
    return nodes;
  }

  // `inner`, if any, is played while `type` is active.
  Status Play(const FaultType& type, const FaultType* inner) {
    checker::FaultRecord record{.name = std::string(type.name)};
    Status status = Apply(type, inner, record);
    if (status.ok()) status = cluster_.AwaitRecovery();
    if (record.end == 0 || record.breaks_clock_bound) record.end = traffic_.Elapsed().count();
    record.recovered = traffic_.Elapsed().count();
    if (status.ok())
      status = cluster_.Await("dbctl doctor to see the recovery", [&] { return CheckDoctorAfterFault(cluster_); });
    records_.push_back(record);
    return status.Annotate(record.name);
  }

  Status Apply(const FaultType& type, const FaultType* inner, checker::FaultRecord& record) {
    const FaultSite site{cluster_, rng_, ChooseVictims()};
    record.start = traffic_.Elapsed().count();
    const Duration until = traffic_.Elapsed() + rng_.Between(3s, 7s);
    ASSIGN_OR_RETURN(const ActiveFault fault, type.inject(site));
    if (fault.isolated_node != 0) record.start = traffic_.Elapsed().count();  // only now are all links cut
    record.target = fault.target;
    if (type.kind != FaultClass::kSevere)
      record.bystanders.assign(site.nodes.begin() + (type.kind == FaultClass::kOneNode), site.nodes.end());
    record.isolated_node = fault.isolated_node;
    record.breaks_clock_bound = fault.breaks_clock_bound;
    traffic_.Announce(record.name + ": " + fault.target);
    do {
      if (std::string evidence = fault.evidence(); !evidence.empty()) record.evidence = std::move(evidence);
      RETURN_IF_ERROR(Pause(cluster_.context(), 250ms));
    } while (traffic_.Elapsed() < (record.evidence.empty() ? until + kEvidencePatience : until));
    if (const int node = type.kind == FaultClass::kOneNode ? site.nodes[1] : fault.unaffected_node; node != 0) {
      RETURN_IF_ERROR(cluster_.Await("the majority to commit", [&] { return cluster_.Probe(node); }));
    }
    RETURN_IF_ERROR(CheckDoctorDuringFault(cluster_, site.nodes));
    if (inner != nullptr) RETURN_IF_ERROR(Play(*inner, nullptr));
    record.end = traffic_.Elapsed().count();
    return fault.heal();
  }

  LocalCluster& cluster_;
  const Traffic& traffic_;
  std::vector<checker::FaultRecord>& records_;
  workload::Rng rng_;
};

}  // namespace

Status InjectFaults(LocalCluster& cluster, const Traffic& traffic, const FaultSchedule& schedule,
                    checker::History& history) {
  return FaultInjector(cluster, traffic, history).Run(schedule);
}

}  // namespace orrery::cli
