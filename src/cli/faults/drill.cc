#include "cli/faults/drill.h"

#include <csignal>
#include <set>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "cli/faults/interruptible.h"
#include "cli/faults/traffic.h"
#include "orrery/backup_jobs/backup_messages.h"
#include "orrery/server/recovery_messages.h"

namespace orrery::cli {
namespace {

class Drill {
 public:
  Drill(const runtime::Context& context, const LocalClusterOptions& options, std::string dbctl)
      : context_(context), directory_(options.directory), dbctl_(std::move(dbctl)), cluster_(context, options) {}

  StatusOr<std::vector<DrillResult>> Run() {
    absl::FPrintF(stderr, "Starting 3 nodes in %s\n", directory_);
    RETURN_IF_ERROR(cluster_.Create());
    RETURN_IF_ERROR(Dbctl({"archive", "start", archive_}));
    ASSIGN_OR_RETURN(const DrillResult majority, Strike("a majority", &Drill::RecoverFromSurvivor));
    RETURN_IF_ERROR(ReplaceLostNodes());
    ASSIGN_OR_RETURN(const DrillResult all, Strike("all nodes", &Drill::RecoverFromArchive));
    return std::vector{majority, all};
  }

 private:
  Status Dbctl(std::vector<std::string> words) {
    words.push_back("--host=" + cluster_.RpcAddressOf(survivor_));
    absl::FPrintF(stderr, "  dbctl %s\n", absl::StrJoin(words, " "));
    words.insert(words.begin(), dbctl_);
    return RunProgram(context_, std::move(words), directory_ + "/commands.log");
  }

  std::vector<int> Others() const { return {survivor_ % 3 + 1, (survivor_ + 1) % 3 + 1}; }

  Status AwaitArchive() {
    const int64_t wanted = context_.runtime().clock().WallNowNs() + Duration(1s).count();
    return cluster_.Await("the archive", [&]() -> Status {
      ASSIGN_OR_RETURN(const std::string bytes, cluster_.Call(1, runtime::Method::kArchive, ""));
      backup_jobs::ArchiveResponse archive;
      RETURN_IF_ERROR(wire::Decode(bytes, archive));
      return archive.reached_wall_ns >= wanted ? OkStatus() : UnavailableError("it is behind. " + archive.last_error);
    });
  }

  // A node without leases lags most, so it survives.
  Status ChooseSurvivor() {
    uint64_t fewest = UINT64_MAX;
    for (int node = 1; node <= cluster_.size(); ++node) {
      ASSIGN_OR_RETURN(const server::NodeReport report, cluster_.ReportOf(node));
      if (report.lease_count < std::exchange(fewest, std::min(fewest, report.lease_count))) survivor_ = node;
    }
    return OkStatus();
  }

  StatusOr<DrillResult> Strike(const std::string& disaster, Status (Drill::*recover)()) {
    checker::History history{.seed = context_.runtime().random().Next(),
                             .workloads = {{"orders", checker::Isolation::kReadCommitted}}};
    Traffic traffic(context_, {cluster_.EndpointOf(1), cluster_.EndpointOf(2), cluster_.EndpointOf(3)}, {.clients = 15},
                    history);
    RETURN_IF_ERROR(traffic.Install());
    traffic.Start();
    RETURN_IF_ERROR(AwaitArchive());
    RETURN_IF_ERROR(
        Pause(context_, workload::Rng(history.seed, "drill").Between(0s, 3s)));  // anywhere between two segments
    RETURN_IF_ERROR(ChooseSurvivor());
    traffic.Announce("destroying " + disaster);
    RETURN_IF_ERROR(cluster_.Stop({Others()[0], Others()[1], survivor_}, SIGKILL));
    const Duration struck = traffic.Elapsed();
    traffic.Stop();
    RETURN_IF_ERROR((this->*recover)());
    RETURN_IF_ERROR(cluster_.Await("a commit", [&] { return cluster_.Probe(survivor_); }));
    DrillResult result{.disaster = disaster, .outage = traffic.Elapsed() - struck};
    ASSIGN_OR_RETURN(const std::set<int64_t> present, AuditOrders());
    for (const checker::Operation& operation : history.operations) {
      if (!operation.ok() || operation.name != "order") continue;
      ++result.orders;
      if (present.contains(operation.steps[0].values[0])) continue;
      ++result.orders_lost;
      result.time_lost = std::max(result.time_lost, struck - Duration(operation.completed));
    }
    if (result.orders == result.orders_lost) return DataLossError("no order survived the loss of " + disaster);
    return result;
  }

  StatusOr<std::set<int64_t>> AuditOrders() {
    checker::Operation audit;
    const auto read = [&](workload::Client& client) {
      workload::Audit(*workload::FindWorkloadType("orders")->create({}), client);
      audit = client.operation();
    };
    RETURN_IF_ERROR(
        WithClient(context_.WithTimeout(60s), cluster_.EndpointOf(survivor_), "suite_orders_read_committed", read));
    if (!audit.violation.empty()) return DataLossError("after the recovery, " + audit.violation);
    return std::set(audit.steps[0].values.begin(), audit.steps[0].values.end());
  }

  Status Recover(const std::string& from) {
    const std::string plan = "--plan=" + directory_ + "/" + from + ".json";
    RETURN_IF_ERROR(Dbctl({"dr", "plan", "--from=" + from, "--archive=" + archive_, plan}));
    return Dbctl({"dr", "run", plan, "--yes"});
  }

  Status RecoverFromSurvivor() {
    RETURN_IF_ERROR(cluster_.Start(survivor_, {"--recovery"}));
    RETURN_IF_ERROR(cluster_.Await("recovery mode",
                                   [&] { return cluster_.Call(survivor_, runtime::Method::kRecovery, "").status(); }));
    RETURN_IF_ERROR(Dbctl({"dr", "assess", "--archive=" + archive_}));
    RETURN_IF_ERROR(Recover("survivors"));
    return Dbctl({"dr", "inherited", "--take-over"});
  }

  Status ReplaceLostNodes() {
    for (const int node : Others()) {
      RETURN_IF_ERROR(cluster_.Start(node));
      RETURN_IF_ERROR(cluster_.AwaitRefusal(node, "belongs to cluster"));
      RETURN_IF_ERROR(cluster_.RemoveStore(node));
      RETURN_IF_ERROR(cluster_.Start(node));
    }
    return cluster_.AwaitRecovery();
  }

  Status RecoverFromArchive() {
    for (int node = 1; node <= cluster_.size(); ++node) RETURN_IF_ERROR(cluster_.RemoveStore(node));
    RETURN_IF_ERROR(Dbctl({"dr", "assess", "--archive=" + archive_}));
    for (int node = 1; node <= cluster_.size(); ++node) RETURN_IF_ERROR(cluster_.Start(node));
    return Recover("archive");
  }

  const runtime::Context context_;
  const std::string directory_;
  const std::string dbctl_;
  const std::string archive_ = "file://" + directory_ + "/archive";
  LocalCluster cluster_;
  int survivor_ = 1;
};

}  // namespace

StatusOr<std::vector<DrillResult>> RunDrill(const runtime::Context& context, const LocalClusterOptions& options,
                                            const std::string& dbctl) {
  return Drill(context, options, dbctl).Run();
}

}  // namespace orrery::cli
