// The command lines of dbctl migrate and dbctl promote.
#include "cli/migrate/migration.h"

#include <CLI/CLI.hpp>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "cli/commands.h"
#include "cli/dbctl.h"
#include "cli/faults/interruptible.h"
#include "cli/migrate/libpq_server.h"
#include "orrery/sql/catalog/publications.h"

namespace orrery::cli {
namespace {

Status RunMigration(Migration& migration) {
  const MigrationOptions& options = migration.options;
  RETURN_IF_ERROR(sql::CheckSlotName(options.name));
  RETURN_IF_ERROR(migration.source.Connect(options.from));
  RETURN_IF_ERROR(LoadOutcome(migration));
  if (options.compares) return CompareWhileFollowing(migration);
  if (options.moves_back) return MoveBack(migration);
  if (!migration.report.state.empty()) return ResumeCutover(migration);
  if (options.accepts_unverified)
    return FailedPreconditionError("--accept-unverified applies only to a cutover that has already switched");
  migration.report.state = options.only_checks ? "checked" : options.cuts_over ? kCutOver : "following";
  RETURN_IF_ERROR(CheckSource(migration));
  if (!options.cuts_over) RETURN_IF_ERROR(WarnAboutExposures(migration));
  if (options.only_checks || options.cuts_over) RETURN_IF_ERROR(Obstacle(migration, CheckCutover(migration)));
  RETURN_IF_ERROR(Obstacle(migration, CreateSchema(migration)));
  if (migration.obstacles > 0)
    return FailedPreconditionError("the check has found " + CountText(migration.obstacles, "obstacle"));
  if (options.only_checks) return OkStatus();
  if (options.is_standby) {  // also for a target that is already following
    ASSIGN_OR_RETURN(const std::string statements, StandbyStatements(migration.target, options.name));
    RETURN_IF_ERROR(migration.target.Run(statements));
  }
  RETURN_IF_ERROR(StartFollowing(migration));
  if (options.copies_large_objects) RETURN_IF_ERROR(CopyLargeObjects(migration));
  if (!options.cuts_over) return OkStatus();
  RETURN_IF_ERROR(CutOver(migration));
  return FinishCutover(migration);
}

Status RunPromotion(Migration& migration) {
  RETURN_IF_ERROR(LoadOutcome(migration));
  if (migration.report.state == "promoted" && migration.report.was_finished) return OkStatus();
  migration.report = {.state = "promoted"};
  return Promote(migration);
}

void PrintMigrationReport(const MigrationReport& report, const std::string& format) {
  const std::string tables = CountText(report.tables, "table");
  if (format == "json") {
    const nlohmann::ordered_json json{{"state", report.state},
                                      {"tables", report.tables},
                                      {"rows_compared", report.rows_compared},
                                      {"lag_s", report.lag_s ? nlohmann::ordered_json(*report.lag_s) : nullptr},
                                      {"paused_s", report.paused_s},
                                      {"verified", report.is_verified},
                                      {"already_finished", report.was_finished},
                                      {"warnings", report.warnings}};
    std::puts(json.dump().c_str());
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
    std::puts("Cut over, but the tables were not verified to be equal.");
  } else {
    std::printf("Done: %s compared equal. Writes were paused for %.1f s.\n",
                CountText(report.rows_compared, "row").c_str(), report.paused_s);
  }
  if (!report.warnings.empty())
    std::printf("See the %s above.\n", CountText(report.warnings.size(), "warning").c_str());
}

void AddTargetOptions(CLI::App& command, const std::shared_ptr<MigrationOptions>& options, Status (*run)(Migration&)) {
  command.add_option("--to", options->to, "URL of the OrreryDB database that receives the data, as a superuser")
      ->required();
  command.add_option("--name", options->name, "Name of the subscription, its publication and its slot")
      ->capture_default_str();
  command.add_option("--format", options->format, "Output format")->check(CLI::IsMember({"table", "json"}));
  command.callback([options, run] {
    if (options->from_for_target.empty()) options->from_for_target = options->from;
    if (options->to_for_source.empty()) options->to_for_source = options->to;
    SetExitCode(RunInterruptibly([&](const runtime::Context& context) {
      Migration migration{*options, {context, "source"}, {context, "target"}};
      Status status = migration.target.Connect(options->to);
      if (status.ok()) status = run(migration);
      if (!status.ok()) return Fail(status);
      PrintMigrationReport(migration.report, options->format);
      return 0;
    }));
  });
}

}  // namespace

void ReportStep(const std::string& line) { (void)std::fprintf(stderr, "%s\n", line.c_str()); }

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
  auto server = ConnectWithLibpq(context_, {url, "dbctl migrate"});
  if (!server.ok()) return server.status().Annotate(role_);
  server_ = std::move(*server);
  return Run("SET row_security = off");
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
  AddTargetOptions(command, options, &RunMigration);
  auto* const cutover = command.add_flag("--cutover", options->cuts_over,
                                         "Make the source read-only, end its sessions, compare, and set sequences");
  auto* const check =
      command.add_flag("--check", options->only_checks, "Only check the source and try its schema")->excludes(cutover);
  command.add_flag("--reverse", options->reverses, "Keep the source up to date after the cutover")->needs(cutover);
  command.add_flag("--back", options->moves_back, "After a cutover with --reverse: cut over to the source again")
      ->excludes(cutover, check);
  command.add_flag("--standby", options->is_standby, "Make the target read-only, and let it follow sequences too");
  command.add_flag("--compare", options->compares, "Only compare the definitions and rows of a target that follows")
      ->excludes("--cutover", "--check", "--back");
  command.add_option("--verify", options->verify, "Compare checksums before writes resume, or after")
      ->check(CLI::IsMember({"before", "after"}))
      ->capture_default_str();
  command
      .add_flag("--accept-unverified", options->accepts_unverified,
                "Finish a cutover whose comparison under --verify after failed or was interrupted")
      ->needs(cutover);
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
  AddTargetOptions(promote, options, &RunPromotion);
  promote.add_flag("--force", options->is_forced, "Promote even if the publisher is alive, and drop its slot");
  promote.add_option("--sequence-margin", options->sequence_margin, "Values that each sequence of a standby skips")
      ->capture_default_str();
}

}  // namespace orrery::cli
