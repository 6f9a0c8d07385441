// dbctl standby. The clusters store the state, so each command can be repeated.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "cli/backup_words.h"
#include "cli/commands.h"
#include "cli/dbctl.h"
#include "cli/faults/interruptible.h"
#include "cli/migrate/migration.h"
#include "cli/operation/terminal_text.h"
#include "orrery/base/json_dump.h"
#include "orrery/base/quoting.h"

namespace orrery::cli {
namespace {

constexpr char kLongReaders[] =
    " FROM pg_stat_activity WHERE xact_start < now() - interval '2 s' "
    "AND pid IN (SELECT pid FROM pg_locks WHERE locktype = 'relation')";

struct StandbyOptions {
  std::string primary, standby;
  std::string peer_url;  // by which the nodes of one cluster reach the other
  std::string format = "table";
  uint64_t sequence_margin = 1'000'000;
  bool is_forced = false;
  bool is_dry_run = false;
  unsigned pause_s_max = 80;
  std::optional<bool> fences;  // absent: if the primary is silent
  std::string forgotten;
};

class StandbyTool {
 public:
  using Json = nlohmann::ordered_json;

  StandbyTool(const runtime::Context& context, const StandbyOptions& options) : context_(context), options_(options) {}

  Status Connect(bool only_reads) {
    // A forced promotion must not wait for a switchover that hangs.
    const bool is_urgent = options_.is_forced && options_.primary.empty();
    claims_ = !only_reads && !options_.is_dry_run && !is_urgent;
    if (!options_.primary.empty()) RETURN_IF_ERROR(Identify(primary_, options_.primary, of_primary_));
    return options_.standby.empty() ? OkStatus() : Identify(standby_, options_.standby, of_standby_);
  }

  Status Create() {
    ASSIGN_OR_RETURN(const std::string url, CheckPeerUrl(standby_, options_.primary, of_primary_));
    if (of_standby_["role"] == "primary") RETURN_IF_ERROR(CheckTablesOfPrimary());
    operation_.Add({.title = "Make the standby read-only, and let it follow the primary",
                    .run = [&] { return Call(standby_, "follow", url).status(); },
                    .is_final = true});
    operation_.Add({"Wait until it has a complete copy", [&] { return AwaitFollowing(standby_); }});
    return Run([&] { return Show(); });
  }

  Status Show() {
    ASSIGN_OR_RETURN(Json status, Call(standby_, "status"));
    if (status["role"] != "standby")
      return Print(status, "The role of the cluster is " + DumpJson(status["role"]) + ".");
    if (const Status reached = Call(standby_, "probe").status(); !reached.ok()) {
      status["url_error"] = reached.message();
      ReportStep("warning: the stored URL of the primary does not work: " + std::string(reached.message()));
    }
    if (status["lag_s"].is_number() && status["lag_s"] > 3) RETURN_IF_ERROR(ShowLongReaders(status));
    const std::string lag = status["lag_s"].is_null() ? "The first copy is not complete."
                                                      : "It is " + Seconds(status["lag_s"]) + " behind.";
    return Print(status, "The state of the standby is " + DumpJson(status["state"]) + ". " + lag);
  }

  Status Compare() {
    ReportStep("reading both clusters");
    ASSIGN_OR_RETURN(Json result, Call(standby_, "compare"));
    if (result["different"].empty())
      return Print(result, "The standby equals the primary: " + DumpJson(result["keys"]) + " keys.");
    RETURN_IF_ERROR(Print(result, "These differ: " + DumpJson(result["different"])));
    return DataLossError("the standby differs from the primary");
  }

  Status SwitchOver() {
    const bool has_switched = of_standby_["role"] != "standby";
    if (of_standby_["peer"] != of_primary_["cluster"] || of_primary_["role"] == "fenced" ||
        (has_switched && (of_primary_["role"] == "primary" || of_standby_["role"] != "primary")))
      return FailedPreconditionError("--standby is not a standby of --primary");
    ASSIGN_OR_RETURN(const std::string url, CheckPeerUrl(primary_, options_.standby, of_standby_));
    if (!has_switched) {
      if (of_primary_["role"] == "primary" && (of_standby_["lag_s"].is_null() || of_standby_["lag_s"] > 30))
        return FailedPreconditionError("the standby is more than 30 s behind");
      RETURN_IF_ERROR(Call(standby_, "probe").status().WithHint("Change the stored URL with dbctl standby create."));
      if (of_primary_["role"] == "primary") RETURN_IF_ERROR(AwaitFollowing(standby_));
      if (of_standby_.value("version", 0) > of_primary_.value("version", 0))
        ReportStep("warning: the primary runs an earlier release, and may not follow until it is upgraded");
      operation_.Add({"Pause writes on the primary", [&] { return Freeze(url); }, [&] { return Unfreeze(); }});
      operation_.Add({.title = "Let the standby catch up and take over" + NoteDuties(true),
                      .run = [&] { return TakeOver(); },
                      .is_final = true});
    }
    operation_.Add({"Make the former primary the standby", [&] { return Call(primary_, "follow", url).status(); }});
    operation_.Add({"Verify that it follows", [&] { return AwaitFollowing(primary_); }});
    return Run([&]() -> Status {
      ASSIGN_OR_RETURN(Json status, Call(primary_, "status"));
      status["paused_s"] = paused_s_;
      status["left_behind"] = operation_.left_behind();
      return Print(status, "The clusters have changed roles. Writes were paused for " + Seconds(paused_s_) + ".");
    });
  }

  Status Promote() {
    if (of_standby_["role"] == "primary" && options_.fences.value_or(false) && of_standby_.value("former", "").empty())
      return FailedPreconditionError("the cluster is already a primary, and can no longer fence the other one")
          .WithHint("Stop that one's nodes.");
    if (of_standby_["role"] == "primary") {
      if (options_.fences.value_or(false)) PlanCheckOfFence(of_standby_.value("former", ""));
      return Run([&] { return Print(of_standby_, "The cluster is already a primary."); });
    }
    const Status probed = of_standby_["role"] == "standby" ? ProbePrimary() : OkStatus();
    const std::string successor = FindSuccessorOfPrimary();
    if (!successor.empty() && (!options_.is_forced || options_.fences.value_or(false))) {
      return FailedPreconditionError("cluster " + successor +
                                     " has replaced the primary, and cannot be fenced from here")
          .WithHint("If that cluster is lost too, or to detach this copy, use --force --no-fence.");
    }
    ASSIGN_OR_RETURN(const std::string sign, FindLifeOfPeer(probed));
    if (!sign.empty() && !options_.is_forced) {
      return FailedPreconditionError("the other cluster may still accept writes: " + sign)
          .WithHint(of_standby_["role"] != "standby" ? "If it is lost, add --force."
                                                     : "Use dbctl standby switchover. Otherwise add --force, and "
                                                       "--fence if this cluster is to replace it.");
    }
    const bool is_standby = of_standby_["role"] == "standby", can_fence = is_standby && TakesOptions(of_standby_);
    if (options_.fences.value_or(false) && !can_fence)
      return FailedPreconditionError("--fence needs a standby that runs this release");
    const bool fences = can_fence && options_.fences.value_or(sign.empty() && successor.empty());
    const std::string margin = std::to_string(options_.sequence_margin), duties = is_standby ? NoteDuties(fences) : "";
    const std::string argument = fences ? DumpJson(Json{{"margin", margin}, {"fences", true}}) : margin;
    if (!fences && of_standby_["role"] != "frozen")
      ReportStep("warning: the other cluster is not fenced: keep applications away from it");
    const bool fences_first = fences && (probed.ok() || !sign.empty());
    if (fences_first) RETURN_IF_ERROR(PlanFenceFirst(probed, argument));
    operation_.Add({.title = "Take over" + duties + (fences ? ", and fence the primary as soon as it responds" : ""),
                    .run = [&] { return Call(standby_, "promote", argument).status(); },
                    .is_final = true});
    if (fences_first) PlanCheckOfFence(of_standby_.value("peer", ""));
    return Run([&]() -> Status {
      ASSIGN_OR_RETURN(Json after, Call(standby_, "status"));
      after["lag_s"] = of_standby_["lag_s"];
      after["left_behind"] = operation_.left_behind();
      return Print(after, after["lag_s"].is_null()
                              ? "Promoted."
                              : "Promoted. Commits of the last " + Seconds(after["lag_s"]) + " may be missing.");
    });
  }

  Status Rejoin() {
    if (of_standby_["role"] == "standby" && of_standby_["peer"] == of_primary_["cluster"]) {
      operation_.Add({"Verify that it follows", [&] { return AwaitFollowing(standby_); }});
      return Run([&] { return Show(); });
    }
    if (!TakesOptions(of_standby_)) return FailedPreconditionError("the former primary runs an earlier release");
    ASSIGN_OR_RETURN(const std::string url, CheckPeerUrl(standby_, options_.primary, of_primary_));
    RETURN_IF_ERROR(CheckTablesOfPrimary());
    ReportStep("Looking for commits that the primary lacks");
    ASSIGN_OR_RETURN(Json lost, Call(standby_, "rejoin", DumpJson(Json{{"url", url}})));
    NoteLosses(lost);
    if (!operation_.left_behind().empty() && !options_.is_forced && !options_.is_dry_run) {
      for (const std::string& item : operation_.left_behind()) ReportStep("Only the former primary has " + item);
      return FailedPreconditionError("the commits after " + MomentText(of_primary_.value("forked_at", int64_t{0})) +
                                     " would be lost")
          .WithHint("Copy what you need from the former primary, and then add --force.");
    }
    const auto rewind = [&]() -> Status {
      ASSIGN_OR_RETURN(lost, Call(standby_, "rejoin",
                                  DumpJson(Json{{"url", url}, {"applies", true}, {"discards", options_.is_forced}})));
      return OkStatus();
    };
    operation_.Add({.title = "Fence the former primary, compare the common state, and undo the later commits",
                    .run = rewind,
                    .is_final = true});
    operation_.Add({"Verify that it follows", [&] { return AwaitFollowing(standby_); }});
    return Run([&] { return Print({{"role", "standby"}, {"lost", lost}}, "The former primary is now the standby."); });
  }

  Status Forget() {
    Json lag;
    for (Json& standby : of_primary_["standbys"])
      if (standby["cluster"] == options_.forgotten) lag = standby["lag_s"];
    if (lag.is_null()) return NotFoundError("the cluster has no standby " + options_.forgotten);
    if (lag < 60 && !options_.is_forced)
      return FailedPreconditionError("that standby was following a minute ago").WithHint("To give it up, add --force.");
    operation_.Add({.title = "Stop retaining history for the standby " + options_.forgotten,
                    .run = [&] { return Call(primary_, "forget", options_.forgotten).status(); },
                    .is_final = true});
    return Run([&] { return Print({{"forgotten", options_.forgotten}}, "That standby can no longer follow."); });
  }

 private:
  static bool TakesOptions(const Json& status) { return status.contains("duties"); }  // earlier releases do not

  static StatusOr<Json> Call(MigrationSide& side, const char* command, const std::string& argument = "") {
    ASSIGN_OR_RETURN(const std::string text,
                     side.Value("SELECT orrery.standby(" + QuotedText(command) + ", " + QuotedText(argument) + ")"));
    Json result = Json::parse(text, nullptr, /*allow_exceptions=*/false);
    if (!result.is_object()) return InternalError("malformed result of orrery.standby()");
    return result;
  }

  static std::string Seconds(double seconds) { return DumpJson(Json(double(int64_t(seconds * 10)) / 10)) + " s"; }
  Status Pause() const { return context_.runtime().scheduler().SleepFor(context_, 100ms); }
  Status Print(const Json& json, const std::string& text) const {
    std::puts((options_.format == "json" ? DumpJson(json) : ForTerminal(text)).c_str());
    return OkStatus();
  }

  Status Identify(MigrationSide& side, const std::string& url, Json& status) {
    RETURN_IF_ERROR(side.Connect(url));
    ASSIGN_OR_RETURN(status, Call(side, "status"));
    operation_.Identify(side.role(), "cluster " + status.value("cluster", ""));
    if (&side == &standby_ && status["cluster"] == of_primary_["cluster"])
      return InvalidArgumentError("a cluster cannot be its own standby");
    if (!claims_) return OkStatus();
    // The last statement of a command that was killed may still be running.
    RETURN_IF_ERROR(ClaimMigration(side, "of the cluster"));
    ASSIGN_OR_RETURN(status, Call(side, "status"));
    return OkStatus();
  }

  Status CheckTablesOfPrimary() {
    const Status checked = Call(primary_, "check_tables").status();
    return checked.sqlstate() == "22023" ? OkStatus() : checked;  // an earlier release lacks the command
  }

  // Returns the URL by which the nodes of `side` reach the cluster with that status.
  StatusOr<std::string> CheckPeerUrl(MigrationSide& side, const std::string& own_url, const Json& status) const {
    const std::string url = options_.peer_url.empty() ? own_url : options_.peer_url;
    ASSIGN_OR_RETURN(Json reached, Call(side, "probe", url));
    if (reached["cluster"] == status.value("cluster", "")) return url;
    return InvalidArgumentError("the " + side.role() + " reaches another cluster by that URL")
        .WithHint("Use --peer-url.");
  }

  Status Run(const std::function<Status()>& report) const {
    if (options_.is_dry_run) {
      operation_.PrintPlan(options_.format);
      return OkStatus();
    }
    RETURN_IF_ERROR(operation_.Run());
    return report();
  }

  // A schema change waits for the transactions that were using its table when it arrived.
  Status ShowLongReaders(Json& status) {
    ASSIGN_OR_RETURN(
        const auto readers,
        standby_.Query(absl::StrCat("SELECT pid, format('role %I in database %I', usename, datname)", kLongReaders),
                       2));
    for (const auto& reader : readers) {
      status["long_readers"].push_back(std::strtoll(reader[0].c_str(), nullptr, 10));
      ReportStep(absl::StrCat("warning: the standby may be waiting for session ", reader[0], " of ", reader[1]));
    }
    return OkStatus();
  }

  // Returns the end of the step's title.
  std::string NoteDuties(bool takes_over) {
    using Names = std::vector<std::string>;
    for (const std::string& item :
         of_standby_.value("left_behind", Names{"any subscriptions, schedules, archive, feeds and slots"}))
      operation_.LeaveBehind(item);
    std::string text = " the writes";
    for (const std::string& duty : of_standby_.value("duties", Names())) {
      if (takes_over) text += ", the " + duty;
      else operation_.LeaveBehind(duty);
    }
    return text;
  }

  void NoteLosses(Json& lost) {
    for (Json& table : lost["tables"]) {
      operation_.LeaveBehind(absl::StrCat(DumpJson(table["inserted"]), " inserted, ", DumpJson(table["updated"]),
                                          " updated and ", DumpJson(table["deleted"]), " deleted rows of ",
                                          table.value("table", ""), ": ", DumpJson(table["keys"])));
    }
    if (lost["catalog_records"] != 0)
      operation_.LeaveBehind("changes of definitions, roles, settings or temporary tables");
  }

  Status AwaitFollowing(MigrationSide& side) const {
    for (int round = 1, failures = 0;; ++round) {
      ASSIGN_OR_RETURN(Json status, Call(side, "status"));
      if (status["state"] == "following" && !status["lag_s"].is_null()) return OkStatus();
      failures = status["state"] == "starting" || status["state"] == "copying" ? 0 : failures + 1;
      if (failures > 100) return FailedPreconditionError("the standby does not follow: " + DumpJson(status["state"]));
      if (round % 50 == 0) ReportStep("copied " + std::to_string(status.value("bytes", uint64_t{0}) >> 20) + " MiB");
      RETURN_IF_ERROR(Pause());
    }
  }

  // Reads the primary's status through the standby.
  Status ProbePrimary() {
    of_primary_ = Json::object();
    ASSIGN_OR_RETURN(of_primary_, Call(standby_, "probe"));
    return OkStatus();
  }

  // The third cluster that accepts the writes of this standby's source, if there is one.
  std::string FindSuccessorOfPrimary() {
    std::string successor = of_standby_.value("upstream", "");
    if (of_primary_["cluster"] == of_standby_["peer"])
      successor =
          of_primary_["role"] == "primary" || of_primary_["role"] == "frozen" ? "" : of_primary_.value("peer", "");
    return of_standby_["cluster"] == successor ? "" : successor;
  }

  // The fence of an earlier release is its freeze.
  bool IsPrimaryFenced() {
    return of_primary_["peer"] == of_standby_["cluster"] &&
           of_primary_["role"] == (TakesOptions(of_primary_) ? "fenced" : "frozen");
  }

  // Empty if the other cluster cannot be accepting writes, as far as this one can tell.
  StatusOr<std::string> FindLifeOfPeer(const Status& probed) {
    constexpr Duration kWatch = 3s;
    if (of_standby_["role"] == "frozen") return std::string();
    if (of_standby_["role"] != "standby") return std::string("it has taken over from this one");
    if (TakesOptions(of_primary_) && IsPrimaryFenced()) return std::string();
    const std::string sign = SignOfLife(probed);
    // An established connection can outlast the way to new ones.
    const MonoTime begin = NowOf(context_);
    while (sign.empty() && of_standby_["state"] == "following" && NowOf(context_) - begin < kWatch) {
      RETURN_IF_ERROR(Pause());
      const double waited = double((NowOf(context_) - begin) / 1.0s);
      ASSIGN_OR_RETURN(of_standby_, Call(standby_, "status"));
      if (of_standby_["lag_s"].is_number() && of_standby_["lag_s"] < waited)
        return std::string("it is sending changes");
    }
    return sign;
  }

  Status PlanFenceFirst(const Status& probed, const std::string& promotion) {
    RETURN_IF_ERROR(CheckFenceCanLogIn(probed));
    if (probed.sqlstate() == "42501")
      return probed.Annotate("the primary cannot be fenced").WithHint("The stored URL needs a superuser.");
    if (probed.ok() && of_primary_["cluster"] != of_standby_["peer"])
      return FailedPreconditionError("the stored URL leads to another cluster")
          .WithHint("Change it, or use --no-fence.");
    for (const Json& name : of_primary_["prepared"])
      operation_.LeaveBehind("the prepared transaction " + DumpJson(name));
    operation_.Add({.title = "Fence the primary, and apply its last changes",
                    .run = [this, promotion] { return FenceFirst(promotion); },
                    .is_final = true});
    return OkStatus();
  }

  void PlanCheckOfFence(const std::string& former) {
    const std::string job = "description = " + QuotedText("fence cluster " + former);
    operation_.Add({"Verify the fence", [this, job] { return AwaitFence(standby_, job); }});
  }

  // A primary that is failing must not prevent its replacement, so the promotion continues if this does not succeed.
  Status FenceFirst(const std::string& promotion) {
    constexpr Duration kStandstillMax = 30s;
    RETURN_IF_ERROR(context_.Check());
    standby_.set_context(runtime::Context(context_.runtime()));  // a signal would leave both sides read-only
    Status status = Call(standby_, "fence_first", promotion).status();
    for (MonoTime advanced = NowOf(context_); !status.ok(); status = Call(standby_, "fence_first").status()) {
      const Json bytes = of_standby_["bytes"];
      ASSIGN_OR_RETURN(of_standby_, Call(standby_, "status"));
      if (of_standby_["role"] == "primary") break;
      if (of_standby_["bytes"] != bytes) advanced = NowOf(context_);
      const bool is_fenced = ProbePrimary().ok() && IsPrimaryFenced();
      if (!is_fenced || NowOf(context_) - advanced > kStandstillMax) {
        ReportStep(
            absl::StrCat("WARNING: the primary ",
                         is_fenced ? "is fenced, but its last changes were not applied: " : "is not fenced yet: ",
                         std::string(status.message())));
        return OkStatus();
      }
      ReportStep("Waiting for the last changes, and ending the standby's sessions that may delay them");
      RETURN_IF_ERROR(standby_.Run(absl::StrCat("SELECT pg_terminate_backend(pid)", kLongReaders)));
      RETURN_IF_ERROR(cli::Pause(standby_.context(), 500ms));
    }
    of_standby_["lag_s"] = 0;
    return OkStatus();
  }

  Status Freeze(const std::string& url) {
    paused_at_ = NowOf(context_);
    const std::string standby = of_standby_.value("cluster", "");
    const Json options{{"standby", standby}, {"url", url}, {"seconds", std::to_string(options_.pause_s_max)}};
    return Call(primary_, "freeze", TakesOptions(of_primary_) ? DumpJson(options) : standby).status();
  }

  Status Unfreeze() {
    RETURN_IF_ERROR(primary_.Reconnect());
    const Status unfrozen = Call(primary_, "unfreeze").status();
    if (unfrozen.ok()) ReportStep("Not switched over. The primary accepts writes again.");
    if (unfrozen.ok()) return OkStatus();
    // The primary may have handed over. Only the standby can then end the pause.
    RETURN_IF_ERROR(standby_.Reconnect());
    ASSIGN_OR_RETURN(Json status, Call(standby_, "take_over"));
    if (status["role"] != "primary") return unfrozen;
    ReportStep("The standby has already taken over, and accepts writes. Repeat the command to finish the switchover.");
    return OkStatus();
  }

  Status TakeOver() {
    for (;;) {
      ASSIGN_OR_RETURN(Json status, Call(standby_, "take_over"));
      paused_s_ = double((NowOf(context_) - paused_at_) / 1.0s);
      if (status["role"] == "primary") return OkStatus();
      if (paused_s_ > options_.pause_s_max) return UnavailableError("the standby has not caught up within --max-pause");
      RETURN_IF_ERROR(Pause());
    }
  }

  const runtime::Context& context_;
  const StandbyOptions& options_;
  MigrationSide primary_{context_, "primary"}, standby_{context_, "standby"};
  Json of_primary_, of_standby_;  // their status before the first step
  Operation operation_;
  MonoTime paused_at_;
  double paused_s_ = 0;
  bool claims_ = false;
};

}  // namespace

void AddStandbyCommands(CLI::App& app) {
  CLI::App& group = *app.add_subcommand("standby", "Keep a second cluster as a read-only copy")->require_subcommand(1);
  const auto options = std::make_shared<StandbyOptions>();
  const auto add = [&](const char* name, const char* help, Status (StandbyTool::*run)()) {
    CLI::App* const command = group.add_subcommand(name, help);
    if (run != &StandbyTool::Forget)
      command->add_option("--standby", options->standby, "URL of the standby, as a superuser")->required();
    command->add_option("--format", options->format, "Output format")->check(CLI::IsMember({"table", "json"}));
    return command->callback([options, run] {
      SetExitCode(RunInterruptibly([&](const runtime::Context& context) {
        StandbyTool tool(context, *options);
        Status status = tool.Connect(/*only_reads=*/run == &StandbyTool::Show || run == &StandbyTool::Compare);
        if (status.ok()) status = (tool.*run)();
        return status.ok() ? 0 : Fail(status);
      }));
    });
  };
  CLI::App* const create =
      add("create", "Make a new cluster a standby, or change the URL of its primary", &StandbyTool::Create);
  CLI::App* const switchover =
      add("switchover", "Exchange the roles of the clusters without losing a commit", &StandbyTool::SwitchOver);
  add("status", "Show the state and the lag", &StandbyTool::Show);
  add("compare", "Compare all catalogs, rows and indexes with the primary", &StandbyTool::Compare);
  CLI::App* const promote =
      add("promote", "Make the standby writable after the primary is lost", &StandbyTool::Promote);
  promote->add_flag("--force", options->is_forced,
                    "Promote even if the primary responds. Without --fence, both then accept writes");
  promote->add_flag_function(
      "--fence,!--no-fence", [options](int64_t count) { options->fences = count > 0; },
      "Make the primary read-only as soon as it responds, and take over its subscriptions and backups "
      "(default: only if it is silent now)");
  promote->add_option("--sequence-margin", options->sequence_margin, "Values that each sequence skips")
      ->capture_default_str();
  CLI::App* const rejoin =
      add("rejoin", "After a promotion, make the former primary (--standby) follow the new one", &StandbyTool::Rejoin);
  CLI::App* const forget =
      add("forget", "Stop retaining history for a standby that will not return", &StandbyTool::Forget);
  for (CLI::App* const command : {create, switchover, rejoin, forget})
    command->add_option("--primary", options->primary, "URL of the primary, as a superuser")->required();
  for (CLI::App* const command : {create, switchover, rejoin})
    command->add_option("--peer-url", options->peer_url, "URL by which the new standby's nodes reach their primary");
  for (CLI::App* const command : {create, switchover, promote, rejoin, forget})
    command->add_flag("--dry-run", options->is_dry_run, kDryRunHelp);
  switchover->add_option("--max-pause", options->pause_s_max, "Seconds after which the primary ends the pause")
      ->capture_default_str();
  rejoin->add_flag("--force", options->is_forced, "Discard the commits that the new primary lacks");
  forget->add_flag("--force", options->is_forced, "Even if it was following a minute ago");
  forget->add_option("id", options->forgotten, "ID of the standby, as dbctl doctor shows it")->required();
}

}  // namespace orrery::cli
