// dbctl dr: recovery from the loss of a majority or of the whole cluster.
#include "cli/commands.h"

#include <CLI/CLI.hpp>
#include <filesystem>

#include "cli/dr/dr.h"
#include "cli/faults/drill.h"
#include "cli/faults/interruptible.h"
#include "cli/operation/operation.h"
#include "orrery/base/json_dump.h"
#include "server/administration.h"
#include "server/inheritance.h"

namespace orrery::cli {
namespace {

Status ShowAssessment(const Settings& settings, const DrOptions& options) {
  ASSIGN_OR_RETURN(const Assessment assessment, Assess(settings, options));
  if (settings.format != "json") PrintAssessment(assessment);
  else std::puts(DumpJson(assessment.json, 2).c_str());
  return assessment.archive_error;
}

Status ShowDrill(const runtime::Context& context, LocalClusterOptions cluster, const std::string& format) {
  std::error_code error;
  const std::filesystem::path dbctl = std::filesystem::read_symlink("/proc/self/exe", error).replace_filename("dbctl");
  if (cluster.program.empty()) cluster.program = dbctl.parent_path() / "dbserver";
  ASSIGN_OR_RETURN(cluster.directory, CreateOutputDirectory(cluster.directory, "drill-"));
  cluster.directory = std::filesystem::absolute(cluster.directory, error);
  ASSIGN_OR_RETURN(const std::vector<DrillResult> results, RunDrill(context, cluster, dbctl));
  RemoveStores(cluster);
  nlohmann::ordered_json json;
  for (const DrillResult& result : results) {
    const double lost = double(result.time_lost.count()) / 1e9;
    const double outage = double(result.outage.count()) / 1e9;
    json["disasters"].push_back({{"disaster", result.disaster},
                                 {"orders", result.orders},
                                 {"orders_lost", result.orders_lost},
                                 {"seconds_lost", lost},
                                 {"outage_seconds", outage}});
    if (format == "json") continue;
    std::printf("Loss of %s: %zu of %zu acknowledged orders lost, from the last %.2f s; serving again after %.1f s.\n",
                result.disaster.c_str(), result.orders_lost, result.orders, lost, outage);
  }
  std::puts(format == "json" ? DumpJson(json, 2).c_str() : "All invariants held, and a lost node could not rejoin.");
  return OkStatus();
}

int ShowInheritance(const Settings& settings, const server::InheritanceRequest& request) {
  constexpr const char* kStates[] = {"suspended", "taken over", "abandoned"};
  const char* const state = kStates[size_t(request.decision)];
  server::InheritanceResponse response;
  if (const Status asked = Ask(settings, runtime::Method::kInheritance, request, response); !asked.ok())
    return Fail(asked);
  if (settings.format == "json") {
    const nlohmann::ordered_json json{{"state", state}, {"items", response.items}};
    std::puts(DumpJson(json, 2).c_str());
    return 0;
  }
  for (const std::string& item : response.items) std::printf("%s: %s\n", state, item.c_str());
  if (response.items.empty()) std::puts("Nothing is suspended.");
  else if (request.decision == server::InheritanceRequest::Decision::kNone)
    std::puts("If the former cluster is permanently lost, use --take-over. If this is a copy of it, use --abandon.");
  return 0;
}

void AddInheritedCommand(CLI::App& parent) {
  using Decision = server::InheritanceRequest::Decision;
  const auto request = std::make_shared<server::InheritanceRequest>();
  CLI::App* const command =
      AddCommand(parent, "inherited", "List the backups, feeds and subscriptions that a recovery has suspended",
                 [=](const Settings& settings) { return ShowInheritance(settings, *request); });
  const auto add = [&](const char* name, Decision decision, const char* help) {
    return command->add_flag_callback(
        name, [=] { request->decision = decision; }, help);
  };
  CLI::Option* const take_over = add("--take-over", Decision::kTakeOver, "Resume them: the former cluster is lost");
  add("--abandon", Decision::kAbandon, "Leave them to the former cluster: this one is a copy")->excludes(take_over);
}

void AddDrillCommand(CLI::App& parent) {
  const auto cluster = std::make_shared<LocalClusterOptions>(LocalClusterOptions{.nodes = 3});
  const auto format = std::make_shared<std::string>("table");
  CLI::App* const drill =
      parent.add_subcommand("drill", "Destroy and recover a temporary cluster, and report the losses");
  drill->add_option("--output", cluster->directory, "New directory for the nodes and logs (default: drill-N)");
  drill->add_option("--dbserver", cluster->program, "Server program (default: the one next to dbctl)");
  drill->add_option("--format", *format, "table or json")->check(CLI::IsMember({"table", "json"}));
  drill->callback([=] {
    SetExitCode(RunInterruptibly([&](const runtime::Context& context) {
      const Status status = ShowDrill(context, *cluster, *format);
      return status.ok() ? 0 : Fail(status);
    }));
  });
}

}  // namespace

void AddDrCommands(CLI::App& app) {
  CLI::App* const parent = app.add_subcommand("dr", "Recover from the loss of a majority or of all nodes");
  parent->require_subcommand(1);
  const auto options = std::make_shared<DrOptions>();
  const auto add = [&](const char* name, const char* help, Status (*run)(const Settings&, const DrOptions&)) {
    CLI::App* const command = AddCommand(*parent, name, help, [=](const Settings& settings) {
      const Status status = run(settings, *options);
      return status.ok() ? 0 : Fail(status);
    });
    command->add_option("--passphrase-file", options->passphrase_file, "File that contains the archive's passphrase");
    return command;
  };
  CLI::App* const assess =
      add("assess", "Show lost nodes, affected tables and the newest recoverable time", ShowAssessment);
  CLI::App* const plan = add("plan", "Write a recovery plan, and change nothing", WriteDrPlan);
  CLI::App* const run = add("run", "Execute or resume a recovery plan", RunDrPlan);
  for (CLI::App* const command : {assess, plan}) {
    command->add_option("--survivors", options->survivors, "Addresses (rpc) of survivors that --host does not know")
        ->delimiter(',');
    command->add_option("--archive", options->archive, "Location of the archive or of backups");
    command->add_option("--of-cluster", options->cluster,
                        "ID of the cluster whose archive to use (default: that of the newest backup)");
  }
  for (CLI::App* const command : {plan, run})
    command->add_option("--plan", options->plan_file, "The plan's file")->capture_default_str();
  plan->add_option("--from", options->from, "survivors or archive")
      ->check(CLI::IsMember({"survivors", "archive"}))
      ->capture_default_str();
  plan->add_option("--to", options->to, "Time to restore the archive to (default: the latest)");
  run->add_flag("--yes", options->yes, "Accept the loss of data without a prompt");
  run->add_flag("--undo", options->undo, "Return the survivors' stores to their state before the recovery");
  run->add_flag("--dry-run", options->is_dry_run, kDryRunHelp)->excludes("--undo");
  AddInheritedCommand(*parent);
  AddDrillCommand(*parent);
}

}  // namespace orrery::cli
