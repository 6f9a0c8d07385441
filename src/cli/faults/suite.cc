#include "cli/faults/suite.h"

#include <algorithm>
#include <cstdio>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "cli/faults/fault_types.h"
#include "cli/faults/interruptible.h"

namespace orrery::cli {
namespace {

constexpr Duration kTimeWithoutFaults = 60s;
constexpr Duration kDatabaseTimeout = 60s;

Status RunWithoutFaults(const runtime::Context& context, const Traffic& traffic, const FaultSchedule& schedule) {
  const Duration duration = schedule.duration.value_or(kTimeWithoutFaults);
  while (traffic.Elapsed() < duration) {
    traffic.Announce("running without faults");
    RETURN_IF_ERROR(Pause(context, std::min<Duration>(10s, duration - traffic.Elapsed())));
  }
  return OkStatus();
}

// `status` is the result of the phase with faults.
void Conclude(const runtime::Context& context, const Status& status, Traffic& traffic, checker::History& history) {
  traffic.Stop();
  if (status.ok()) {
    traffic.Announce("reading the final state");
    history.incomplete = traffic.Audit().message();
  } else if (!context.cancelled()) {
    history.failures.emplace_back(status.message());
    history.incomplete = "the run ended early";
  }
  if (context.cancelled()) history.incomplete = "the run was interrupted";
}

Status RunOnLocalCluster(const runtime::Context& context, const SuiteOptions& options, checker::History& history) {
  absl::FPrintF(stderr, "Starting %d nodes in %s, seed %d\n", options.cluster.nodes, options.cluster.directory,
                options.seed);
  history.title = absl::StrCat("OrreryDB, ", options.cluster.nodes, " local nodes");
  LocalCluster cluster(context, options.cluster);
  RETURN_IF_ERROR(cluster.Create());
  std::vector<Endpoint> endpoints;
  for (int node = 1; node <= cluster.size(); ++node) endpoints.push_back(cluster.EndpointOf(node));
  Traffic traffic(context, endpoints, options.traffic, history);
  RETURN_IF_ERROR(traffic.Install());
  RETURN_IF_ERROR(SplitEachWorkload(cluster));
  if (options.replays)
    RETURN_IF_ERROR(
        QueryOnce(context, endpoints[0], "ALTER ROLE postgres SET orrery.replay_transactions = on").status());
  history.lists_all_faults = true;
  traffic.Start();
  Status status = options.schedule.faults.empty() ? RunWithoutFaults(context, traffic, options.schedule)
                                                  : InjectFaults(cluster, traffic, options.schedule, history);
  if (status.ok()) status = cluster.AwaitRecovery();
  Conclude(context, status, traffic, history);
  return OkStatus();
}

Status RunOnServers(const runtime::Context& context, const SuiteOptions& options, checker::History& history) {
  const std::string database = absl::StrFormat("orrery_faults_%016x", context.runtime().random().Next());
  std::vector<Endpoint> endpoints;
  for (const std::string& url : options.urls) {
    ASSIGN_OR_RETURN(const workload::Rows version,
                     QueryOnce(context.WithTimeout(kDatabaseTimeout), {url}, "SHOW server_version"));
    history.title = "Server version " + version.Text();
    endpoints.push_back({url, database});
  }
  // Not interruptible, or the database could be left behind.
  const auto administer = [&](const std::string& sql) {
    return QueryOnce(runtime::Context(context.runtime()).WithTimeout(kDatabaseTimeout), {options.urls[0]}, sql)
        .status();
  };
  RETURN_IF_ERROR(administer("CREATE DATABASE " + database + " TEMPLATE template0"));
  absl::FPrintF(stderr, "Running in the new database %s, seed %d\n", database, options.seed);
  Traffic traffic(context, endpoints, options.traffic, history);
  const Status installed = traffic.Install();
  if (installed.ok()) {
    traffic.Start();
    Conclude(context, RunWithoutFaults(context, traffic, options.schedule), traffic, history);
  }
  const Status dropped =
      options.keeps_database ? OkStatus() : administer("DROP DATABASE " + database + " WITH (FORCE)");
  if (!dropped.ok()) absl::FPrintF(stderr, "Could not drop %s: %s\n", database, dropped.message());
  return installed;
}

}  // namespace

StatusOr<checker::History> RunSuite(const runtime::Context& context, const SuiteOptions& options) {
  checker::History history{.seed = options.seed, .workloads = options.workloads};
  RETURN_IF_ERROR(options.urls.empty() ? RunOnLocalCluster(context, options, history)
                                       : RunOnServers(context, options, history));
  SortByCompletion(history);
  std::ranges::stable_sort(history.faults, {}, &checker::FaultRecord::start);
  return history;
}

}  // namespace orrery::cli
