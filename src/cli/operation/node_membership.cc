// dbctl node decommission and recommission.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "cli/dbctl.h"
#include "cli/operation/operation.h"
#include "orrery/runtime/threads_runtime.h"
#include "server/administration.h"
#include "server/api/membership_messages.h"

namespace orrery::cli {
namespace {

struct MembershipOptions {
  std::vector<uint64_t> nodes;
  std::string cluster;
  bool recommissions = false;
  bool is_forced = false;
  bool is_dry_run = false;
  bool returns_early = false;
};

class MembershipCommand {
 public:
  MembershipCommand(const Settings& settings, const MembershipOptions& options)
      : settings_(settings), options_(options) {}

  Status Run() {
    RETURN_IF_ERROR(ReadStatus());
    Operation operation;
    operation.Identify("cluster", status_.cluster_id);
    RETURN_IF_ERROR(operation.Expect(options_.cluster));
    const Status checked = Change(/*only_checks=*/true);
    // With TLS, an earlier release denies the methods that it does not know.
    const bool is_older = checked.code() == Code::kUnimplemented || checked.code() == Code::kPermissionDenied;
    RETURN_IF_ERROR(is_older && !options_.recommissions ? CheckForOlderNode() : checked);
    std::string names;
    for (const uint64_t node : options_.nodes) {
      const server::NodeReport* const report = Find(node);
      absl::StrAppend(&names, names.empty() ? "" : ", ", "node ", node);
      if (report != nullptr) absl::StrAppend(&names, " (", report->node.rpc_address, report->live ? ")" : ", down)");
    }
    operation.Add(
        {(options_.recommissions ? "Recommission " : "Decommission ") + names + " of cluster " + status_.cluster_id,
         [&] { return is_older ? RetireEach() : Change(/*only_checks=*/false); }});
    for (const uint64_t node : options_.nodes) {
      if (!options_.recommissions)
        operation.Add({absl::StrCat("Remove the replicas of node ", node), [this, node] { return Drain(node); }});
    }
    if (options_.is_dry_run) {
      operation.PrintPlan(settings_.format);
      return OkStatus();
    }
    RETURN_IF_ERROR(operation.Run());
    if (!options_.recommissions) return OkStatus();
    for (const uint64_t node : options_.nodes) {
      if (settings_.format == "json") absl::PrintF("{\"node\": %d, \"decommissioned\": false}\n", node);
      else absl::PrintF("Node %d stays in the cluster, and receives replicas again.\n", node);
    }
    return OkStatus();
  }

 private:
  Status ReadStatus() {
    status_ = {};
    return Ask(settings_, runtime::Method::kStoreStatus, server::StatusRequest{server::StatusScope::kCluster}, status_);
  }

  const server::NodeReport* Find(uint64_t node) const {
    const auto found =
        std::ranges::find_if(status_.nodes, [&](const auto& report) { return report.node.node == NodeId(node); });
    return found == status_.nodes.end() ? nullptr : &*found;
  }

  Status Change(bool only_checks) const {
    server::MembershipRequest request{{}, options_.recommissions, options_.is_forced, only_checks};
    for (const uint64_t node : options_.nodes) request.nodes.emplace_back(node);
    return AskBytes(settings_, runtime::Method::kMembership, wire::Encode(request)).status();
  }

  Status CheckForOlderNode() const {
    constexpr size_t kReplicas = 3;
    size_t stores = 0, remaining = 0, leaving = 0;
    for (const server::NodeReport& report : status_.nodes) {
      if (report.retired || report.node.role == kv::NodeRole::kSql) continue;
      ++stores;
      if (std::ranges::count(options_.nodes, report.node.node.value()) > 0) ++leaving;
      else if (report.live) ++remaining;
    }
    if (options_.is_forced || leaving == 0 || remaining >= kReplicas || stores < kReplicas) return OkStatus();
    return FailedPreconditionError("fewer than three live nodes would remain")
        .WithHint("Add a node first, or give up the redundancy with --force.");
  }

  // Also reports the progress.
  StatusOr<server::RetireNodeResponse> Retire(uint64_t node) const {
    server::RetireNodeResponse response;
    RETURN_IF_ERROR(Ask(settings_, runtime::Method::kRetireNode, server::RetireNodeRequest{NodeId(node)}, response));
    return response;
  }

  Status RetireEach() const {
    for (const uint64_t node : options_.nodes) RETURN_IF_ERROR(Retire(node).status());
    return OkStatus();
  }

  Status Drain(uint64_t node) {
    const auto runtime = runtime::ThreadsRuntime::Create({});
    for (std::string shown;;) {
      RETURN_IF_ERROR(ReadStatus());
      if (Find(node) != nullptr && !Find(node)->retired)
        return AbortedError(absl::StrCat("node ", node, " was recommissioned"));
      ASSIGN_OR_RETURN(const server::RetireNodeResponse now, Retire(node));
      const std::string progress = absl::StrCat(
          "node ", node, ": ", now.replicas_left, " replicas left",
          now.stuck > 0 ? "; some wait for a node that can take them: add one, or use dbctl node recommission" : "");
      if (std::exchange(shown, progress) != progress) ReportStep(progress);
      if (now.replicas_left == 0 || options_.returns_early) {
        Print(node, now);
        return OkStatus();
      }
      RETURN_IF_ERROR(runtime->scheduler().SleepFor(runtime::Context(*runtime), 1s));
    }
  }

  void Print(uint64_t node, const server::RetireNodeResponse& now) const {
    if (settings_.format == "json") {
      absl::PrintF("{\"node\": %d, \"replicas_left\": %d, \"live\": %s, \"gone\": %s}\n", node, now.replicas_left,
                   now.live ? "true" : "false", now.gone ? "true" : "false");
    } else if (now.gone) {
      absl::PrintF("Node %d has left the cluster.\n", node);
    } else if (now.replicas_left == 0) {
      absl::PrintF("Node %d holds nothing any more: stop it, and repeat the command.\n", node);
    }
  }

  const Settings& settings_;
  const MembershipOptions& options_;
  server::StatusResponse status_;
};

}  // namespace

void AddMembershipCommands(CLI::App& node) {
  const auto options = std::make_shared<MembershipOptions>();
  const auto add = [&](const char* name, const char* help, bool recommissions) {
    CLI::App* const command = AddCommand(node, name, help, [=](const Settings& settings) {
      options->recommissions = recommissions;
      const Status status = MembershipCommand(settings, *options).Run();
      return status.ok() ? 0 : Fail(status);
    });
    command->add_option("node", options->nodes, "Node IDs from node status")->required();
    command->add_flag("--dry-run", options->is_dry_run, kDryRunHelp);
    command->add_option("--cluster", options->cluster, kClusterHelp);
    return command;
  };
  CLI::App* const remove =
      add("decommission", "Remove nodes permanently and move their replicas to other nodes", false);
  remove->add_flag("--no-wait", options->returns_early, "Return immediately; repeat the command to see the progress");
  remove->add_flag("--force", options->is_forced,
                   "Proceed even if ranges will have too few replicas. To shrink to one node, name all the others");
  add("recommission", "Undo the decommissioning of nodes that have not left yet", true);
}

}  // namespace orrery::cli
