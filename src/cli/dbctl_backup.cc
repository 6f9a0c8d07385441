// dbctl backup, dbctl restore, dbctl archive: what a node does about backups, and how it went.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <iostream>
#include <iterator>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "cli/backup_words.h"
#include "cli/dbctl.h"
#include "cli/dbctl_job.h"
#include "cli/dbctl_s3.h"
#include "cli/local_backups.h"
#include "cli/operation/terminal_text.h"
#include "cli/verify/receipt.h"
#include "orrery/base/json_dump.h"

namespace orrery::cli {
namespace {

using Json = nlohmann::ordered_json;
using backup::ExtentName;
using backup_jobs::BackupReport;
using backup_jobs::JobKind;

constexpr const char* kUrlHelp =
    "Backup location: s3://bucket/prefix?endpoint=https://host&region=name, or file:///path";
constexpr const char* kOriginHelp = "ID of the cluster whose backups to use, if the location has those of several";
constexpr const char* kPassphraseVariable = "ORRERY_BACKUP_PASSPHRASE";
constexpr int64_t kSecondNs = 1'000'000'000;

struct BackupWords {
  std::string url;
  std::string id;
  std::string passphrase_file;
  std::string to;
  std::string table;
  std::string as_schema;
  std::string as_table;
  std::string database;
  std::string as_database;
  std::string cluster;
  std::vector<std::string> checks;  // a query, its answer, a query, …
  ReceiptOptions receipt;
  bool incremental = false;
  bool resume = false;
  bool dry_run = false;
  bool verify = true;
  bool yes = false;
  bool allow_mixed = false;
  mutable bool offline = false;  // also set once the cluster turns out to be unavailable
};
using Run = int (*)(const Settings&, const BackupWords&);

std::string Variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// The passphrase is never on the command line, where other users could read it.
StatusOr<backup::Place> PlaceOf(const BackupWords& words) {
  backup::Place place;
  place.address.url = words.url;
  place.allow_mixed = words.allow_mixed;
  place.cluster = words.cluster;
  place.passphrase = Variable(kPassphraseVariable);
  if (words.passphrase_file.empty()) return place;
  std::ifstream file(words.passphrase_file);
  place.passphrase.assign(std::istreambuf_iterator<char>(file), {});
  while (place.passphrase.ends_with('\n') || place.passphrase.ends_with('\r')) place.passphrase.pop_back();
  if (!place.passphrase.empty()) return place;
  return InvalidArgumentError("--passphrase-file " + words.passphrase_file + ": " +
                              (file ? "there is no passphrase in it" : "it cannot be read"));
}

StatusOr<backup_jobs::JobReport> RunAtPlace(const Settings& settings, backup_jobs::StartJobRequest request) {
  S3Access access(settings, request.kind == JobKind::kCreate     ? request.create.place
                            : request.kind == JobKind::kRestore  ? request.restore.place
                            : request.kind == JobKind::kRehearse ? request.rehearsal.place
                                                                 : request.place);
  access.Probe();
  backup_jobs::JobReport report;
  const auto attempt = [&]() -> Status {
    ASSIGN_OR_RETURN(report, RunJob(settings, request));
    return OkStatus();
  };
  RETURN_IF_ERROR(access.Run(attempt));
  return report;
}

StatusOr<TableName> TableOf(const BackupWords& words) {
  ASSIGN_OR_RETURN(TableName table, ReadTableName(words.table));
  if (words.database.empty()) return table;
  const bool has_database = !ReadTableName("d." + words.table).ok();  // a name has at most three parts
  if (has_database && table.database != words.database)
    return InvalidArgumentError("--table and --database name different databases");
  table.database = words.database;
  return table;
}

const char* NameOf(backup::Kind kind) {
  return kind == backup::Kind::kFull ? "full" : kind == backup::Kind::kIncremental ? "incremental" : "segment";
}

std::string ChecksumText(uint64_t number) {
  std::array<char, 17> text{};
  std::snprintf(text.data(), text.size(), "%016llx", static_cast<unsigned long long>(number));
  return text.data();
}

Json TablesToJson(const std::vector<backup::TableTotals>& tables) {
  Json out = Json::array();
  for (const backup::TableTotals& table : tables)
    out.push_back({{"database", table.database},
                   {"schema", table.schema},
                   {"table", table.name},
                   {"rows", table.rows},
                   {"checksum", ChecksumText(table.checksum)}});
  return out;
}

Json BackupToJson(const BackupReport& report) {
  const backup::Manifest& manifest = report.manifest;
  Json out = {{"id", manifest.id},
              {"kind", NameOf(manifest.kind)},
              {"parent", manifest.parent.empty() ? Json() : Json(manifest.parent)},
              {"extent", ExtentName(manifest)},
              {"cluster", manifest.cluster_id},
              {"to", MomentText(manifest.to.wall_ns)},
              {"seconds", double(manifest.finished_wall_ns - manifest.started_wall_ns) / double(kSecondNs)},
              {"bytes", report.bytes},
              {"objects", report.objects},
              {"encrypted", !manifest.key_check.empty()}};
  if (!manifest.tables.empty()) out["tables"] = TablesToJson(manifest.tables);
  return out;
}

int Print(const Json& json) {
  std::printf("%s\n", DumpJson(json, 2).c_str());
  return 0;
}

void PrintTables(const std::vector<backup::TableTotals>& tables) {
  for (const backup::TableTotals& table : tables)
    std::printf("  %s.%s.%s: %s\n", ForTerminal(table.database).c_str(), ForTerminal(table.schema).c_str(),
                ForTerminal(table.name).c_str(), CountText(table.rows, "row").c_str());
}

// ---- backup ------------------------------------------------------------------------------------------------

int Create(const Settings& settings, const BackupWords& words) {
  auto place = PlaceOf(words);
  if (!place.ok()) return Fail(place.status());
  backup_jobs::StartJobRequest request;
  request.create = {
      .place = std::move(*place), .incremental = words.incremental, .database = words.database, .resume = words.resume};
  if (!words.table.empty()) {
    const auto table = TableOf(words);
    if (!table.ok()) return Fail(table.status());
    request.create.database = table->database;
    request.create.schema = table->schema;
    request.create.table = table->table;
  }
  const auto done = RunAtPlace(settings, request);
  if (!done.ok()) return Fail(done.status());
  if (!done->made) return Fail(InternalError("the node did not report the created backup"));
  if (settings.format == "json") return Print(BackupToJson(*done->made));
  const backup::Manifest& made = done->made->manifest;
  std::printf("Created %s backup %s of %s as of %s: %s, %s.\n",
              made.kind == backup::Kind::kFull ? "full" : "incremental", made.id.c_str(),
              ForTerminal(ExtentName(made)).c_str(), MomentText(made.to.wall_ns).c_str(),
              SizeText(done->made->bytes).c_str(), CountText(made.tables.size(), "table").c_str());
  return 0;
}

bool IsOffline(const Settings& settings, const BackupWords& words) {
  if (words.offline) return true;
  const Status serving = CheckServing(settings);
  words.offline = serving.code() == Code::kUnavailable;
  if (words.offline)
    std::fprintf(stderr, "notice: %s; reading the location directly\n", std::string(serving.message()).c_str());
  return words.offline;
}

StatusOr<std::vector<BackupReport>> GetBackups(const Settings& settings, const BackupWords& words,
                                               const std::string& id) {
  backup_jobs::BackupListRequest request;
  ASSIGN_OR_RETURN(request.place, PlaceOf(words));
  request.id = id;
  backup_jobs::BackupListResponse response;
  const auto read = [&](const runtime::Context& context, backup::Repository& repository) -> Status {
    ASSIGN_OR_RETURN(response, backup_jobs::ListBackups(context, repository, id));
    return OkStatus();
  };
  const auto ask = [&] { return Ask(settings, runtime::Method::kBackupList, request, response); };
  const Status asked =
      IsOffline(settings, words) ? WithLocalBackups(request.place, read) : S3Access(settings, request.place).Run(ask);
  if (asked.code() == Code::kDataLoss)
    return asked.WithHint("dbctl backup verify " + words.url +
                          " checks all backups; dbctl backup delete removes unreadable ones.");
  RETURN_IF_ERROR(asked);
  return std::move(response.backups);
}

int List(const Settings& settings, const BackupWords& words) {
  const auto backups = GetBackups(settings, words, "");
  if (!backups.ok()) return Fail(backups.status());
  if (settings.format == "json") {
    Json list = Json::array();
    for (const BackupReport& report : *backups) list.push_back(BackupToJson(report));
    return Print({{"backups", list}});
  }
  std::printf("%-24s %-12s %-28s %12s  %s\n", "backup", "kind", "as of", "size", "of");
  std::set<std::string> clusters;
  for (const BackupReport& report : *backups) clusters.insert(report.manifest.cluster_id);
  for (const BackupReport& report : *backups) {
    const backup::Manifest& manifest = report.manifest;
    const std::string of =
        ForTerminal(ExtentName(manifest)) + (clusters.size() > 1 ? " (" + manifest.cluster_id + ")" : "");
    std::printf("%-24s %-12s %-28s %12s  %s\n", manifest.id.c_str(), NameOf(manifest.kind),
                MomentText(manifest.to.wall_ns).c_str(), SizeText(report.bytes).c_str(), of.c_str());
  }
  return 0;
}

int Show(const Settings& settings, const BackupWords& words) {
  std::string id = words.id;
  if (id.empty()) {
    const auto all = GetBackups(settings, words, "");
    if (!all.ok()) return Fail(all.status());
    if (all->empty()) return Fail(NotFoundError("there is no backup in " + words.url));
    id = all->back().manifest.id;
  }
  const auto found = GetBackups(settings, words, id);
  if (!found.ok()) return Fail(found.status());
  for (const BackupReport& report : *found) {
    if (settings.format == "json") return Print(BackupToJson(report));
    const backup::Manifest& manifest = report.manifest;
    std::printf("backup   %s\nkind     %s\n", manifest.id.c_str(), NameOf(manifest.kind));
    if (!manifest.parent.empty()) std::printf("based on %s\n", manifest.parent.c_str());
    std::printf("of       %s, cluster %s\nas of    %s\nsize     %s in %s%s\n",
                ForTerminal(ExtentName(manifest)).c_str(), manifest.cluster_id.c_str(),
                MomentText(manifest.to.wall_ns).c_str(), SizeText(report.bytes).c_str(),
                CountText(report.objects, "object").c_str(), manifest.key_check.empty() ? "" : ", encrypted");
    PrintTables(manifest.tables);
  }
  return 0;
}

int Verify(const Settings& settings, const BackupWords& words) {
  auto place = PlaceOf(words);
  if (!place.ok()) return Fail(place.status());
  const auto read = [&](const runtime::Context& context, backup::Repository& repository) {
    return backup::VerifyBackup(context, repository, words.id, {});
  };
  const Status done = IsOffline(settings, words)
                          ? WithLocalBackups(*place, read)
                          : RunAtPlace(settings, {.kind = JobKind::kVerify, .place = *place, .id = words.id}).status();
  if (!done.ok()) return Fail(done);
  const std::string all =
      words.allow_mixed ? "everything that is unencrypted or uses this passphrase" : "all backups and the archive";
  const std::string what = words.id.empty() ? all : "backup " + words.id + " and the backups that it depends on";
  if (settings.format == "json") return Print({{"verified", words.id.empty() ? Json("all") : Json(words.id)}});
  std::printf("Read %s: all objects are present and intact.\n", what.c_str());
  return 0;
}

// What rests on the backup, and itself.
StatusOr<std::vector<std::string>> GoWith(const std::vector<BackupReport>& all, const std::string& id) {
  std::set<std::string> ids;
  std::vector<std::string> out;
  for (const BackupReport& report : all) {
    if (report.manifest.id != id && !ids.contains(report.manifest.parent)) continue;
    ids.insert(report.manifest.id);
    out.push_back(report.manifest.id);
  }
  if (out.empty()) return NotFoundError("there is no backup " + id);
  return out;
}

bool Confirms(const std::vector<std::string>& ids) {
  std::string list;
  for (const std::string& id : ids) list += (list.empty() ? "" : ", ") + id;
  std::fprintf(stderr, "Permanently delete %s? [y/N] ", list.c_str());
  std::string answer;
  return std::getline(std::cin, answer) && (answer == "y" || answer == "yes");
}

int Delete(const Settings& settings, const BackupWords& words) {
  const auto all = GetBackups(settings, words, "");
  // Of damaged ones nobody knows what rests on what: they go one by one, and then the others can be listed again.
  const bool is_damaged = all.status().code() == Code::kDataLoss;
  if (!all.ok() && !is_damaged) return Fail(all.status());
  const auto ids = is_damaged ? StatusOr<std::vector<std::string>>({words.id}) : GoWith(*all, words.id);
  if (!ids.ok()) return Fail(ids.status().WithHint("dbctl backup list " + words.url + " lists the backups."));
  if (!words.yes && (isatty(STDIN_FILENO) == 0 || !Confirms(*ids)))
    return Fail(FailedPreconditionError("nothing was deleted").WithHint("Use --yes to delete without confirmation."));
  auto place = PlaceOf(words);
  if (!place.ok()) return Fail(place.status());
  const auto done = RunAtPlace(settings, {.kind = JobKind::kDelete, .place = std::move(*place), .id = words.id});
  if (!done.ok()) return Fail(done.status());
  if (settings.format == "json") return Print({{"deleted", *ids}, {"notices", done->notices}});
  for (const std::string& notice : done->notices) std::fprintf(stderr, "notice: %s\n", ForTerminal(notice).c_str());
  for (const std::string& id : *ids) std::printf("Deleted %s.\n", id.c_str());
  return 0;
}

// ---- restore -----------------------------------------------------------------------------------------------

StatusOr<backup::RestoreOptions> RestoreOptionsOf(const BackupWords& words) {
  backup::RestoreOptions options;
  ASSIGN_OR_RETURN(options.place, PlaceOf(words));
  options.dry_run = words.dry_run;
  options.verify = words.verify;
  if (!words.to.empty()) {
    ASSIGN_OR_RETURN(options.to, ReadMoment(words.to, std::time(nullptr) * kSecondNs));
  }
  if (words.table.empty()) {
    if (!words.as_schema.empty() || !words.as_table.empty())
      return InvalidArgumentError("--as-schema and --as-table require --table");
    if (words.database.empty() && !words.as_database.empty())
      return InvalidArgumentError("--as-database requires --database");
    options.database = words.database;
    options.to_database = words.as_database.empty() ? words.database : words.as_database;
    return options;
  }
  if (!words.as_database.empty()) return InvalidArgumentError("--table and --as-database cannot be used together");
  ASSIGN_OR_RETURN(const TableName table, TableOf(words));
  options.database = table.database;
  options.schema = table.schema;
  options.table = table.table;
  options.to_schema = words.as_schema;
  options.to_name = words.as_table;
  return options;
}

int Restore(const Settings& settings, const BackupWords& words) {
  auto options = RestoreOptionsOf(words);
  if (!options.ok()) return Fail(options.status());
  const auto done = RunAtPlace(settings, {.kind = JobKind::kRestore, .restore = std::move(*options)});
  if (!done.ok()) return Fail(done.status());
  if (!done->restored) return Fail(InternalError("the node did not report the result of the restore"));
  const backup::RestoreReport& report = *done->restored;
  if (settings.format == "json") {
    return Print({{"restored", !words.dry_run},
                  {"verified", words.verify},
                  {"to", MomentText(report.to.wall_ns)},
                  {"backups", report.manifests},
                  {"tables", TablesToJson(report.tables)},
                  {"notices", report.notices},
                  {"seconds", double(report.duration_ns) / double(kSecondNs)}});
  }
  for (const std::string& notice : report.notices) std::fprintf(stderr, "notice: %s\n", ForTerminal(notice).c_str());
  if (report.tables.empty() && !words.table.empty()) {  // a view or a sequence
    std::printf("%s %s as of %s.\n", words.dry_run ? "Would restore" : "Restored", words.table.c_str(),
                MomentText(report.to.wall_ns).c_str());
    return 0;
  }
  std::printf("%s %s as of %s, from %s, in %.1f s.\n", words.dry_run ? "Would restore" : "Restored",
              CountText(report.tables.size(), "table").c_str(), MomentText(report.to.wall_ns).c_str(),
              CountText(report.manifests.size(), "backup").c_str(), double(report.duration_ns) / double(kSecondNs));
  PrintTables(report.tables);
  return 0;
}

// ---- rehearsal ---------------------------------------------------------------------------------------------

StatusOr<backup_jobs::RehearsalOptions> RehearsalOptionsOf(const BackupWords& words) {
  backup_jobs::RehearsalOptions options{.database = words.database};
  ASSIGN_OR_RETURN(options.place, PlaceOf(words));
  if (!words.to.empty()) {
    ASSIGN_OR_RETURN(options.to, ReadMoment(words.to, std::time(nullptr) * kSecondNs));
  }
  for (size_t i = 0; i + 1 < words.checks.size(); i += 2)
    options.checks.push_back({.query = words.checks[i], .answer = words.checks[i + 1]});
  return options;
}

int Rehearse(const Settings& settings, const BackupWords& words) {
  auto options = RehearsalOptionsOf(words);
  if (!options.ok()) return Fail(options.status());
  const auto done = RunAtPlace(settings, {.kind = JobKind::kRehearse, .rehearsal = std::move(*options)});
  if (!done.ok()) return Fail(done.status());
  if (!done->rehearsed) return Fail(InternalError("the node did not report the result of the rehearsal"));
  const backup_jobs::RehearsalReport& report = *done->rehearsed;
  const double seconds = double(report.duration_ns) / double(kSecondNs);
  if (settings.format == "json") {
    return Print({{"to", MomentText(report.restored.to.wall_ns)},
                  {"backups", report.restored.manifests},
                  {"tables", TablesToJson(report.restored.tables)},
                  {"notices", report.restored.notices},
                  {"checks", report.checks},
                  {"restore_seconds", double(report.restored.duration_ns) / double(kSecondNs)},
                  {"seconds", seconds}});
  }
  for (const std::string& notice : report.restored.notices)
    std::fprintf(stderr, "notice: %s\n", ForTerminal(notice).c_str());
  std::printf("%s can be restored as of %s in %.1f s: %s verified, %s passed.\n", words.database.c_str(),
              MomentText(report.restored.to.wall_ns).c_str(), seconds,
              CountText(report.restored.tables.size(), "table").c_str(), CountText(report.checks, "check").c_str());
  PrintTables(report.restored.tables);
  return 0;
}

// ---- archive -----------------------------------------------------------------------------------------------

template <backup_jobs::ArchiveStep kStep>
int Archive(const Settings& settings, const BackupWords& words) {
  backup_jobs::ArchiveResponse archive;
  backup::Place place;
  place.address.url = words.url;
  S3Access access(settings, place);
  access.ForgetKeys();
  const Status asked = access.Run([&] {
    const backup_jobs::ArchiveRequest request{kStep, place.address.url, words.passphrase_file};
    return Ask(settings, runtime::Method::kArchive, request, archive);
  });
  if (!asked.ok()) return Fail(asked);
  if (!archive.warning.empty()) std::fprintf(stderr, "WARNING: %s\n", archive.warning.c_str());
  const std::string reached = MomentText(archive.reached_wall_ns);
  const double lag = double(archive.lag_ns) / double(kSecondNs);
  if (settings.format == "json") {
    const auto text = [](const std::string& value) { return value.empty() ? Json() : Json(value); };
    Json gaps = Json::array();
    for (const backup::ArchiveGap& gap : archive.gaps) {
      gaps.push_back(
          {{"from", MomentText(gap.from.wall_ns)}, {"to", MomentText(gap.to.wall_ns)}, {"cause", gap.cause}});
    }
    return Print({{"url", text(archive.url)},
                  {"since", text(MomentText(archive.since_wall_ns))},
                  {"reached", text(reached)},
                  {"lag_seconds", reached.empty() ? Json() : Json(lag)},
                  {"gaps", gaps},
                  {"error", text(archive.last_error)}});
  }
  if (archive.url.empty()) {
    std::puts(kStep == backup_jobs::ArchiveStep::kStop ? "Archiving is stopped. No archived data was deleted."
                                                       : "Archiving is off.");
    return 0;
  }
  std::printf("archive  %s\n", archive.url.c_str());
  if (reached.empty()) {
    std::printf("reached  nothing yet\n");
  } else {
    std::printf("since    %s\nreached  %s, %.1f s ago\n", MomentText(archive.since_wall_ns).c_str(), reached.c_str(),
                lag);
  }
  for (const backup::ArchiveGap& gap : archive.gaps) {
    std::printf("gap      %s to %s: %s\n", MomentText(gap.from.wall_ns).c_str(), MomentText(gap.to.wall_ns).c_str(),
                ForTerminal(gap.cause).c_str());
  }
  if (!archive.last_error.empty()) std::printf("error    %s\n", ForTerminal(archive.last_error).c_str());
  return 0;
}

// The cluster stores no secret, and any node may have to continue the archive long after dbctl has ended.
int StartArchive(const Settings& settings, const BackupWords& words) {
  if (words.passphrase_file.empty() && !Variable(kPassphraseVariable).empty()) {
    return Fail(InvalidArgumentError(std::string("the archive cannot take its passphrase from ") + kPassphraseVariable)
                    .WithHint("Put it in a file on every node, and name that with --passphrase-file. For an archive "
                              "that is not encrypted, unset the variable."));
  }
  return Archive<backup_jobs::ArchiveStep::kStart>(settings, words);
}

struct Command {
  CLI::App* app;
  std::shared_ptr<BackupWords> words;
};

Command Add(CLI::App& parent, const char* name, const char* help, Run run) {
  auto words = std::make_shared<BackupWords>();
  CLI::App* const app =
      AddCommand(parent, name, help, [words, run](const Settings& settings) { return run(settings, *words); });
  return {app, words};
}

Command AddWithPlace(CLI::App& parent, const char* name, const char* help, Run run) {
  Command command = Add(parent, name, help, run);
  command.app->add_option("url", command.words->url, kUrlHelp)->required();
  command.app->add_option("--passphrase-file", command.words->passphrase_file,
                          "File that contains the encryption passphrase (default: ORRERY_BACKUP_PASSPHRASE)");
  return command;
}

void AddAllowMixed(const Command& command) {
  command.app->add_flag("--allow-mixed", command.words->allow_mixed,
                        "For a location with mixed passphrases: accept unencrypted backups despite the "
                        "passphrase, and skip those that it cannot decrypt");
}

int VerifyCluster(const Settings& settings, const BackupWords& words) {
  const auto expected = ReadReceipt(words.receipt);
  if (!expected.ok()) return Fail(expected.status());
  const auto place = PlaceOf(words);
  if (!place.ok()) return Fail(place.status());
  const auto done = RunAtPlace(settings, {.kind = JobKind::kAudit, .place = *place});
  if (!done.ok()) return Fail(done.status());
  audit::Report report;
  if (const Status decoded = wire::Decode(done->audited, report); !decoded.ok()) return Fail(decoded);
  if (report.receipt.empty()) return Fail(UnsupportedError("dbctl verify through a node of an older release"));
  return ShowVerification(std::move(report), *expected, words.receipt, settings.format);
}

void AddVerify(CLI::App& app) {
  const Command verify =
      Add(app, "verify",
          "Check replicas, indexes, foreign keys and the newest backup. Exit status 3: faults, 4: incomplete",
          &VerifyCluster);
  ReceiptOptions& receipt = verify.words->receipt;
  auto* const backup = verify.app->add_option(
      "--backup", verify.words->url, "Location of the backups (default: those of the archive and the schedules)");
  verify.app
      ->add_option("--passphrase-file", verify.words->passphrase_file,
                   "File that contains its passphrase (default: ORRERY_BACKUP_PASSPHRASE)")
      ->needs(backup);
  auto* const against =
      verify.app->add_option("--against", receipt.against, "Also compare the tables with this receipt");
  verify.app->add_option("--receipt", receipt.written, "Write the receipt to this file")->excludes(against);
  auto* const database =
      verify.app->add_option("--database", receipt.database, "Compare only this database of the receipt")
          ->needs(against);
  verify.app->add_option("--as-database", receipt.as_database, "The name under which it was restored")->needs(database);
}

void AddRestore(CLI::App& app) {
  const Command restore =
      Add(app, "restore", "Restore the cluster, a database or a table to a point in time", &Restore);
  BackupWords& words = *restore.words;
  restore.app->add_option("--from", words.url, kUrlHelp)->required();
  restore.app->add_option(
      "--to", words.to, "Time to restore to: a timestamp (UTC) or a relative time such as -10m (default: the latest)");
  restore.app->add_option("--table", words.table,
                          "Restore only this table, sequence or view: [[database.]schema.]name");
  restore.app->add_option("--as-schema", words.as_schema, "Schema to restore the table into; created if missing");
  restore.app->add_option("--as-table", words.as_table,
                          "Name of the restored table, taken literally: without SQL's quotes");
  restore.app->add_option("--database", words.database,
                          "Restore only this database; with --table, the table's database");
  restore.app->add_option("--as-database", words.as_database,
                          "Name of the restored database (default: its former name)");
  restore.app->add_flag("--dry-run", words.dry_run, "Read and check everything, and change nothing");
  restore.app->add_flag("--verify,!--no-verify", words.verify,
                        "Check rows, indexes and foreign keys before they become visible (the default); "
                        "--no-verify skips these checks");
  restore.app->add_option("--passphrase-file", words.passphrase_file,
                          "File that contains the encryption passphrase (default: ORRERY_BACKUP_PASSPHRASE)");
  restore.app->add_option("--of-cluster", words.cluster, kOriginHelp);
  AddAllowMixed(restore);
}

}  // namespace

StatusOr<backup::Place> BackupPlace(const std::string& url, const std::string& passphrase_file) {
  return PlaceOf({.url = url, .passphrase_file = passphrase_file});
}

StatusOr<backup_jobs::JobReport> RunRestore(const Settings& settings, backup::RestoreOptions options) {
  return RunAtPlace(settings, {.kind = JobKind::kRestore, .restore = std::move(options)});
}

Status CheckServing(const Settings& settings) {
  server::StatusResponse status;
  const Status asked =
      Ask(settings, runtime::Method::kStoreStatus, server::StatusRequest{server::StatusScope::kNode}, status);
  if (!asked.ok() && asked.code() != Code::kUnimplemented) return asked;  // that is recovery mode
  const auto blocks = [](const server::ConditionReport& condition) { return condition.blocks != 0; };
  if (!status.nodes.empty() && status.nodes[0].ready != 0 && std::ranges::none_of(status.nodes[0].conditions, blocks))
    return OkStatus();
  return UnavailableError("the node at " + settings.host + " is not ready");
}

void AddBackupCommands(CLI::App& app) {
  auto* const backup = app.add_subcommand("backup", "Manage backups in an S3-compatible store or a directory");
  backup->require_subcommand(1);
  const Command create = AddWithPlace(*backup, "create", "Create a backup", &Create);
  create.app->add_flag("--incremental", create.words->incremental,
                       "Back up only the changes since the newest backup in this location");
  create.app->add_option("--table", create.words->table, "Back up only this table: [[database.]schema.]name");
  create.app->add_flag("--resume", create.words->resume,
                       "Resume a backup whose node failed at least 30 seconds ago, if there is one; "
                       "the backup keeps its original timestamp");
  create.app->add_option("--database", create.words->database, "Back up only this database");
  const Command list = AddWithPlace(*backup, "list", "List the backups in a location", &List);
  const Command show = AddWithPlace(*backup, "show", "Show a backup and its tables", &Show);
  show.app->add_option("id", show.words->id, "Backup ID from backup list (default: the newest)");
  const Command verify = AddWithPlace(*backup, "verify", "Read backups and verify their checksums", &Verify);
  verify.app->add_option("id", verify.words->id, "Backup ID from backup list (default: all, and the archive)");
  const Command remove = AddWithPlace(*backup, "delete", "Delete a backup and those that depend on it", &Delete);
  remove.app->add_option("id", remove.words->id, "Backup ID from backup list")->required();
  remove.app->add_flag("--yes", remove.words->yes, "Do not prompt for confirmation");
  const Command rehearse =
      AddWithPlace(*backup, "rehearse", "Restore a database under a temporary name, query it, and drop it", &Rehearse);
  rehearse.words->database = "postgres";
  rehearse.app->add_option("--of-cluster", rehearse.words->cluster, kOriginHelp);
  rehearse.app->add_option("--database", rehearse.words->database, "Database to restore")->capture_default_str();
  rehearse.app->add_option("--to", rehearse.words->to,
                           "Time to restore to, as in restore (default: that of the newest backup)");
  rehearse.app
      ->add_option("--check", rehearse.words->checks,
                   "A query and its expected result, as psql -At prints it; may be repeated")
      ->type_name("QUERY RESULT")
      ->type_size(2)
      ->expected(1, 1000)
      ->allow_extra_args(false);
  for (const Command& command : {list, show, verify, remove, rehearse}) AddAllowMixed(command);
  for (const Command& command : {list, show, verify}) {
    command.app->add_flag("--offline", command.words->offline,
                          "Read the location directly (default: if no cluster is available)");
  }
  AddRestore(app);
  AddVerify(app);
  auto* const archive = app.add_subcommand("archive", "Manage continuous archiving for point-in-time recovery");
  archive->require_subcommand(1);
  Add(*archive, "status", "Show the archive's location, time span and gaps",
      &Archive<backup_jobs::ArchiveStep::kStatus>);
  const Command start = Add(*archive, "start", "Start archiving", &StartArchive);
  start.app->add_option("url", start.words->url, kUrlHelp)->required();
  start.app->add_option("--passphrase-file", start.words->passphrase_file,
                        "File that contains the passphrase; it must have this path on every node");
  Add(*archive, "stop", "Stop archiving and retain the archived data", &Archive<backup_jobs::ArchiveStep::kStop>);
}

}  // namespace orrery::cli
