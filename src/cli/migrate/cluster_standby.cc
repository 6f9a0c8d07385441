// dbctl standby. The clusters store the state, so each command can be repeated.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "cli/commands.h"
#include "cli/dbctl.h"
#include "cli/faults/interruptible.h"
#include "cli/migrate/migration.h"

namespace orrery::cli {
namespace {

struct StandbyOptions {
  std::string primary, standby;
  std::string peer_url;  // by which the nodes of one cluster reach the other
  std::string format = "table";
  uint64_t sequence_margin = 1'000'000;
  bool is_forced = false;
};

class StandbyTool {
 public:
  using Json = nlohmann::ordered_json;

  StandbyTool(const runtime::Context& context, const StandbyOptions& options) : context_(context), options_(options) {}

  Status Connect() {
    RETURN_IF_ERROR(standby_.Connect(options_.standby));
    return options_.primary.empty() ? OkStatus() : primary_.Connect(options_.primary);
  }

  Status Create() {
    ASSIGN_OR_RETURN(Json status,
                     Call(standby_, "follow", options_.peer_url.empty() ? options_.primary : options_.peer_url));
    for (int round = 1, failures = 0; status["state"] != "following" || status["lag_s"].is_null(); ++round) {
      const bool is_working = status["state"] == "starting" || status["state"] == "copying";
      failures = is_working ? 0 : failures + 1;
      if (failures > 100) return FailedPreconditionError("the standby does not follow: " + status["state"].dump());
      if (round % 50 == 0) ReportStep("copied " + std::to_string(status.value("bytes", uint64_t{0}) >> 20) + " MiB");
      RETURN_IF_ERROR(Pause());
      ASSIGN_OR_RETURN(status, Call(standby_, "status"));
    }
    return Show();
  }

  Status Show() {
    ASSIGN_OR_RETURN(Json status, Call(standby_, "status"));
    if (status["role"] != "standby") return Print(status, "The role of the cluster is " + status["role"].dump() + ".");
    const std::string lag = status["lag_s"].is_null() ? "The first copy is not complete."
                                                      : "It is " + Seconds(status["lag_s"]) + " behind.";
    return Print(status, "The state of the standby is " + status["state"].dump() + ". " + lag);
  }

  Status Compare() {
    ReportStep("reading both clusters");
    ASSIGN_OR_RETURN(Json result, Call(standby_, "compare"));
    if (result["different"].empty())
      return Print(result, "The standby equals the primary: " + result["keys"].dump() + " keys.");
    RETURN_IF_ERROR(Print(result, "These differ: " + result["different"].dump()));
    return DataLossError("the standby differs from the primary");
  }

  Status SwitchOver() {
    const std::string& url = options_.peer_url.empty() ? options_.standby : options_.peer_url;
    ASSIGN_OR_RETURN(Json old, Call(primary_, "status"));
    ASSIGN_OR_RETURN(Json next, Call(standby_, "status"));
    if (next["peer"] != old["cluster"] || (next["role"] != "standby" && old["role"] == "primary"))
      return FailedPreconditionError("--standby is not a standby of --primary");
    ASSIGN_OR_RETURN(Json reached, Call(primary_, "probe", url));
    if (reached["cluster"] != next["cluster"])
      return InvalidArgumentError("the primary reaches another cluster by the standby's URL")
          .WithHint("Use --peer-url.");
    const MonoTime start = context_.runtime().clock().MonoNow();
    if (next["role"] == "standby") {
      if (old["role"] == "primary" && (next["lag_s"].is_null() || next["lag_s"] > 30))
        return FailedPreconditionError("the standby is more than 30 s behind");
      if (const Status status = HandOver(next.value("cluster", "")); !status.ok())
        return status.WithHint(Call(primary_, "unfreeze").ok() ? "The primary accepts writes again."
                                                               : "Repeat the command: the primary may be read-only.");
    }
    const double paused = double((context_.runtime().clock().MonoNow() - start).count()) / 1e9;
    ReportStep("making the former primary the standby");
    ASSIGN_OR_RETURN(old, Call(primary_, "follow", url));
    old["paused_s"] = paused;
    return Print(old, "The clusters have changed roles. Writes were paused for " + Seconds(paused) + ".");
  }

  Status Promote() {
    ASSIGN_OR_RETURN(Json before, Call(standby_, "status"));
    if (before["role"] == "primary") return Print(before, "The cluster is already a primary.");
    const bool may_split =
        before["role"] == "handed over" || (before["role"] == "standby" && Call(standby_, "probe").ok());
    if (may_split && !options_.is_forced)
      return FailedPreconditionError("the other cluster may still accept writes")
          .WithHint("Use dbctl standby switchover, or --force.");
    ASSIGN_OR_RETURN(Json after, Call(standby_, "promote", std::to_string(options_.sequence_margin)));
    after["lag_s"] = before["lag_s"];
    return Print(after, after["lag_s"].is_null()
                            ? "Promoted."
                            : "Promoted. Commits of the last " + Seconds(after["lag_s"]) + " may be missing.");
  }

 private:
  static StatusOr<Json> Call(MigrationSide& side, const char* command, const std::string& argument = "") {
    using replication::QuotedText;
    ASSIGN_OR_RETURN(const std::string text,
                     side.Value("SELECT orrery.standby(" + QuotedText(command) + ", " + QuotedText(argument) + ")"));
    Json result = Json::parse(text, nullptr, /*allow_exceptions=*/false);
    if (!result.is_object()) return InternalError("malformed result of orrery.standby()");
    return result;
  }

  static std::string Seconds(double seconds) { return Json(double(int64_t(seconds * 10)) / 10).dump() + " s"; }
  Status Pause() const { return context_.runtime().scheduler().SleepFor(context_, 100ms); }
  Status Print(const Json& json, const std::string& text) const {
    std::puts((options_.format == "json" ? json.dump() : text).c_str());
    return OkStatus();
  }

  Status HandOver(const std::string& standby) {
    ReportStep("pausing writes");
    RETURN_IF_ERROR(Call(primary_, "freeze", standby).status());
    ReportStep("waiting for the standby");
    for (const runtime::Context limited = context_.WithTimeout(1min); limited.Check().ok();) {
      ASSIGN_OR_RETURN(Json status, Call(standby_, "take_over"));
      if (status["role"] == "primary") return OkStatus();
      RETURN_IF_ERROR(Pause());
    }
    return UnavailableError("the standby has not caught up within a minute");
  }

  const runtime::Context& context_;
  const StandbyOptions& options_;
  MigrationSide primary_{context_, "primary"}, standby_{context_, "standby"};
};

}  // namespace

void AddStandbyCommands(CLI::App& app) {
  CLI::App& group = *app.add_subcommand("standby", "Keep a second cluster as a read-only copy")->require_subcommand(1);
  const auto options = std::make_shared<StandbyOptions>();
  const auto add = [&](const char* name, const char* help, Status (StandbyTool::*run)()) {
    CLI::App* const command = group.add_subcommand(name, help);
    command->add_option("--standby", options->standby, "URL of the standby, as a superuser")->required();
    command->add_option("--format", options->format, "Output format")->check(CLI::IsMember({"table", "json"}));
    return command->callback([options, run] {
      SetExitCode(RunInterruptibly([&](const runtime::Context& context) {
        StandbyTool tool(context, *options);
        Status status = tool.Connect();
        if (status.ok()) status = (tool.*run)();
        return status.ok() ? 0 : Fail(status);
      }));
    });
  };
  for (CLI::App* const command :
       {add("create", "Make a new cluster a standby, or change the URL of its primary", &StandbyTool::Create),
        add("switchover", "Exchange the roles of the clusters without losing a commit", &StandbyTool::SwitchOver)}) {
    command->add_option("--primary", options->primary, "URL of the primary, as a superuser")->required();
    command->add_option("--peer-url", options->peer_url, "URL by which the new standby's nodes reach their primary");
  }
  add("status", "Show the state and the lag", &StandbyTool::Show);
  add("compare", "Compare all catalogs, rows and indexes with the primary", &StandbyTool::Compare);
  CLI::App* const promote =
      add("promote", "Make the standby writable after the primary is lost", &StandbyTool::Promote);
  promote->add_flag("--force", options->is_forced, "Promote even if the primary responds");
  promote->add_option("--sequence-margin", options->sequence_margin, "Values that each sequence skips")
      ->capture_default_str();
}

}  // namespace orrery::cli
