// The command lines of dbctl migrate and dbctl promote.
#include "cli/migrate/migration.h"

#include <CLI/CLI.hpp>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "cli/commands.h"
#include "cli/dbctl.h"
#include "cli/faults/interruptible.h"
#include "orrery/base/json_dump.h"
#include "orrery/sql/catalog/publications.h"
#include "replication/libpq/libpq_server.h"

namespace orrery::cli {
namespace {

Status FollowSource(Migration& migration) {
  const MigrationOptions& options = migration.options;
  if (options.is_standby) {  // also for a target that is already following
    ASSIGN_OR_RETURN(const std::string statements, StandbyStatements(migration.target, options.name));
    RETURN_IF_ERROR(migration.target.Run(statements));
  }
  ASSIGN_OR_RETURN(const bool is_standby, IsStandby(migration));
  if (is_standby) RETURN_IF_ERROR(migration.target.fence().AddTriggers());
  RETURN_IF_ERROR(StartFollowing(migration));
  RETURN_IF_ERROR(CheckSlotIsRead(migration));
  RETURN_IF_ERROR(RecordSource(migration));
  RETURN_IF_ERROR(RecordFollower(migration.source, {options.name, options.name}));
  return options.copies_large_objects ? CopyLargeObjects(migration) : OkStatus();
}

Status PlanMigration(Migration& migration, Operation& operation) {
  const MigrationOptions& options = migration.options;
  RETURN_IF_ERROR(sql::CheckSlotName(options.name));
  RETURN_IF_ERROR(migration.source.Connect(options.from));
  RETURN_IF_ERROR(CheckSourceIdentity(migration, operation));
  if (options.compares) return CompareWhileFollowing(migration);
  if (options.moves_back) return PlanReturn(migration, operation);
  if (!migration.report.state.empty()) return PlanRestOfCutover(migration, operation);
  if (options.accepts_unverified)
    return FailedPreconditionError("--accept-unverified applies only to a cutover that has already switched");
  migration.report.state = options.only_checks ? "checked" : "following";
  RETURN_IF_ERROR(CheckSource(migration));
  if (!options.cuts_over) RETURN_IF_ERROR(WarnAboutExposures(migration));
  ASSIGN_OR_RETURN(const bool is_subscribed, HasSubscription(migration));
  RETURN_IF_ERROR(Obstacle(migration, is_subscribed ? CompareDefinitions(migration) : CheckUnusedTarget(migration)));
  if (options.only_checks || options.cuts_over) {
    RETURN_IF_ERROR(Obstacle(migration, CheckCutover(migration)));
    RETURN_IF_ERROR(Obstacle(migration, CheckPausable(migration, migration.source)));
  }
  if (options.only_checks) {
    if (!is_subscribed) RETURN_IF_ERROR(Obstacle(migration, CreateSchema(migration)));
    if (migration.obstacles == 0) return OkStatus();
    return FailedPreconditionError("the check has found " + CountText(migration.obstacles, "obstacle"));
  }
  ASSIGN_OR_RETURN(const bool is_paused, HasPause(migration));
  if (is_paused && !options.cuts_over)
    operation.Add({"Undo the interrupted cutover", [&migration] { return ResumeWrites(migration); }});
  if (!is_subscribed) {
    operation.Add({options.has_schema ? "Create a subscription" : "Create the roles, the schema and a subscription",
                   [&migration] { return CreateSchema(migration); }});
  }
  operation.Add(
      {"Copy the tables that are new, and follow the source", [&migration] { return FollowSource(migration); }});
  if (options.cuts_over) return PlanCutover(migration, operation);
  RETURN_IF_ERROR(WarnAboutFailover(migration));
  return options.is_standby ? ListLeftBehind(migration, operation) : OkStatus();
}

void PrintMigrationReport(const MigrationReport& report, const Operation& operation, const std::string& format) {
  const std::string tables = CountText(report.tables, "table");
  if (format == "json") {
    const nlohmann::ordered_json json{{"state", report.state},
                                      {"tables", report.tables},
                                      {"rows_compared", report.rows_compared},
                                      {"lag_s", report.lag_s ? nlohmann::ordered_json(*report.lag_s) : nullptr},
                                      {"paused_s", report.paused_s},
                                      {"verified", report.is_verified},
                                      {"already_finished", report.was_finished},
                                      {"warnings", report.warnings},
                                      {"left_behind", operation.left_behind()}};
    std::puts(DumpJson(json).c_str());
    return;
  }
  if (report.was_finished) std::puts("An earlier command has finished this, so nothing was changed. Its result:");
  if (report.state == "checked") {
    std::puts("The source can be migrated. Nothing was changed.");
  } else if (report.state == "compared") {
    std::printf("The target equals the source: %s in %s.\n", CountText(report.rows_compared, "row").c_str(),
                tables.c_str());
  } else if (report.state == "following") {
    std::printf("The target follows %s, %.1f s behind. To switch, repeat with --cutover.\n", tables.c_str(),
                report.lag_s.value_or(0));
  } else if (report.state == "promoted" && !report.lag_s) {
    std::printf("Promoted %s. It is unknown how many commits are missing.\n", tables.c_str());
  } else if (report.state == "promoted") {
    std::printf("Promoted %s. Commits of the last %.1f s may be missing. If the source returns, drop its slot.\n",
                tables.c_str(), report.lag_s.value_or(0));
  } else if (!report.is_verified) {
    std::printf("%s, but the tables were not verified to be equal.\n",
                report.state == kMovedBack ? "Moved back" : "Cut over");
  } else {
    std::printf("Done: %s compared equal. Writes were paused for %.1f s.\n",
                CountText(report.rows_compared, "row").c_str(), report.paused_s);
  }
  if (!report.warnings.empty())
    std::printf("See the %s above.\n", CountText(report.warnings.size(), "warning").c_str());
}

using MigrationPlanner = Status (*)(Migration&, Operation&);

Status RunMigrationCommand(const runtime::Context& context, const MigrationOptions& options, MigrationPlanner plan) {
  MigrationSide source(context, "source"), target(context, "target");
  Migration migration{options, source, target};
  Operation operation;
  RETURN_IF_ERROR(target.Connect(options.to));
  RETURN_IF_ERROR(IdentifyTarget(migration, operation));
  if (!options.is_dry_run && !options.only_checks && !options.compares)
    RETURN_IF_ERROR(ClaimMigration(target, options.name));
  RETURN_IF_ERROR(LoadOutcome(migration));
  RETURN_IF_ERROR(plan(migration, operation));
  if (options.is_dry_run) {
    operation.PrintPlan(options.format);
    return OkStatus();
  }
  RETURN_IF_ERROR(operation.Run());
  PrintMigrationReport(migration.report, operation, options.format);
  return OkStatus();
}

void AddTargetOptions(CLI::App& command, const std::shared_ptr<MigrationOptions>& options, MigrationPlanner plan) {
  command.add_option("--to", options->to, "URL of the OrreryDB database that receives the data, as a superuser")
      ->required();
  command.add_option("--name", options->name, "Name of the subscription, its publication and its slot")
      ->capture_default_str();
  command.add_option("--format", options->format, "Output format")->check(CLI::IsMember({"table", "json"}));
  command.add_flag("--dry-run", options->is_dry_run, kDryRunHelp);
  command.callback([options, plan] {
    if (options->from_for_target.empty()) options->from_for_target = options->from;
    if (options->to_for_source.empty()) options->to_for_source = options->to;
    SetExitCode(RunInterruptibly([&](const runtime::Context& context) {
      const Status status = RunMigrationCommand(context, *options, plan);
      return status.ok() ? 0 : Fail(status);
    }));
  });
}

}  // namespace

Status Obstacle(Migration& migration, const Status& error) {
  if (error.ok() || !migration.options.only_checks) return error;
  Fail(error);
  ++migration.obstacles;
  return OkStatus();
}

void WarnAbout(Migration& migration, const std::string& problem, const std::string& names) {
  if (!names.empty()) ReportStep("warning: " + migration.report.warnings.emplace_back(problem + ": " + names));
}

Status MigrationSide::Connect(const std::string& url) {
  auto server = replication::ConnectWithLibpq(context_, {url, "dbctl migrate"});
  if (!server.ok()) return server.status().Annotate(role_);
  server_ = std::move(*server);
  url_ = url;
  ASSIGN_OR_RETURN(session_, Value("SET row_security = off; SET dbctl_fence.passes = on; "
                                   "SELECT format('pid = %s AND backend_start = %L', pid, "
                                   "backend_start) FROM pg_stat_activity WHERE pid = pg_backend_pid()"));
  return OkStatus();
}

Status MigrationSide::Reconnect() {
  context_ = runtime::Context(context_.runtime()).WithTimeout(1min);
  const std::string terminate = "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE " + session_;
  RETURN_IF_ERROR(Connect(url_));
  for (;;) {
    ASSIGN_OR_RETURN(const std::string count, Value(terminate));
    if (count == "0") return OkStatus();
    RETURN_IF_ERROR(Pause(context_, 50ms));
  }
}

StatusOr<std::string> MigrationSide::Identify() {
  auto id = replication::IdentifyDatabase(context_, *server_, &replication::ConnectWithLibpq, url_);
  if (!id.ok()) return id.status().Annotate(role_);
  return id;
}

StatusOr<replication::RemoteServer::Rows> MigrationSide::Query(const std::string& text, size_t columns) {
  auto rows = server_->Query(context_, text, columns);
  if (!rows.ok()) return rows.status().Annotate(role_);
  return rows;
}

StatusOr<std::string> MigrationSide::Value(const std::string& text) {
  ASSIGN_OR_RETURN(const auto rows, Query(text, 1));
  return rows.empty() ? "" : rows[0][0];
}

Status MigrationSide::RunUnless(const std::string& query, const std::string& statement) {
  ASSIGN_OR_RETURN(const auto rows, Query(query, 0));
  return rows.empty() ? Run(statement) : OkStatus();
}

Status MigrationSide::RunGenerated(MigrationSide& author, const std::string& query) {
  ASSIGN_OR_RETURN(const auto rows, author.Query(query, 1));
  for (const auto& row : rows) RETURN_IF_ERROR(Run(row[0]));
  return OkStatus();
}

void AddMigrationCommands(CLI::App& app) {
  const auto options = std::make_shared<MigrationOptions>();
  CLI::App& command =
      *app.add_subcommand("migrate", "Copy a live PostgreSQL or OrreryDB database, follow it, and cut over");
  command.add_option("--from", options->from, "URL of the source database")->required();
  AddTargetOptions(command, options, &PlanMigration);
  auto* const cutover = command.add_flag("--cutover", options->cuts_over,
                                         "Make the source read-only, end its sessions, compare, and set sequences");
  auto* const check = command.add_flag("--check", options->only_checks, "Only check the source and try its schema")
                          ->excludes("--cutover", "--dry-run");
  command.add_flag("--reverse", options->reverses, "Keep the source up to date after the cutover")->needs(cutover);
  command.add_flag("--back", options->moves_back, "After a cutover with --reverse: cut over to the source again")
      ->excludes(cutover, check);
  command.add_flag("--standby", options->is_standby, "Make the target read-only, and let it follow sequences too");
  command.add_flag("--compare", options->compares, "Only compare the definitions and rows of a target that follows")
      ->excludes("--cutover", "--check", "--back", "--dry-run");
  command.add_option("--verify", options->verify, "Compare checksums before writes resume, or after")
      ->check(CLI::IsMember({"before", "after"}))
      ->capture_default_str();
  command
      .add_flag("--accept-unverified", options->accepts_unverified,
                "Finish a cutover whose comparison under --verify after failed or was interrupted, or move "
                "--back although the tables differ")
      ->excludes("--check", "--compare");
  command.add_flag("--force", options->is_forced,
                   "Accept a source that is not the recorded one, has subscriptions, or was already cut over");
  command.add_option("--max-pause", options->pause_s_max, "Seconds after which a cutover is abandoned")
      ->capture_default_str();
  command.add_flag("--no-schema", options->has_schema, "The target already has the roles and the empty tables");
  command.add_flag("--identity-full", options->sets_identity,
                   "Set REPLICA IDENTITY FULL on source tables without a key");
  command.add_flag("--large-objects", options->copies_large_objects,
                   "Copy the large objects that differ, and remove those that the source lacks");
  command.add_flag("--skip-unreplicated", options->skips_unlogged, "Leave unlogged tables and large objects behind");
  command.add_option("--from-for-target", options->from_for_target,
                     "URL by which the nodes reach the source (default: --from)");
  command.add_option("--to-for-source", options->to_for_source,
                     "URL by which the source reaches the nodes (default: --to)");
  command.add_option("--pg-dump", options->pg_dump, "Path of pg_dump");
  CLI::App& promote =
      *app.add_subcommand("promote", "End a subscription whose publisher is lost, and advance the sequences");
  AddTargetOptions(promote, options, &PlanPromotion);
  promote.add_flag(
      "--force", options->is_forced,
      "Promote even if the publisher is alive. Without --fence, both then accept writes, and its slot is dropped");
  promote.add_flag_function(
      "--fence,!--no-fence", [options](int64_t count) { options->fences = count > 0; },
      "Make the publisher read-only as soon as it responds (default: only if it is silent now)");
  promote.add_option("--sequence-margin", options->sequence_margin, "Values that each sequence of a standby skips")
      ->capture_default_str();
}

}  // namespace orrery::cli
